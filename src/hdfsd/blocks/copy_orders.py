"""Core. Takes blocks from the queues of blocks.redundancy, the most urgent first, and chooses the
sources and targets of their copies.

Behaviour: Hadoop's BlockManager.computeReconstructionWorkForBlocks.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import islice
from typing import Protocol

from hdfsd.base.ids import BlockId
from hdfsd.blocks.blockmap import NO_ROW, BlockMap
from hdfsd.blocks.datanodes import DataNode, DataNodeRegistry, Storage, Transfer
from hdfsd.blocks.placement.choice import Placement
from hdfsd.blocks.placement.verdict import is_repair
from hdfsd.blocks.settings import BlockSettings
from hdfsd.blocks.striped.census import Orders, Urgency
from hdfsd.blocks.striped.repairs import GroupRepairs
from hdfsd.ports.randomness import Dice
from hdfsd.wire.messages import hdfs

HIGHEST, VERY_LOW, LOW, BADLY_DISTRIBUTED, MISSING, MISSING_SINGLE = range(6)
"""The queues of LowRedundancyBlocks. The last one is our own, for missing blocks with a replication
of 1: their number is queried often."""
QUEUES = 6
STEP_COPIES = 25
"""The number of blocks for which targets are chosen in one step."""
FRUITLESS_REPAIRS_MAX = 100
"""The number of misplaced blocks without a better place, after which a round tries no others."""


class CopyLedger(Orders, Protocol):
    """The part of blocks.redundancy that counts replicas and records orders."""

    groups: GroupRepairs

    @property
    def misplaced_count(self) -> int: ...

    def lacking(self, row: int) -> int: ...

    def staying(self, row: int) -> list[Storage]: ...

    def await_copies(
        self, row: int, source: DataNode, targets: Sequence[Storage], now_ms: int
    ) -> None: ...

    def make_room(self, row: int) -> None: ...

    def requeue_id(self, block_id: BlockId) -> None: ...

    def dequeue(self, block_id: BlockId) -> None: ...


class CopyOrders:
    """The rounds in which copies are ordered."""

    def __init__(
        self,
        settings: BlockSettings,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        placement: Placement,
        dice: Dice,
        *,
        ledger: CopyLedger,
        queues: Sequence[dict[BlockId, None]],
    ) -> None:
        self._settings = settings
        self._blocks = blocks
        self._datanodes = datanodes
        self._placement = placement
        self._dice = dice
        self._ledger = ledger
        self._needed = queues
        self.scheduled_count = 0
        """The number of blocks for which the last round ordered copies."""

    def schedule(self, now_ms: int) -> Iterator[None]:
        """Schedules one round of new copies: at most `work_multiplier` blocks per live node, those
        with the fewest replicas first. Yields every STEP_COPIES. A block that can't be copied now
        goes to the end of its queue.

        Groups have a budget of their own, which only orders use up: in a cluster with too few
        DataNodes for their policy, they would otherwise keep all less urgent work waiting."""
        budget = budget_max = self._settings.work_multiplier * self._datanodes.live_count()
        scheduled = groups = 0
        for queue in (HIGHEST, VERY_LOW, LOW):
            groups += yield from self._ledger.groups.schedule(
                Urgency(queue), budget_max - groups, now_ms
            )
            waiting = self._needed[queue]
            for block_id in list(islice(waiting, budget)):
                budget -= 1
                if self._schedule_block(block_id, queue, now_ms):
                    scheduled += 1
                elif block_id in waiting:
                    del waiting[block_id]
                    waiting[block_id] = None
                if budget and budget % STEP_COPIES == 0:
                    yield
        self.scheduled_count = scheduled + groups
        # A DataNode whose rack is unresolved is in the default rack only for the time being.
        if self._ledger.misplaced_count and not self._datanodes.racks.unresolved:
            yield from self._schedule_repairs(budget_max - scheduled, now_ms)
            budget = min(budget_max - groups, FRUITLESS_REPAIRS_MAX)
            moved = yield from self._ledger.groups.schedule(Urgency.MISPLACED, budget, now_ms)
            self.scheduled_count += moved

    def _schedule_block(self, block_id: BlockId, queue: int, now_ms: int) -> bool:
        row = self._blocks.row(block_id)
        if row == NO_ROW or not self._blocks.is_complete(row):
            self._ledger.dequeue(block_id)
            return False
        source = self._source(row, queue)
        missing = self._ledger.lacking(row)
        if source is None or missing <= 0:
            return False
        if self._order_copies(row, source, missing, now_ms):
            return True
        if row in self._blocks.corrupt and not self._ledger.awaited(block_id):
            self._ledger.make_room(row)
        return False

    def _order_copies(
        self,
        row: int,
        source: DataNode,
        count: int,
        now_ms: int,
        condition: Callable[[DataNode], bool] | None = None,
    ) -> bool:
        """Orders at most `count` copies from the source. Returns False if no node can take one."""
        block_id = self._blocks.block_id(row)
        targets = self._placement.choose(
            count,
            self._blocks.length(row),
            now_ms,
            writer=source,
            chosen=[*self._ledger.staying(row), *self._ledger.awaited(block_id)],
            excluded=[storage.node.uuid for storage in self._blocks.holders(row)],
            policy=self._blocks.policy(row),
            is_copy=True,
            condition=condition,
        )
        # A DataNode may refuse a copy while it still has an old replica.
        targets = [t for t in targets if t.node.invalidate.get(block_id) is None]
        if not targets:
            return False
        source.transfers.append(Transfer(block_id, tuple(targets)))
        self._ledger.await_copies(row, source, targets, now_ms)
        return True

    def _source(self, row: int, queue: int) -> DataNode | None:
        """Returns a node with a good replica and a free stream; the HIGHEST queue may use more
        streams."""
        limit = self._settings.streams_hard_max if queue == HIGHEST else self._settings.streams_max
        excess = self._ledger.excess_storages(self._blocks.block_id(row))
        good = [
            storage.node
            for storage in self._blocks.holders(row)
            if not self._blocks.is_corrupt(row, storage)
            and storage.index not in excess
            and storage.node.registered
            and len(storage.node.transfers) < limit
        ]
        there = [n for n in good if n.admin_state != hdfs.DatanodeInfoProto.DECOMMISSIONED]
        return self._dice.pick(there or good) if good else None

    # --- misplaced ---

    def _schedule_repairs(self, budget: int, now_ms: int) -> Iterator[None]:
        """Orders one copy for each of at most `budget` misplaced blocks. Its arrival makes a
        replica in a crowded rack or upgrade domain surplus."""
        waiting, fruitless = self._needed[BADLY_DISTRIBUTED], 0
        for number, block_id in enumerate(list(islice(waiting, budget)), 1):
            self._ledger.requeue_id(block_id)
            if block_id in waiting:
                waiting[block_id] = waiting.pop(block_id)
                row = self._blocks.require_row(block_id)
                if (source := self._source(row, BADLY_DISTRIBUTED)) is not None:
                    is_ordered = self._order_copies(row, source, 1, now_ms, self._repairs(row))
                    self.scheduled_count += is_ordered
                    fruitless += not is_ordered
            if fruitless == FRUITLESS_REPAIRS_MAX:
                return
            if number % STEP_COPIES == 0:
                yield

    def _repairs(self, row: int) -> Callable[[DataNode], bool]:
        """Returns the test of whether a copy to a node would be a repair of the block."""
        replication, racks = self._blocks.replication(row), self._datanodes.index.rack_count
        nodes = [storage.node for storage in self._ledger.staying(row)]
        live = [node for node in nodes if node.in_service]
        # Only live replicas can become surplus.
        places = live if len(live) >= replication else nodes
        rules = self._settings.placement
        return partial(is_repair, rules, places, replication=replication, racks=racks)

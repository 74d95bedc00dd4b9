"""Core. Takes blocks from the queues of repair.needed_copies, the most urgent first, and chooses
the sources and targets of their copies: in rounds, and for each DataNode that asks for work.

Behaviour: Hadoop's BlockManager.computeReconstructionWorkForBlocks.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import Protocol

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.ids import Block, BlockId
from hdfsd.base.ports.randomness import Dice
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap, BlockState
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage, Transfer
from hdfsd.namenode.blocks.pacing.grants import MISSES_MAX, Grant, RepairGrants
from hdfsd.namenode.blocks.pacing.waiting_rows import WaitingRows
from hdfsd.namenode.blocks.placement.choice import Placement
from hdfsd.namenode.blocks.placement.verdict import is_repair
from hdfsd.namenode.blocks.repair.needed_copies import (
    BADLY_DISTRIBUTED,
    HIGHEST,
    LOW,
    VERY_LOW,
    NeededCopies,
)
from hdfsd.namenode.blocks.repair.removals import Removals
from hdfsd.namenode.blocks.striped.census import Orders, Urgency
from hdfsd.namenode.blocks.striped.repairs import GroupRepairs
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.repair_room import RepairRoom

FRUITLESS_REPAIRS_MAX = 100
"""The number of misplaced blocks without a better place, after which a round tries no others."""


class CopyLedger(Orders, Protocol):
    """The part of repair.redundancy that counts replicas and records orders."""

    groups: GroupRepairs
    grants: RepairGrants
    needed: NeededCopies
    removals: Removals

    def lacking(self, row: int) -> int: ...

    def staying(self, row: int) -> list[Storage]: ...

    def await_copies(
        self, row: int, source: DataNode, targets: Sequence[Storage], now_ms: int
    ) -> None: ...

    def requeue_id(self, block_id: BlockId) -> None: ...


class CopyOrders:
    """The rounds and the grants in which copies are ordered."""

    def __init__(
        self,
        settings: BlockSettings,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        placement: Placement,
        dice: Dice,
        *,
        ledger: CopyLedger,
    ) -> None:
        self._settings = settings
        self._blocks = blocks
        self._datanodes = datanodes
        self._placement = placement
        self._dice = dice
        self._ledger = ledger
        self._needed = ledger.needed.queues
        self._endangered = WaitingRows(blocks.sizes)
        self.endangered = self._endangered.rows
        """The rows of the blocks and groups that one more loss would end. The queue HIGHEST does
        not tell them from those with further replicas on leaving DataNodes. Rows are checked again
        before use, so they need not be removed."""
        self._passed = 0
        """The number of endangered rows before the one that is tried next."""
        self._urgent_count = 0
        """The orders for endangered rows that no round has charged to its budget yet."""
        self.scheduled_count = 0
        """The number of blocks for which the last round ordered copies."""

    def schedule_endangered(self, now_ms: int) -> Iterator[None]:
        """Tries as many endangered blocks and groups as a round may order, ahead of all queues. The
        next call continues behind them, so those that can't be repaired do not hide the others."""
        rows = self.endangered
        budget = self._settings.work_multiplier * self._datanodes.live_count()
        self._passed %= rows.count or 1
        for number, row in enumerate(rows.around(self._passed), 1):
            if budget <= 0:
                return
            if self._is_endangered(row):
                budget -= 1
                self._urgent_count += self._order_endangered(row, now_ms)
            if self._is_endangered(row):
                self._passed += 1
            else:
                rows.discard(row)
            if number % self._blocks.sizes.ordered_copies_step == 0:
                yield

    def _is_endangered(self, row: int) -> bool:
        groups = self._ledger.groups
        if row not in self._blocks.layouts:
            return row in self._ledger.needed.rows[HIGHEST].rows and len(self._sources(row)) == 1
        if row not in groups.queues[Urgency.HIGHEST].rows:
            return False
        census = groups.census(row)
        return census.readable == census.needed

    def _order_endangered(self, row: int, now_ms: int) -> bool:
        if row in self._blocks.layouts:
            return self._ledger.groups.order(row, Urgency.HIGHEST, now_ms, is_urgent=True)
        (source,) = self._sources(row)
        ahead, missing = source.urgent_count, self._ledger.lacking(row)
        is_due = missing > 0 and self._blocks.is_complete(row)
        if not is_due or ahead >= self._settings.streams_hard_max:
            return False
        if is_ordered := self._order_copies(row, source, missing, now_ms):
            source.queue_order(replace(source.transfers.pop(), is_urgent=True))
        return is_ordered

    def schedule(self, now_ms: int) -> Iterator[None]:
        """Schedules one round of new copies: at most `work_multiplier` blocks per live node, those
        with the fewest replicas first. It works in steps. A block that can't be copied now
        waits until the others in its queue have had a turn.

        Groups have a budget of their own, which only orders use up: in a cluster with too few
        DataNodes for their policy, they would otherwise keep all less urgent work waiting."""
        budget_max = self._settings.work_multiplier * self._datanodes.live_count()
        scheduled, self._urgent_count = min(self._urgent_count, budget_max), 0
        budget = groups_max = budget_max - scheduled
        groups = 0
        for queue in (HIGHEST, VERY_LOW, LOW):
            groups += yield from self._ledger.groups.schedule(
                Urgency(queue), groups_max - groups, now_ms
            )
            for row in self._needed[queue].turns(budget):
                budget -= 1
                scheduled += self._schedule_block(row, queue, now_ms)
                if budget and budget % self._blocks.sizes.ordered_copies_step == 0:
                    yield
        self.scheduled_count = scheduled + groups
        # A DataNode whose rack is unresolved is in the default rack only for the time being.
        if self._ledger.needed.misplaced_count and not self._datanodes.racks.unresolved:
            yield from self._schedule_repairs(budget_max - scheduled, now_ms)
            budget = min(groups_max - groups, FRUITLESS_REPAIRS_MAX)
            moved = yield from self._ledger.groups.schedule(Urgency.MISPLACED, budget, now_ms)
            self.scheduled_count += moved
        budget = budget_max - self.scheduled_count
        self._ledger.grants.round_ended(budget, has_backlog=bool(self._backlog()))

    def _backlog(self) -> list[int]:
        """Returns the queues in which blocks or groups lack replicas, the most urgent first."""
        groups = self._ledger.groups.queues
        return [one for one in (HIGHEST, VERY_LOW, LOW) if self._needed[one] or groups[one]]

    def grant(self, node: DataNode, room: RepairRoom | None) -> int:
        """Orders repairs of the rarest blocks that the node has, and returns how many of its queued
        orders it may begin. The cost does not depend on the number of waiting blocks."""
        grants, blocks = self._ledger.grants, self._blocks
        rows = chain(
            (blocks.row(task.group_id) for task in node.reconstructions),
            (blocks.replica_row(transfer.block_id) for transfer in node.transfers),
        )
        grant = grants.begin(node, room, (0 if r == NO_ROW else blocks.length(r) for r in rows))
        if grants.may_order and grant.room.is_open:
            backlog, queued = self._backlog(), grant.count
            highest = self._ledger.needed.rows[HIGHEST].rows
            if self.endangered.count != highest.count:
                last = self._endangered.on(node, grant.room.orders + MISSES_MAX)
                grant.fill(filter(highest.__contains__, last), partial(self._grant_block, grant))
            for queue in backlog:
                grant.is_most_urgent = queue == backlog[0]
                self._ledger.groups.fill(grant, Urgency(queue))
                found = self._ledger.needed.rows[queue].on(node, grant.room.orders + MISSES_MAX)
                grant.fill(found, partial(self._grant_block, grant))
            grants.ordered(node, grant.count - queued)
            grants.has_backlog = bool(backlog)
        return grant.count

    def take_transfers(
        self, node: DataNode, used: int = 0, granted: int = 0
    ) -> list[tuple[Block, Sequence[Storage]]]:
        """Takes as many copy orders as the node has free streams or was granted, beside `used`
        ones."""
        free = max(self._settings.streams_max - node.xmits, granted) - used
        taken: list[tuple[Block, Sequence[Storage]]] = []
        while node.transfers and len(taken) < free:
            transfer = node.transfers.popleft()
            row = self._blocks.replica_row(transfer.block_id)
            if row != NO_ROW and self._blocks.state(row) == BlockState.COMPLETE:
                taken.append((self._blocks.block(row), transfer.targets))
        return taken

    def _grant_block(self, grant: Grant, row: int) -> bool:
        missing = self._ledger.lacking(row) if self._blocks.is_complete(row) else 0
        if missing <= 0 or grant.node not in _preferred(self._sources(row)):
            return False
        return self._order_copies(row, grant.node, missing, self._datanodes.now_ms, grant=grant)

    def _schedule_block(self, row: int, queue: int, now_ms: int) -> bool:
        block_id = self._blocks.block_id(row)
        if not self._blocks.is_complete(row):
            self._ledger.needed.discard(block_id)
            return False
        source = self._source(row, queue)
        missing = self._ledger.lacking(row)
        if source is None or missing <= 0:
            return False
        if self._order_copies(row, source, missing, now_ms):
            return True
        if row in self._blocks.corrupt and not self._ledger.awaited(block_id):
            self._ledger.removals.make_room(row)
        return False

    def _order_copies(
        self,
        row: int,
        source: DataNode,
        count: int,
        now_ms: int,
        *,
        condition: Callable[[DataNode], bool] | None = None,
        grant: Grant | None = None,
    ) -> bool:
        """Orders at most `count` copies from the source. Returns False if no node can take one."""
        block_id, length = self._blocks.block_id(row), self._blocks.length(row)
        targets = self._placement.choose(
            count,
            length,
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
        if not targets or (grant is not None and not grant.take(targets, length, length)):
            return False
        source.transfers.append(Transfer(block_id, tuple(targets)))
        self._ledger.await_copies(row, source, targets, now_ms)
        return True

    def _source(self, row: int, queue: int) -> DataNode | None:
        """Returns a node with a good replica and a free stream; the HIGHEST queue may use more
        streams. A node that seems lost is chosen only if all the others do too."""
        limit = self._settings.streams_hard_max if queue == HIGHEST else self._settings.streams_max
        nodes = self._sources(row)
        running = [node for node in nodes if not self._datanodes.is_silent(node)]
        heard = [node for node in running if not node.suspect]
        free = [node for node in heard or running or nodes if len(node.transfers) < limit]
        return self._dice.pick(_preferred(free)) if free else None

    def _sources(self, row: int) -> list[DataNode]:
        excess = self._ledger.excess_storages(self._blocks.block_id(row))
        return [
            storage.node
            for storage in self._blocks.holders(row)
            if not self._blocks.is_corrupt(row, storage)
            and storage.index not in excess
            and storage.node.registered
        ]

    # --- misplaced ---

    def _schedule_repairs(self, budget: int, now_ms: int) -> Iterator[None]:
        """Orders one copy for each of at most `budget` misplaced blocks. Its arrival makes a
        replica in a crowded rack or upgrade domain surplus."""
        waiting, fruitless = self._needed[BADLY_DISTRIBUTED], 0
        for number, row in enumerate(waiting.turns(budget), 1):
            self._ledger.requeue_id(self._blocks.block_id(row))
            if row in waiting.rows:
                if (source := self._source(row, BADLY_DISTRIBUTED)) is not None:
                    repairs = self._repairs(row)
                    is_ordered = self._order_copies(row, source, 1, now_ms, condition=repairs)
                    self.scheduled_count += is_ordered
                    fruitless += not is_ordered
            if fruitless == FRUITLESS_REPAIRS_MAX:
                return
            if number % self._blocks.sizes.ordered_copies_step == 0:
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


def _preferred(sources: list[DataNode]) -> list[DataNode]:
    """Leaves out decommissioned nodes, which may be switched off, unless there are no others."""
    return [n for n in sources if n.admin_state != hdfs.DatanodeInfoProto.DECOMMISSIONED] or sources

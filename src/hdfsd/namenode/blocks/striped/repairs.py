"""Core. Queues the block groups that need work, and orders their units rebuilt or copied.

A unit without a good copy is rebuilt from the others. A unit that still has one, on a leaving
DataNode or in a crowded rack, is copied like any replica. Each order is recorded for its unit, so
no unit is ordered twice. Behaviour: Hadoop's ErasureCodingWork.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Sequence
from functools import partial
from typing import NamedTuple, Protocol

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.errors import ensure
from hdfsd.base.ids import BlockId
from hdfsd.base.twins import restated_in
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.blocks.columns.table import BlockTable, Numbers, packed
from hdfsd.namenode.blocks.datanodes import (
    DataNode,
    DataNodeRegistry,
    Reconstruction,
    Storage,
    Transfer,
    urgent_in,
)
from hdfsd.namenode.blocks.events import GROUP_MISSING
from hdfsd.namenode.blocks.pacing.block_queue import BlockQueue
from hdfsd.namenode.blocks.pacing.grants import MISSES_MAX, Grant
from hdfsd.namenode.blocks.pacing.waiting_rows import WaitingRows
from hdfsd.namenode.blocks.placement.choice import Placement
from hdfsd.namenode.blocks.rowset import RowSet
from hdfsd.namenode.blocks.striped.census import (
    Census,
    Orders,
    Unit,
    Urgency,
    take_census,
    unit_holds_back,
)
from hdfsd.namenode.blocks.striped.spread import Spread, striped_policy
from hdfsd.namenode.blocks.striped.unfinished import UnfinishedUnits


class Ledger(Orders, Protocol):
    """The part of blocks.repair.redundancy that treats units like other replicas."""

    def await_copy(self, row: int, source: DataNode, target: Storage, now_ms: int) -> None: ...

    def discard_corrupt(self, row: int, storage: Storage) -> None: ...


class _Limit(NamedTuple):
    """The most orders that may wait for a DataNode. Only urgent orders hold up an urgent one."""

    orders: int
    is_urgent: bool

    def load(self, node: DataNode) -> int:
        return node.urgent_count if self.is_urgent else _queued_work(node)

    def is_reached(self, node: DataNode) -> bool:
        return self.load(node) >= self.orders


class GroupRepairs:
    """The queues of groups, and the choices about their units."""

    def __init__(
        self,
        settings: BlockSettings,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        placement: Placement,
        ledger: Ledger,
    ) -> None:
        self._settings = settings
        self.blocks = self._blocks = blocks
        self._datanodes = datanodes
        self._placement = placement
        self._ledger = ledger
        self.queues = [BlockQueue(blocks, RowSet(), blocks.unit_rows) for _ in Urgency]
        """The groups that need work, with the rows of their units, by urgency."""
        self.waiting = [WaitingRows(blocks.sizes) for _ in Urgency]
        self.unfinished = UnfinishedUnits(blocks, datanodes, settings.pending_timeout_ms)

    def census(self, row: int) -> Census:
        return take_census(self._blocks, row, self._ledger)

    def spread(self, census: Census) -> Spread:
        return Spread(census, self._settings.ec_placement, self._datanodes.index.rack_count)

    # --- queues --------------------------------------------------------------------------------

    @property
    def queued_count(self) -> int:
        return sum(map(len, self.queues))

    @restated_in("namenode.blocks.repair.verdicts.Judge._judge_groups")
    def requeue(self, row: int) -> Urgency | None:
        """Puts the group into the queue that it belongs to, if any, and returns that queue."""
        group_id, urgency = self._blocks.block_id(row), None
        if self._blocks.is_complete(row):
            census = self.census(row)
            urgency = census.urgency()
            if urgency is None and self.spread(census).is_misplaced:
                urgency = Urgency.MISPLACED
        if urgency is None or row not in self.queues[urgency].rows:
            self.forget(group_id)
            if urgency is not None:
                self.queues[urgency].rows.add(row)
                for unit_row in self._blocks.unit_rows(row):
                    self.waiting[urgency].rows.add(unit_row)
            if urgency is Urgency.LOST:
                inode_id = self._blocks.inode_id(row)
                self._datanodes.events.add(GROUP_MISSING, group_id, inode_id=inode_id)
        return urgency

    def move_all(self, groups: Numbers, before: int, after: int, table: BlockTable) -> None:
        """Moves distinct groups from one queue to another. A negative number means no queue."""
        for layout, at in table.by_layout(groups):
            assert layout is not None
            rows, units = packed(groups[at]), packed(table.units(groups[at], layout).T)
            if before >= 0:
                self.waiting[before].rows.discard_all(units)
                self.queues[before].rows.discard_all(rows)
            if after >= 0:
                self.waiting[after].rows.add_all(units)
                self.queues[after].rows.add_all(rows)

    def forget(self, group_id: BlockId) -> None:
        row = self._blocks.row(group_id)
        for queue, waiting in zip(self.queues, self.waiting):
            if queue.rows.count and queue.rows.discard(row):
                for unit_row in self._blocks.unit_rows(row):
                    waiting.rows.discard(unit_row)

    # --- orders --------------------------------------------------------------------------------

    def schedule(self, urgency: Urgency, budget: int, now_ms: int) -> Generator[None, None, int]:
        """Tries the next `budget` groups of a queue, and returns how many of them got orders."""
        scheduled = 0
        for number, row in enumerate(self.queues[urgency].turns(budget), 1):
            if self.requeue(row) is urgency:
                scheduled += self.order(row, urgency, now_ms)
            if number % self._blocks.sizes.ordered_groups_step == 0:
                yield
        return scheduled

    def order(self, row: int, urgency: Urgency, now_ms: int, *, is_urgent: bool = False) -> bool:
        """Orders the repair of a queued group. Returns False if that is not possible now."""
        settings = self._settings
        orders = settings.streams_hard_max if urgency is Urgency.HIGHEST else settings.streams_max
        if is_ordered := self._repair(row, urgency, _Limit(orders, is_urgent), now_ms):
            self.requeue(row)
        return is_ordered

    def _repair(self, row: int, urgency: Urgency, limit: _Limit, now_ms: int) -> bool:
        census = self.census(row)
        if urgency is Urgency.MISPLACED:
            spread = self.spread(census)
            unit = spread.most_crowded()
            return unit is not None and self._copy(
                row, unit, limit, now_ms, partial(spread.is_better, unit)
            )
        lacking = census.lacking()
        unreadable = [unit for unit in lacking if not self._sources(unit)]
        if unreadable and self._readers(census) >= census.needed:
            # These come first, because the copies could take the last free DataNodes.
            return self._rebuild(row, census, unreadable, limit, now_ms)
        return sum(self._copy(row, unit, limit, now_ms) for unit in lacking) > 0

    def fill(self, grant: Grant, urgency: Urgency) -> None:
        """Orders repairs of the groups in a queue of which the grant's node has a unit."""
        rows = self.waiting[urgency].on(grant.node, grant.room.orders + MISSES_MAX)
        grant.fill(rows, partial(self._grant_group, grant))

    def _grant_group(self, grant: Grant, unit_row: int) -> bool:
        """Makes the node rebuild the lost units, or else copy its own. It reads one source from its
        own disk, so the network carries as much as if the target did the work."""
        node, row = grant.node, self._blocks.owner(unit_row)
        census = self.census(row)
        lacking = census.lacking()
        units = [unit for unit in lacking if not self._sources(unit)]
        if rebuilds := bool(units) and self._readers(census) >= census.needed:
            is_fit, read_bytes = node.in_service, self._blocks.length(row)
        else:
            units = [u for u in lacking if u.row == unit_row and node in self._sources(u)]
            is_fit, read_bytes = bool(units), self._blocks.length(unit_row)
        now_ms = self._datanodes.now_ms
        targets = self._targets(row, census, units, now_ms) if is_fit else []
        if not targets or not grant.take(targets, self._blocks.length(units[0].row), read_bytes):
            return False
        if rebuilds:
            sources = self._unit_sources(census)
            sources.sort(key=lambda source: (source[1] is not node, source[1].suspect))
            self._order_task(row, node, sources, list(zip(units, targets)), now_ms)
        else:
            self._order_copy(units[0], node, targets[0], now_ms)
        self.requeue(row)
        return True

    def _unit_sources(self, census: Census) -> list[tuple[int, DataNode]]:
        return [(u.index, nodes[0]) for u in census.units if (nodes := self._sources(u))]

    def _sources(self, unit: Unit) -> list[DataNode]:
        """Returns the running DataNodes with a good copy, those with the least work first and
        suspected ones last."""
        nodes = [s.node for s in unit.good if not self._datanodes.seems_away(s.node)]
        return sorted(nodes, key=lambda node: (node.suspect, _queued_work(node)))

    def _readers(self, census: Census) -> int:
        return sum(1 for unit in census.units if self._sources(unit))

    def _rebuild(
        self, row: int, census: Census, units: Sequence[Unit], limit: _Limit, now_ms: int
    ) -> bool:
        """Orders one task for as many of the units as there are targets. Busy and suspected
        sources are listed too, but last, so the DataNode reads them only if others fail."""
        sources = self._unit_sources(census)
        sources.sort(key=lambda source: (source[1].suspect, limit.is_reached(source[1])))
        if any(limit.is_reached(node) for _, node in sources[: census.needed]):
            return False
        targets = self._targets(row, census, units, now_ms)
        if not targets:
            self._make_room(census)
            return False
        # The first target does the work.
        targets.sort(key=lambda target: limit.load(target.node))
        worker = targets[0].node
        if limit.is_reached(worker):
            return False
        self._order_task(
            row, worker, sources, list(zip(units, targets)), now_ms, is_urgent=limit.is_urgent
        )
        return True

    def _order_task(
        self,
        row: int,
        worker: DataNode,
        sources: Sequence[tuple[int, DataNode]],
        targets: Sequence[tuple[Unit, Storage]],
        now_ms: int,
        *,
        is_urgent: bool = False,
    ) -> None:
        for unit, target in targets:
            self._ledger.await_copy(unit.row, worker, target, now_ms)
        rebuilt = {unit.index: target for unit, target in targets}
        worker.queue_order(
            Reconstruction(self._blocks.block_id(row), dict(sources), rebuilt, is_urgent)
        )

    def _copy(
        self,
        row: int,
        unit: Unit,
        limit: _Limit,
        now_ms: int,
        condition: Callable[[DataNode], bool] | None = None,
    ) -> bool:
        sources = self._sources(unit)
        if not sources or limit.is_reached(sources[0]):
            return False
        # The census is new, because it has to include the copies that were just ordered.
        census = self.census(row)
        targets = self._targets(row, census, [unit], now_ms, condition)
        if not targets:
            self._make_room(census)
            return False
        self._order_copy(unit, sources[0], targets[0], now_ms, is_urgent=limit.is_urgent)
        return True

    def _order_copy(
        self, unit: Unit, source: DataNode, target: Storage, now_ms: int, *, is_urgent: bool = False
    ) -> None:
        source.queue_order(Transfer(self._blocks.block_id(unit.row), (target,), is_urgent))
        self._ledger.await_copy(unit.row, source, target, now_ms)

    def _targets(
        self,
        row: int,
        census: Census,
        units: Sequence[Unit],
        now_ms: int,
        condition: Callable[[DataNode], bool] | None = None,
    ) -> list[Storage]:
        """Chooses at most one storage for each of the units, on DataNodes without any unit."""
        blocks = self._blocks
        rows = {unit.row for unit in units}
        others = [unit for unit in census.units if unit.row not in rows]
        targets = self._placement.choose(
            len(units),
            blocks.length(units[0].row),
            now_ms,
            chosen=[storage for unit in others for storage in (unit.coming or unit.staying)[:1]],
            excluded=[s.node.uuid for unit in census.units for s in blocks.holders(unit.row)],
            policy=striped_policy(blocks.policy(row)),
            is_copy=True,
            is_group=True,
            condition=condition,
        )
        # A DataNode refuses a unit while it still has an old copy.
        unit_ids = [blocks.block_id(unit.row) for unit in units]
        return [t for t in targets if not any(map(t.node.invalidate.get, unit_ids))]

    def _make_room(self, census: Census) -> None:
        """Deletes one corrupt unit, if the group is readable without it, so that its DataNode can
        take a new one."""
        if self._readers(census) < census.needed:
            return
        for unit in census.units:
            for storage in unit.corrupt:
                if storage.node.in_service and not self._datanodes.is_silent(storage.node):
                    self._ledger.discard_corrupt(unit.row, storage)
                    return

    def take_reconstructions(self, node: DataNode, granted: int = 0) -> list[Reconstruction]:
        """Takes tasks for the node's free or granted streams, which they share with its waiting
        copies. A task whose units are no longer awaited is dropped."""
        free = max(self._settings.streams_max - node.xmits, granted)
        waiting = len(node.reconstructions)
        share = -(-free * waiting // (waiting + len(node.transfers)))
        # The urgent orders of both kinds get their streams first.
        urgent = min(free, urgent_in(node.reconstructions))
        share = max(urgent, min(share, free - urgent_in(node.transfers)))
        taken: list[Reconstruction] = []
        while node.reconstructions and len(taken) < share:
            task = node.reconstructions.popleft()
            if any(
                target in self._ledger.awaited(BlockId(task.group_id + index))
                for index, target in task.targets.items()
            ):
                taken.append(task)
        return taken

    # --- single units --------------------------------------------------------------------------

    def choose_surplus(
        self, row: int, copies: Sequence[Storage], delete_hint: DataNode | None
    ) -> Storage:
        """Chooses the copy to delete among several of the unit in this row."""
        ensure("B4", len(copies) > 1, f"{self._blocks.block(row)} has no second copy")
        spread = self.spread(self.census(self._blocks.owner(row)))
        policy = striped_policy(self._blocks.policy(row))
        return spread.choose_surplus(row, copies, delete_hint, policy, self._datanodes.is_silent)

    def can_rebuild(self, row: int, since_ms: int) -> bool:
        """Returns whether the unit in this row can be computed from others, on DataNodes that have
        sent a heartbeat after `since_ms` (B4)."""
        if not self._blocks.is_complete(row):
            return False
        census = self.census(self._blocks.owner(row))
        heard = sum(
            any(
                s.node.last_update_ms > since_ms and not self._datanodes.is_silent(s.node)
                for s in unit.good
                if not s.failed
            )
            for unit in census.units
        )
        return heard >= census.needed

    @restated_in("namenode.blocks.decommission.Decommission._check_decided")
    def holds_back(self, row: int, *, returns: bool) -> bool:
        """Returns whether the unit in this row keeps its DataNode from leaving service."""
        census = self.census(self._blocks.owner(row))
        return any(
            unit_holds_back(len(unit.live), census.live >= census.needed, returns=returns)
            for unit in census.units
            if unit.row == row
        )


def _queued_work(node: DataNode) -> int:
    return len(node.transfers) + len(node.reconstructions)

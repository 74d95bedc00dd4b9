"""Core. Counts the replicas of a block after each change, and passes the block on if it has too
few, too many, misplaced or corrupt replicas. Behaviour: Hadoop's BlockManager.

    needed    repair.needed_copies     the queues of blocks that lack replicas or are misplaced
    copies    repair.copy_orders       chooses the sources and targets of copies
    pending   repair.pending_copies    the replicas that are on their way
    removals  repair.removals          chooses the replicas to delete, and the safe moment
    excess    repair.excess_replicas   the surplus replicas that are not deleted yet
    groups    blocks.striped.repairs   decides whatever depends on a whole block group

Work is ordered only while `populating`: on an active NameNode after the safe mode of its start. The
unit of a block group counts as a block with a replication of 1, so only a second copy of the same
unit is ever surplus (B4).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterator, Sequence
from itertools import compress, islice

import numpy as np

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.ids import Block, BlockId
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.twins import restated_in
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap, CorruptMark, CorruptReason
from hdfsd.namenode.blocks.columns.table import BlockTable, Mask, Numbers, among, packed
from hdfsd.namenode.blocks.datanodes import MAINTENANCE as MAINTENANCE
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage, reserve_space
from hdfsd.namenode.blocks.events import (
    BLOCK_MISSING,
    GROUP_MISSING,
    REPLICA_CORRUPT,
    REPLICA_OUTDATED,
)
from hdfsd.namenode.blocks.pacing.grants import RepairGrants
from hdfsd.namenode.blocks.placement.choice import Placement
from hdfsd.namenode.blocks.placement.verdict import shortfall
from hdfsd.namenode.blocks.repair.copy_orders import CopyOrders
from hdfsd.namenode.blocks.repair.deferred_rows import DeferredRows
from hdfsd.namenode.blocks.repair.excess_replicas import ExcessReplicas
from hdfsd.namenode.blocks.repair.needed_copies import (
    HIGHEST,
    LOST,
    NeededCopies,
    need_of,
    wanted_replicas,
)
from hdfsd.namenode.blocks.repair.pending_copies import PendingCopies
from hdfsd.namenode.blocks.repair.removals import Removals, ReplicaCounts
from hdfsd.namenode.blocks.repair.surplus import Surplus
from hdfsd.namenode.blocks.repair.verdicts import NO_QUEUE, Judge, Verdicts
from hdfsd.namenode.blocks.striped.census import Census, Urgency
from hdfsd.namenode.blocks.striped.repairs import GroupRepairs

GROUP_COST = 8
"""The number of replicated blocks that take as long as one group, if each is checked singly."""


class Redundancy:
    """The entry point for changes of replicas. A `row` is a block's row in the block map."""

    def __init__(
        self,
        settings: BlockSettings,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        placement: Placement,
        dice: Dice,
    ) -> None:
        self._settings = settings
        self._blocks = blocks
        self._datanodes = datanodes
        self.groups = GroupRepairs(settings, blocks, datanodes, placement, self)
        self.populating = False
        self.grants = RepairGrants(settings, datanodes)
        self.needed = NeededCopies(self.groups)
        self.pending = PendingCopies(self.grants)
        self.excess = ExcessReplicas()
        self.removals = Removals(settings, blocks, datanodes, self.excess, self)
        self.copies = CopyOrders(settings, blocks, datanodes, placement, dice, ledger=self)
        self.table = BlockTable(blocks)
        self.judge = Judge(settings, self.table, datanodes, self.pending.block_ids, self.excess)
        self.surplus = Surplus(settings, self.table, datanodes, self.judge)
        self._deferred = DeferredRows(self.table, settings.heartbeat_interval_ms)
        self._prompt_count = 0
        """The number of rows that `evaluate_soon` has evaluated since the last round."""
        self._unsearched: deque[BlockId] = deque()
        """The pending blocks that `expire_pending` has not reached yet."""
        self._undecided: deque[int] = deque()
        """The rows that `settle` still has to evaluate. They outlast a job that is cancelled."""
        self._rescan: Iterator[None] = iter(())
        # blocks.striped reaches the parts through these three methods (its protocol `Ledger`).
        self.awaited = self.pending.awaited
        self.excess_storages = self.excess.storages
        self.discard_corrupt = self.removals.discard_corrupt

    # --- counting ------------------------------------------------------------------------------

    def census(self, row: int) -> Census:
        """Counts the units of the group in this row."""
        return self.groups.census(row)

    @restated_in("namenode.blocks.repair.verdicts.Judge._count")
    def counts(self, row: int) -> ReplicaCounts:
        counts = ReplicaCounts()
        excess = self.excess.by_block.get(self._blocks.block_id(row)) or ()
        for storage in self._blocks.holders(row):
            if self._blocks.is_corrupt(row, storage):
                counts.corrupt += 1
            elif storage.index in excess:
                counts.excess += 1
                continue
            elif not storage.node.in_service:
                counts.leaving += 1
                counts.maintained += storage.node.admin_state in MAINTENANCE
            else:
                counts.live += 1
                counts.confirmed += not self._datanodes.is_silent(storage.node)
            counts.stale += storage.contents_stale
        return counts

    @restated_in("namenode.blocks.repair.verdicts.Judge._need_of")
    def wanted(self, row: int, counts: ReplicaCounts) -> int:
        """Returns how many live replicas the block should have."""
        replication = self._blocks.replication(row)
        if not counts.maintained:
            return replication
        return wanted_replicas(replication, counts.maintained, self._settings.maintenance_min)

    def lacking(self, row: int) -> int:
        """Returns how many replicas the block needs beside those that are on their way."""
        counts = self.counts(row)
        return (
            self.wanted(row, counts) - counts.live - len(self.awaited(self._blocks.block_id(row)))
        )

    # --- changes -------------------------------------------------------------------------------

    def populate(self) -> Iterator[None]:
        """Starts commands that copy and delete replicas. The returned steps check every block."""
        self.populating = True
        self._take_topology_change()
        for node in self._datanodes.nodes():
            for storage in node.storages.values():
                if node.alive:
                    node.invalidate.absorb(storage.deleted_replicas)
                storage.deleted_replicas.clear()
        return self.scan_all()

    def clear(self) -> None:
        """Drops all work, when this NameNode becomes active or standby."""
        self.populating = False
        self.needed.clear()
        self.removals.garbage.add(self.pending.clear())
        self._unsearched.clear()
        self.removals.clear()
        self._undecided.clear()
        self._deferred.clear()
        self.grants.has_backlog = False
        self._rescan = iter(())

    def forget(self, block_id: BlockId) -> None:
        """Call this when the block is removed from the map, or is written again."""
        self.needed.discard(block_id)
        if block_id < 0:
            self.groups.forget(block_id)
        self.pending.forget(block_id)
        self.removals.forget(block_id)

    def have_work(self, rows: Numbers) -> Mask:
        """Returns for which blocks or units `forget` may have something to drop."""
        removals, ids = self.removals, self.table.ids(rows)
        found = among(ids, self.pending.block_ids, self.excess.by_block)
        found |= among(ids, removals.postponed, removals.moved_blocks)
        for waiting in (*self.needed.rows, *self.groups.waiting):
            if waiting.rows.count:
                found |= np.isin(rows, waiting.rows.among(packed(rows)))
        return found

    @restated_in("namenode.blocks.repair.redundancy.Redundancy.settle")
    def evaluate(
        self, row: int, delete_hint: DataNode | None = None, added: DataNode | None = None
    ) -> None:
        """Call this when the replicas or the replication of a complete block have changed. After a
        move, `delete_hint` is its source and `added` its target."""
        if delete_hint is not None and added is not None and delete_hint is not added:
            self.removals.remember_move(self._blocks.block_id(row), delete_hint, added)
        if not self.populating or not self._blocks.is_complete(row) or self._is_sound(row):
            return
        counts = self.requeue(row)
        replication = self._blocks.replication(row)
        if counts.live > replication:
            self.removals.choose_excess(row, replication)
        if counts.corrupt:
            self.removals.handle_all_corrupt(row)
        if row in self._blocks.layouts:
            for unit in self._blocks.unit_rows(row):
                if unit in self._blocks.corrupt or self._blocks.live_count(unit) > 1:
                    self.evaluate(unit)

    def _is_sound(self, row: int) -> bool:
        """Returns whether a replicated block is in no queue and needs none, because exactly the
        right replicas are present or awaited. This spares most new replicas a full count."""
        blocks = self._blocks
        block_id = blocks.block_id(row)
        if (
            block_id < 0
            or row in blocks.corrupt
            or block_id in self.excess.by_block
            or self.needed.queue_at(row) is not None
        ):
            return False
        holders, awaited = blocks.holders(row), self.awaited(block_id)
        for storage in holders:
            if not storage.node.in_service:
                return False
        is_enough = len(holders) + len(awaited) == blocks.replication(row)
        return is_enough and (bool(awaited) or not self.is_misplaced(row))

    def expect(self, row: int, targets: Sequence[Storage], now_ms: int) -> None:
        """Call this when a block is committed. `targets` will report it soon, so it need not be
        copied yet (BlockManager.addExpectedReplicasToPending)."""
        holders = [storage.node for storage in self._blocks.holders(row)]
        waiting = [target for target in targets if target.node not in holders]
        if self.populating and waiting:
            self.pending.expect_written(self._blocks.block_id(row), waiting, now_ms)

    def removed(self, row: int, storage: Storage) -> None:
        """Call this when a replica was removed from the map."""
        self.removals.removed(self._blocks.block_id(row), storage)
        self.evaluate(row)

    def moved(self, row: int, before: Storage, after: Storage) -> None:
        """Call this when a replica has moved between two volumes of one DataNode."""
        self.excess.moved(self._blocks.block_id(row), before, after)

    def mark_corrupt(
        self, row: int, storage: Storage, reported: Block, reason: CorruptReason
    ) -> None:
        """Marks a replica as corrupt. It no longer counts, and is deleted once there are enough
        good ones (BlockManager.markBlockAsCorrupt)."""
        if not self._blocks.holds(row, storage):
            for before in self._blocks.holders(row):
                if before.node is storage.node:
                    self.moved(row, before, storage)
            self._blocks.add_replica(row, storage)
        if not self._blocks.is_corrupt(row, storage):
            is_damaged = reason in (CorruptReason.REPORTED, CorruptReason.SIZE)
            kind, inode_id = (
                REPLICA_CORRUPT if is_damaged else REPLICA_OUTDATED,
                self._blocks.inode_id(row),
            )
            self._datanodes.events.add(kind, reported, storage, reason.value, inode_id=inode_id)
        self._blocks.mark_corrupt(row, storage, CorruptMark(reason, reported.gen_stamp))
        if reported.gen_stamp != self._blocks.gen_stamp(row):
            # A deletion as a surplus replica would hide the report that makes it good again.
            self.removals.cancel_surplus(reported.block_id, storage)
        self.excess.discard(reported.block_id, storage)
        self.pending.cancel_from(reported.block_id, storage.node)
        if self.populating:
            self.removals.handle_corrupt(row, storage, reported)
            self.requeue(row)

    def node_died(self, node: DataNode) -> None:
        """Cancels a dead node's commands and copies. The caller removes its replicas one by one."""
        self.removals.cancel_work(node)
        for block_id in self.pending.cancel_node(node, written=True):
            self.requeue_id(block_id)

    def node_restarted(self, node: DataNode) -> None:
        """Orders the copies again that the node was sending or receiving. Replicas that it
        finalized in a client's pipeline are still there; it will report them."""
        for block_id in self.pending.cancel_node(node, written=False):
            self.requeue_id(block_id)

    # --- too few -------------------------------------------------------------------------------

    @restated_in("namenode.blocks.repair.verdicts.Judge._judge_blocks")
    def requeue(self, row: int) -> ReplicaCounts:
        """Puts the block into the queue that it belongs to, if any."""
        counts = self.counts(row)
        block_id = self._blocks.block_id(row)
        if block_id < 0 and (group := self._blocks.owner(row)) in self._blocks.layouts:
            if self.groups.requeue(group) is Urgency.HIGHEST:
                self.copies.endangered.add(group)
            return counts
        queue = None
        if self._blocks.is_complete(row):
            awaited, wanted = len(self.awaited(block_id)), self.wanted(row, counts)
            queue, is_endangered = need_of(
                counts.live, awaited, counts.leaving, wanted, lambda: self.is_misplaced(row)
            )
            if is_endangered:
                self.copies.endangered.add(row)
        if (before := self.needed.queue_at(row)) != queue:
            if queue in LOST and before not in LOST:
                inode_id = self._blocks.inode_id(row)
                self._datanodes.events.add(BLOCK_MISSING, block_id, inode_id=inode_id)
            self.needed.discard(block_id)
            if queue is not None:
                self.needed.add(block_id, row, queue)
        return counts

    def requeue_id(self, block_id: BlockId) -> None:
        row = self._blocks.replica_row(block_id)
        if row != NO_ROW and self.populating:
            self.requeue(row)

    def expire_pending(self, now_ms: int) -> bool:
        """Puts some blocks whose copies never arrived back into the queues. Returns True if no such
        block is left."""
        left, cost = self._unsearched, 0
        if not left:
            left.extend(self.pending.block_ids)
        some = (
            left.popleft() for _ in range(min(len(left), self._blocks.sizes.skimmed_blocks_step))
        )
        for block_id in self.pending.expire(now_ms - self._settings.pending_timeout_ms, some):
            self.requeue_id(block_id)
            if (cost := cost + cost_of(block_id)) >= self._blocks.sizes.evaluated_blocks_step:
                break
        return not left

    def await_copies(
        self, row: int, source: DataNode, targets: Sequence[Storage], now_ms: int
    ) -> None:
        """Call this when `source` is to send further copies of a block."""
        block_id = self._blocks.block_id(row)
        self.pending.expect_copies(block_id, source, [*self.awaited(block_id), *targets], now_ms)
        reserve_space(targets)
        self.requeue(row)

    def await_copy(self, row: int, source: DataNode, target: Storage, now_ms: int) -> None:
        """Call this when `source` is to send a unit to `target`."""
        self.pending.expect_copies(self._blocks.block_id(row), source, [target], now_ms)
        reserve_space([target])

    # --- misplaced -----------------------------------------------------------------------------

    @restated_in("namenode.blocks.repair.verdicts.Judge._count")
    def staying(self, row: int) -> list[Storage]:
        """Returns the storages with a good replica that is neither surplus nor decommissioned."""
        excess = self.excess.by_block.get(self._blocks.block_id(row)) or ()
        return [
            storage
            for storage in self._blocks.holders(row)
            if (storage.node.in_service or storage.node.admin_state in MAINTENANCE)
            and storage.index not in excess
            and not self._blocks.is_corrupt(row, storage)
        ]

    def shortfall(self, row: int, nodes: Collection[DataNode]) -> tuple[int, int]:
        """Returns how many racks and upgrade domains the block would lack on these nodes."""
        racks = self._datanodes.index.rack_count
        return shortfall(self._settings.placement, nodes, self._blocks.replication(row), racks)

    @restated_in("namenode.blocks.repair.verdicts.Judge._need_of")
    def is_misplaced(self, row: int) -> bool:
        """Returns whether a complete block or group is in too few racks or upgrade domains."""
        if row in self._blocks.layouts:
            return (
                self._blocks.is_complete(row) and self.groups.spread(self.census(row)).is_misplaced
            )
        if self._datanodes.index.rack_count < 2 and not self._settings.placement.upgrade_domains:
            return False
        nodes = [storage.node for storage in self.staying(row)]
        return any(self.shortfall(row, nodes)) and self._blocks.is_complete(row)

    def is_misplaced_without(self, row: int, leaving: DataNode) -> bool:
        """Returns whether the block would be further from the placement policy without the node."""
        nodes = [storage.node for storage in self.staying(row)]
        return self.shortfall(row, nodes) != self.shortfall(row, [*nodes, leaving])

    def rescan_after_topology_change(self) -> Iterator[None]:
        """Continues the check of all blocks, which starts again when they may have become misplaced
        without a change of their replicas."""
        if self.populating and self._take_topology_change():
            self._rescan = self._scan()
        return islice(self._rescan, self._blocks.sizes.rescan_steps)

    def _take_topology_change(self) -> bool:
        """Returns whether a node with replicas has moved, or a rack that the policy can use has
        appeared, since the last call."""
        datanodes, index = self._datanodes, self._datanodes.index
        # A group needs at most a rack for each unit, and a block usually two racks.
        used_max = max([2, *(layout.units for layout in +self._blocks.group_counts)])
        is_useful = index.fewest_racks < used_max or self._settings.placement.spreads_racks
        has_grown = is_useful and index.rack_count > max(index.fewest_racks, 1)
        changed = has_grown or datanodes.relocated
        datanodes.relocated, index.fewest_racks = False, index.rack_count
        return changed

    # --- in steps ------------------------------------------------------------------------------

    def rescan_postponed(self) -> Iterator[None]:
        """Checks deferred and postponed blocks."""
        yield from self._evaluate_each(self._undecided)
        self._prompt_count = 0
        for rows in self._deferred.take_due(self._datanodes.now_ms):
            yield from self.evaluate_all(rows)
            yield
        waiting, step = self.removals.postponed.detach(), self._blocks.sizes.evaluated_blocks_step
        while waiting:
            rows = self.table.replica_rows(np.fromiter(waiting.take(step), np.int64))
            yield from self.evaluate_all(rows[rows != NO_ROW])
            yield

    def scan_all(self) -> Iterator[None]:
        """Fills the empty queues from all blocks (processMisReplicatedBlocks). A quicker pass first
        finds the blocks that one more loss would destroy."""
        table, step = self.table, self._blocks.sizes.skimmed_blocks_step
        if len(table.columns.states) > step:
            for rows in table.windows(step):
                yield from self.evaluate_all(table.endangered(rows, table.slots_except(())))
                yield
        yield from self._scan()

    def _scan(self) -> Iterator[None]:
        step = self._blocks.sizes.skimmed_blocks_step
        for rows in self.table.windows(step):
            yield from self.evaluate_all(rows)
            if len(self.table.columns.states) > step:
                yield

    def keep_replicas(self, rows: Numbers, kept: Mask) -> Iterator[None]:
        """Removes the rows' replicas, except those in the `kept` slots, and evaluates the rows."""
        self.remove_replicas(rows, kept)
        yield from self.evaluate_all(rows)

    def remove_replicas(self, rows: Numbers, kept: Mask) -> None:
        if len(rows) < self._blocks.sizes.block_columns_from:
            for row in rows.tolist():
                for storage in self._blocks.holders(row):
                    if not kept[storage.index + 1]:
                        self._blocks.remove_replica(row, storage)
                        self.removals.removed(self._blocks.block_id(row), storage)
            return
        ids = self.table.ids(rows)
        chosen, storages = self.excess.by_block.get_all(ids.tolist(), ()), self._blocks.storages
        for block_id, indexes in compress(zip(ids.tolist(), chosen), chosen):
            for index in indexes:
                if not kept[index + 1]:
                    self.removals.removed(block_id, storages[index])
        for row in rows[among(ids, self.removals.moved_blocks)].tolist():
            for storage in self._blocks.holders(row):
                if not kept[storage.index + 1]:
                    self.removals.removed(self._blocks.block_id(row), storage)
        self.table.keep_replicas(rows, kept)

    def evaluate_all(self, rows: Numbers) -> Iterator[None]:
        """Works like `evaluate` for each row. The caller must pause between large batches."""
        if self.populating and len(rows):
            yield from self.settle(self.judge.verdicts(rows))

    def settle(self, verdicts: Verdicts) -> Iterator[None]:
        """Queues the rows that have just been judged, and evaluates the undecided ones in steps."""
        if not self.populating:
            return
        if verdicts.has_surplus.any():
            self.removals.choose_all_excess(verdicts.rows[verdicts.has_surplus])
            verdicts = self.judge.verdicts(verdicts.rows)
        for rows, before, after in verdicts.moves(self.needed.rows, is_striped=False):
            self.needed.move_all(rows, before, after)
            if after in LOST and before not in LOST:
                self._log_missing(rows)
        for rows, before, after in verdicts.moves(self.groups.waiting, is_striped=True):
            self.groups.move_all(rows, before, after, self.table)
            if after == Urgency.LOST:
                self._log_missing(rows)
        is_urgent = verdicts.is_decided & verdicts.is_endangered & (verdicts.queue != NO_QUEUE)
        if self.copies.endangered.count:
            is_sound = verdicts.is_decided & (verdicts.queue != HIGHEST)
            self.copies.endangered.discard_all(packed(verdicts.owners[is_sound]))
        self.copies.endangered.add_all(packed(verdicts.owners[is_urgent]))
        self._undecided.extend(verdicts.rows[~verdicts.is_decided].tolist())
        yield from self._evaluate_each(self._undecided)

    def _log_missing(self, rows: Numbers) -> None:
        blocks = self._blocks
        kind = GROUP_MISSING if int(rows[0]) in blocks.layouts else BLOCK_MISSING
        for row in rows.tolist():
            self._datanodes.events.add(kind, blocks.block_id(row), inode_id=blocks.inode_id(row))

    def evaluate_soon(self, row: int, *, is_lowered: bool) -> None:
        """Call this when a block has a new replication. The first few after a round are evaluated
        at once, and all others together in a later round."""
        if not self.populating:
            return
        if self._prompt_count < self._settings.sizes.block_columns_from:
            self._prompt_count += 1
            self.evaluate(row)
        elif is_lowered:
            self._deferred.add_lowered(row, self._datanodes.now_ms)
        else:
            self._deferred.changed.add(row)

    def note_reported(self, rows: Numbers) -> Iterator[None]:
        """Call this when a full report has added replicas, and `evaluate_reported` at its end."""
        if self.populating and len(rows):
            waiting = self._deferred.reported
            waiting.add_all(packed(rows))
            if waiting.count + len(rows) > self._blocks.sizes.deferred_rows:
                yield from self.evaluate_reported()

    def evaluate_reported(self) -> Iterator[None]:
        for rows in self._deferred.take(self._deferred.reported):
            yield from self.evaluate_all(rows)
            if len(rows) >= self._blocks.sizes.evaluated_blocks_step:
                yield

    def _evaluate_each(self, rows: deque[int]) -> Iterator[None]:
        cost = 0
        while rows:
            row = rows.popleft()
            if self._blocks.inode_id(row):  # Otherwise the block was removed meanwhile.
                self.evaluate(row)
            if (
                cost := cost + cost_of(self._blocks.block_id(row))
            ) >= self._blocks.sizes.evaluated_blocks_step:
                cost = 0
                yield


def cost_of(block_id: int) -> int:
    """Returns the cost of checking a block, group or unit singly."""
    return GROUP_COST if block_id < 0 else 1

"""Core. Compares reported replicas with the block map: adds, queues, marks corrupt, deletes.

A standby queues reports about edits that it has not applied yet, and never orders a deletion
(invariant P5). An active NameNode queues replicas "from the future", whose generation stamps it has
not assigned yet. They mean that it was started with outdated metadata, and it would otherwise
delete them as orphans. The same holds for the stamps that it has skipped after a restore. A `row`
is a block's row in the block map. Behaviour: Hadoop's
BlockManager.processReportedBlock and BlockManagerSafeMode.checkBlocksWithFutureGS.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np

from hdfsd.base.errors import UnregisteredNode
from hdfsd.base.ids import Block, BlockId, GenStamp, is_legacy
from hdfsd.base.storage.stamp_gaps import StampGap
from hdfsd.base.twins import restated_in
from hdfsd.namenode.blocks.blockmap import (
    BEING_WRITTEN,
    NO_ROW,
    BlockMap,
    BlockState,
    CorruptReason,
    WrittenReplica,
)
from hdfsd.namenode.blocks.columns.reported import Replicas, batches_of, compare
from hdfsd.namenode.blocks.columns.table import Keys, Mask, Numbers, among, packed
from hdfsd.namenode.blocks.datanodes import DataNode, Scan, Storage
from hdfsd.namenode.blocks.grown_replicas import GrownReplicas
from hdfsd.namenode.blocks.queued_messages import QueuedMessage, QueuedMessages
from hdfsd.namenode.blocks.repair.redundancy import Redundancy, cost_of
from hdfsd.protocol.erasure.layout import group_id
from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.replica_state import ReplicaState

_WRITING = (ReplicaState.RBW, ReplicaState.RWR)


class Reconciler:
    """The evaluation of reported replicas, one by one. A `standby` queues the replicas whose edits
    it has not applied yet."""

    def __init__(self, minimum: int, blocks: BlockMap, redundancy: Redundancy) -> None:
        """`minimum` is the number of finalized replicas that a committed block needs to be
        complete."""
        self._minimum = minimum
        self._blocks = blocks
        self._redundancy = redundancy
        self.queued_messages = QueuedMessages()
        self.grown = GrownReplicas()
        self._gaps: Sequence[StampGap] = ()
        self.standby = True
        self.gen_stamp_seen = 0
        """The highest generation stamp of the edits applied."""
        self.block_id_seen = 0
        """The highest sequential block id of the edits applied. Hadoop 1's random ids do not
        count."""
        self.group_id_seen = -(1 << 63)
        """The highest id of a block group in the edits applied."""
        self.legacy_limit = GenStamp(0)
        """The generation stamp below which blocks have random ids (Hadoop 1)."""
        self.accepts_loss = False
        """Whether an administrator has accepted the loss of replicas from the future, which are
        then evaluated like others."""
        self.without_writer: Container[int] = ()
        """The unfinished blocks of deleted files. Only a recovery can raise their stamps, and
        Hadoop forgets such a stamp when it replays our edits, so they are never from the future."""
        self._abandoned_replicas: deque[tuple[BlockId, WrittenReplica]] = deque()
        """Outdated replicas of complete blocks, on DataNodes that dropped out of the pipeline."""

    @property
    def bytes_in_future(self) -> int:
        """The size of the replicas that are newer than the namespace of an active NameNode."""
        return 0 if self.standby else self.queued_messages.size_bytes

    def set_gaps(self, gaps: Sequence[StampGap]) -> None:
        """Call this with the skipped stamps of the namespace, whenever they may have changed."""
        if tuple(gaps) != self._gaps:
            self._gaps = tuple(gaps)
            self.replay_messages(self.queued_messages.take_all())

    def is_discarded(self, stamp: int) -> bool:
        """Returns whether a stamp is from a history that a way back in time has discarded."""
        return any(stamp in gap for gap in self._gaps)

    # --- one replica ---------------------------------------------------------------------------

    @restated_in("namenode.blocks.reconcile.Reconciler._take_matching")
    def process_replica(
        self, storage: Storage, block: Block, state: int, delete_hint: DataNode | None = None
    ) -> None:
        """Processes the report that a storage has this replica in this state."""
        row = self._blocks.replica_row(block.block_id)
        if row != NO_ROW and storage.scan is not None:
            storage.scan.add(row)
        is_grown = self._gaps and self._note_growth(row, storage, block, state)
        if self._must_wait(block, row):
            self.queued_messages.add(storage, block, state)
            return
        if is_grown:
            return
        doomed = storage.node.invalidate.get(block.block_id)
        if doomed and doomed[1] < block.gen_stamp:
            # The replica has a newer stamp by now, so the DataNode would refuse this deletion.
            storage.node.invalidate.discard(block.block_id)
        if row == NO_ROW:
            self._redundancy.removals.delete_orphan(storage, block, state)
            return
        if doomed and self._redundancy.removals.is_written_off(row, storage.node, block):
            return
        bad = self._corruption(row, block, state)
        if bad is not None and self.standby:
            self.queued_messages.add(storage, block, state)
            return
        self.queued_messages.supersede(storage, block.block_id)
        storage.deleted_replicas.discard(block.block_id)
        storage.node.invalidate.stop_awaiting(block.block_id)
        if bad is not None:
            self._redundancy.mark_corrupt(row, storage, block, bad)
        elif self._is_being_written(row, state):
            construction = self._blocks.open[row]
            construction.note(storage, block.gen_stamp, state, block.num_bytes)
            construction.drop_outdated(self._blocks.gen_stamp(row), keeps_newer=True)
            if state == ReplicaState.FINALIZED:
                self.store(row, storage, delete_hint)
            elif state == ReplicaState.RWR:
                # The DataNode restarted and found the replica unfinished. It may have been reported
                # as finalized before a power failure.
                self.remove_replica(row, storage)
        elif state == ReplicaState.FINALIZED:
            self.store(row, storage, delete_hint)
        elif self._blocks.is_unit(row) or not self._blocks.live_count(row):
            self._redundancy.groups.unfinished.note(row, storage)

    def store_ordinary(self, storage: Storage, block_id: BlockId, length: int, stamp: int) -> bool:
        """Works like `process_replica` for a finalized replica that a write has just produced, in
        far fewer steps. Returns False, with nothing changed, if anything is unusual."""
        redundancy, deletions = self._redundancy, storage.node.invalidate
        if (
            self._gaps
            or stamp > self.gen_stamp_seen
            or block_id in self.queued_messages.block_ids
            or redundancy.excess_storages(block_id)
            or deletions.get(block_id)
        ):
            return False
        row = self._blocks.add_matching_replica(storage, block_id, length, stamp)
        if row == NO_ROW:
            return False
        storage.deleted_replicas.discard(block_id)
        deletions.stop_awaiting(block_id)
        redundancy.pending.received(block_id, storage)
        if (construction := self._blocks.open.get(row)) is not None:
            construction.note(storage, stamp, ReplicaState.FINALIZED, length)
            construction.drop_outdated(stamp, keeps_newer=True)
        else:
            redundancy.evaluate(row)
        return True

    def _note_growth(self, row: int, storage: Storage, block: Block, state: int) -> bool:
        """Returns whether the replica has its block's bytes and then those of discarded appends.
        Such a replica is recorded for a cut, and counts as good if it is finalized."""
        self.grown.supersede(storage, block.block_id)
        if row == NO_ROW or not self._blocks.is_complete(row) or self._blocks.is_unit(row):
            return False
        if not any(gap.extends(block, self._blocks.block(row)) for gap in self._gaps):
            return False
        self.queued_messages.supersede(storage, block.block_id)
        self.grown.add(storage, block, state)
        if state == ReplicaState.FINALIZED:
            self.store(row, storage)
        return True

    def replica_received(
        self, storage: Storage, block: Block, delete_hint: DataNode | None
    ) -> None:
        """Call this when a replica has just been finalized (incremental report)."""
        storage.node.block_arrived(storage.storage_type)
        row = self._blocks.replica_row(block.block_id)
        if row != NO_ROW and self._blocks.gen_stamp(row) == block.gen_stamp:
            self._redundancy.pending.received(block.block_id, storage)
        self.process_replica(storage, block, ReplicaState.FINALIZED, delete_hint)
        # A DataNode reports only the last event of a replica. If it has deleted a surplus replica
        # and then received the block again, that deletion is never reported, and the new replica
        # still counts as surplus. So it must be deleted too.
        self._redundancy.removals.requeue_deletion(storage, block.block_id)

    @restated_in("namenode.blocks.reconcile.Reconciler.remove_deleted")
    def replica_deleted(self, storage: Storage, block: Block) -> None:
        """Call this when a replica has been deleted (incremental report)."""
        row = self._blocks.replica_row(block.block_id)
        self.grown.drop(storage, block.block_id)
        if self.standby and self._is_ahead(block, row):
            self.queued_messages.add(storage, block, None)
            return
        self.queued_messages.drop(storage, block.block_id)
        storage.deleted_replicas.discard(block.block_id)
        storage.node.invalidate.stop_awaiting(block.block_id)
        if row != NO_ROW:
            self.remove_replica(row, storage)
            if self.standby and (construction := self._blocks.open.get(row)) is not None:
                # The active NameNode may have completed the block, and had its RWR replica deleted.
                construction.forget_unfinished(storage)
            # The NameNode may have ordered this deletion while the replica was on another disk of
            # the same DataNode. Its record of that disk is removed too.
            for index in list(self._redundancy.excess_storages(block.block_id)):
                for other in storage.node.storages.values():
                    if other.index == index:
                        self.remove_replica(row, other)

    def remove_deleted(
        self, storages: Sequence[Storage], slots: Numbers, ids: Numbers
    ) -> tuple[Numbers, Mask]:
        """Works like `replica_deleted` for distinct ids on some storages of one DataNode, whose
        generation stamps are not ahead. Returns the rows that the caller must evaluate, and which
        deletions it must pass to `replica_deleted`."""
        table = self._redundancy.table
        rows = table.replica_rows(ids)
        is_known = rows != NO_ROW
        is_left = among(ids, self.queued_messages.block_ids, self.grown.block_ids)
        if self.standby:
            is_new = np.where(ids < 0, ids > self.group_id_seen, ids > self.block_id_seen)
            is_left |= is_new & ~is_known
        is_left[is_known] |= (table.holders(rows[is_known]) != slots[is_known]).all(0)
        for storage in storages:
            if storage.deleted_replicas:
                own = ids[~is_left & (slots == storage.index + 1)]
                storage.deleted_replicas.discard_all(own.tolist())
        storages[0].node.invalidate.stop_awaiting_all(ids[~is_left])
        if len(rows := rows[is_known & ~is_left]):
            self._redundancy.remove_replicas(rows, table.slots_except(storages))
        return rows, is_left

    def remove_replica(self, row: int, storage: Storage) -> None:
        """Removes a replica that the storage no longer has."""
        if self._blocks.remove_replica(row, storage):
            self._redundancy.removed(row, storage)

    def replay(self, block_id: BlockId) -> None:
        """Call this when an edit of the block is applied: it processes the block's queued messages,
        some of which may be queued again."""
        if self.grown.count:
            self.replay_messages(self.grown.take(block_id))
        if self.queued_messages.count:
            self.replay_messages(self.queued_messages.take(block_id))
            if block_id < 0:
                for unit in self._blocks.unit_rows(self._blocks.row(block_id))[1:]:
                    self.replay_messages(self.queued_messages.take(self._blocks.block_id(unit)))

    def commit(self, row: int) -> None:
        """Commits a block or group, whose length is final now. Replicas that were finalized earlier
        have been counted with any length, so those of another length are evaluated again."""
        blocks = self._blocks
        blocks.set_state(row, BlockState.COMMITTED)
        for part in blocks.parts(row):
            construction, length = blocks.open[part], blocks.length(part)
            for replica in construction.replicas:
                if (
                    replica.length != length
                    and replica.state == ReplicaState.FINALIZED
                    and replica.gen_stamp == blocks.gen_stamp(part)
                ):
                    construction.forget(replica.storage)
                    if blocks.remove_replica(part, replica.storage):
                        reported = replica.block(blocks.block_id(part))
                        self.process_replica(replica.storage, reported, replica.state)

    def take_ready(self) -> list[QueuedMessage]:
        """Removes and returns the queued messages that can be processed now. Call this after
        setting `standby` to False."""
        ready = []
        for message in self.queued_messages.take_all():
            row = self._blocks.replica_row(message.block.block_id)
            if message.state is not None and self._must_wait(message.block, row):
                self.queued_messages.add(message.storage, message.block, message.state)
            else:
                ready.append(message)
        return ready

    def replay_messages(self, messages: Iterable[QueuedMessage]) -> None:
        for message in messages:
            storage, block, state = message.storage, message.block, message.state
            if storage.failed:
                continue  # The storage has failed since the report, and its replicas are lost.
            if storage.scan is not None and message.number <= storage.scan.last_message:
                continue  # A newer full report is in progress, and would keep what is added now.
            if state is None:
                self.replica_deleted(storage, block)
            elif state != ReplicaState.FINALIZED or not self.store_ordinary(
                storage, block.block_id, block.num_bytes, block.gen_stamp
            ):
                self.process_replica(storage, block, state)

    @restated_in("namenode.blocks.reconcile.Reconciler._take_matching")
    def _must_wait(self, block: Block, row: int) -> bool:
        for gap in self._gaps:
            if block.gen_stamp in gap and not (gap.is_accepted or self.accepts_loss):
                return True
        if self.standby:
            return self._is_ahead(block, row)
        if block.gen_stamp <= self.gen_stamp_seen or self.accepts_loss:
            return False
        whole = group_id(block.block_id) if block.block_id < 0 else block.block_id
        return whole not in self.without_writer

    @restated_in("namenode.blocks.reconcile.Reconciler.remove_deleted")
    def _is_ahead(self, block: Block, row: int) -> bool:
        """Returns whether the replica belongs to an edit that this standby has not applied."""
        if block.gen_stamp > self.gen_stamp_seen:
            return True
        # A new block's stamp is logged in an earlier edit than the block, so a known stamp does not
        # prove that the block is known. For an unknown block, the id decides.
        if row != NO_ROW or is_legacy(block, self.legacy_limit):
            return False
        # An append hides that an old block's id is random, so the highest id may be far too high.
        if self.legacy_limit and block.gen_stamp == self.gen_stamp_seen:
            return True
        if block.block_id < 0:
            return group_id(block.block_id) > self.group_id_seen
        return block.block_id > self.block_id_seen

    @restated_in("namenode.blocks.columns.reported.compare", "reports::judge")
    def _corruption(self, row: int, block: Block, state: int) -> CorruptReason | None:
        """Returns why this replica is corrupt, or None (BlockManager.checkReplicaCorrupt)."""
        blocks = self._blocks
        stored, stamp = blocks.state(row), blocks.gen_stamp(row)
        if state == ReplicaState.FINALIZED:
            if stored in (BlockState.COMPLETE, BlockState.COMMITTED):
                if block.gen_stamp != stamp:
                    return CorruptReason.GEN_STAMP
                wrong_size = block.num_bytes != blocks.length(row)
                return CorruptReason.SIZE if wrong_size else None
            return CorruptReason.GEN_STAMP if block.gen_stamp < stamp else None
        if state in _WRITING:
            if stored != BlockState.COMPLETE:
                return None
            if block.gen_stamp != stamp:
                return CorruptReason.GEN_STAMP
            # An RBW report may be delayed until after the block is complete, so it is ignored. RWR
            # means that the replica really was left unfinished.
            return CorruptReason.STATE if state == ReplicaState.RWR else None
        if state == ReplicaState.RUR and block.gen_stamp >= stamp:
            return None  # DataNodes of earlier versions report this state during a recovery.
        return CorruptReason.STATE

    def _is_being_written(self, row: int, state: int) -> bool:
        """Returns whether a replica in this state belongs to a write in progress
        (BlockManager.isBlockUnderConstruction)."""
        stored = self._blocks.state(row)
        if state == ReplicaState.FINALIZED:
            return stored in BEING_WRITTEN
        return state in _WRITING and stored != BlockState.COMPLETE

    @restated_in("namenode.blocks.reconcile.Reconciler._take_matching")
    def store(self, row: int, storage: Storage, delete_hint: DataNode | None = None) -> None:
        """Adds a good finalized replica (BlockManager.addStoredBlock)."""
        blocks = self._blocks
        if len(storage.node.storages) > 1:
            self._follow_move(row, storage)
        mark = blocks.corrupt_mark(row, storage)
        if mark is not None and (
            mark.reason is CorruptReason.GEN_STAMP
            or blocks.is_outdated(row, storage)
            or (mark.reason is CorruptReason.STATE and blocks.is_unit(row))
        ):
            # The DataNode now has the right replica. A mark for a bad checksum is not lifted,
            # because reports say nothing about checksums.
            blocks.unmark_corrupt(row, storage)
        blocks.add_replica(row, storage)
        self._redundancy.pending.received(blocks.block_id(row), storage)
        if blocks.state(row) == BlockState.COMMITTED and blocks.has_minimum(row, self._minimum):
            self.complete(owner := blocks.owner(row))
            if owner != row:
                self._redundancy.evaluate(owner)
        self._redundancy.evaluate(row, delete_hint, storage.node)

    def _follow_move(self, row: int, storage: Storage) -> None:
        """Carries over the corrupt or surplus mark of a replica that has moved to this storage from
        another volume of the same DataNode."""
        blocks = self._blocks
        for before in blocks.holders(row):
            if before.node is storage.node and before is not storage:
                mark = blocks.corrupt_mark(row, before)
                blocks.add_replica(row, storage)
                self._redundancy.moved(row, before, storage)
                if mark is not None and mark.reason is CorruptReason.REPORTED and not before.failed:
                    blocks.mark_corrupt(row, storage, mark)

    def complete(self, row: int) -> None:
        """Completes a committed block or group. Call this once it has its minimum of replicas, or
        when nobody will finish it."""
        for part in self._blocks.parts(row):
            construction = self._blocks.open[part]
            construction.drop_outdated(self._blocks.gen_stamp(part))
            if part != row or not self._blocks.live_count(part):
                for replica in construction.replicas:
                    if replica.reported:
                        self._redundancy.groups.unfinished.note(part, replica.storage)
            self.note_abandoned(part)
        self.set_complete(row)

    def set_complete(self, row: int) -> None:
        """Ends the construction of a block or group. If a DataNode's last report says that a
        restart has left its replica of a replicated block unfinished (RWR), that report is
        evaluated again, now for a complete block. The active NameNode does so only if the block has
        a good replica."""
        blocks = self._blocks
        left = [one for one in blocks.open[row].replicas if one.state == ReplicaState.RWR]
        blocks.set_state(row, BlockState.COMPLETE)
        if not left or row in blocks.layouts or not (self.standby or blocks.live_count(row)):
            return
        block_id = blocks.block_id(row)
        with_newer_report = [one.storage.node for one in self.queued_messages.of_block(block_id)]
        for one in left:
            is_current = not one.storage.is_lost and one.storage.node not in with_newer_report
            if is_current and one.gen_stamp == blocks.gen_stamp(row):
                self.process_replica(one.storage, one.block(block_id), one.state)

    def note_abandoned(self, row: int) -> None:
        """Call this before a block becomes complete, which ends the record of its pipelines."""
        construction = self._blocks.open[row]
        for old in construction.abandoned_replicas() if construction.outdated else ():
            block_id = self._blocks.block_id(row)
            if self.standby:
                self._redundancy.removals.delete(old.storage, old.block(block_id))
            else:
                self._abandoned_replicas.append((block_id, old))

    def mark_unfinished_units(self, *, is_active: bool) -> None:
        """Marks units of block groups as corrupt if their writers have left them unfinished for too
        long, and deletes those of deleted groups (P22)."""
        unfinished = self._redundancy.groups.unfinished
        for unit, storage in unfinished.take_orphans():
            self._redundancy.removals.delete_unfinished(storage, unit)
        for row, storage in unfinished.take_overdue(is_active=is_active):
            unit = self._blocks.block(row)
            self._redundancy.mark_corrupt(row, storage, unit, CorruptReason.STATE)

    def delete_abandoned_replicas(self) -> Iterator[None]:
        """Deletes the outdated replicas of DataNodes that dropped out of a pipeline. Until then
        such a DataNode may refuse a copy of the block, and its next full report may be hours away.
        This runs some time after a block is complete, because the participants of a block recovery
        report their updated replicas only then."""
        waiting = self._abandoned_replicas
        for number in range(1, len(waiting) + 1):
            block_id, old = waiting.popleft()
            row, storage = self._blocks.replica_row(block_id), old.storage
            if row == NO_ROW:
                self._redundancy.removals.delete_unfinished(storage, old.block(block_id))
            elif not self._blocks.is_complete(row):
                self._blocks.open[row].outdated.insert(0, old)
            elif not storage.failed and _doomed_stamp(storage, block_id) < old.gen_stamp:
                holders = [holder.node.uuid for holder in self._blocks.holders(row)]
                if storage.node.registered and storage.node.uuid not in holders:
                    replica = replace(self._blocks.block(row), gen_stamp=GenStamp(old.gen_stamp))
                    reason = CorruptReason.GEN_STAMP
                    self._redundancy.mark_corrupt(row, storage, replica, reason)
            if number % self._blocks.sizes.single_replicas_step == 0:
                yield

    # --- full reports --------------------------------------------------------------------------

    def full_reports(
        self, reports: Mapping[Storage, datanode.StorageBlockReportProto]
    ) -> Iterator[None]:
        """Processes the full reports of some storages, in steps of limited work. Replicas that the
        map has but a report lacks are removed, and so are the storage's earlier queued messages.
        The rest of a report is skipped if its storage fails.

        Raises UnregisteredNode if the node dies, registers again or begins another report of a
        storage meanwhile. Raises IOFault for an invalid report; no replica is removed then.
        """
        queues = self.queued_messages, self.grown
        last = queues[0].last_number = queues[1].last_number = max(q.last_number for q in queues)
        scans, work = {}, 0
        for one in reports:
            one.has_skipped_report = one.failed
            if not one.failed:
                fresh = any(other.heartbeat_since_failover for other in one.node.storages.values())
                one.scan = scans[one] = Scan(is_fresh=fresh, last_message=last)
        try:
            for storage, scan in scans.items():
                costs = self._reconcile(storage, scan, reports[storage])
                while _may_continue(storage, scan):
                    if (cost := next(costs, None)) is None:
                        storage.reported()
                        break
                    if (work := work + cost) >= self._blocks.sizes.single_replicas_step:
                        yield
                        work = 0
        finally:
            for storage, scan in scans.items():
                if storage.scan is scan:
                    storage.scan = None

    def _reconcile(
        self, storage: Storage, scan: Scan, report: datanode.StorageBlockReportProto
    ) -> Iterator[int]:
        """Does the work for one storage, and yields the cost of each part."""
        redundancy, deleted = self._redundancy, storage.deleted_replicas
        missing, step = deleted.copy(), self._blocks.sizes.single_replicas_step
        for replicas in batches_of(report, self._blocks.sizes.replica_batch):
            added, is_left = self._take_matching(storage, scan, replicas, missing)
            yield from (step for _ in redundancy.note_reported(added))
            for block_id, length, stamp, state in replicas.chosen(is_left):
                block = Block(BlockId(block_id), length, GenStamp(stamp))
                if not (block_id in scan.newer_ids or self._is_known(storage, scan, block, state)):
                    self.process_replica(storage, block, state)
                    missing.discard(block_id)
                yield cost_of(block_id)
            yield len(is_left)
        for batch in storage.rows.minus(scan).batches(self._blocks.sizes.replica_batch):
            rows = np.array([row for row in storage.rows.among(batch) if row not in scan], np.int64)
            kept = redundancy.table.slots_except([storage])
            yield from (step for _ in redundancy.keep_replicas(rows, kept))
            yield len(batch)
        for block_id, deletion in missing.items():
            if deleted.get(block_id) is deletion and block_id not in scan.newer_ids:
                deleted.discard(block_id)
            yield 1
        for queue in self.queued_messages, self.grown:
            yield from (1 for _ in queue.drop_up_to(scan.last_message, storage))
        yield from (step for _ in redundancy.removals.requeue_deletions(storage))

    def _take_matching(
        self, storage: Storage, scan: Scan, replicas: Replicas, missing: Keys
    ) -> tuple[Numbers, Mask]:
        """Records the replicas that equal their blocks, and that no queued work concerns. Returns
        the rows of those that are new, and which replicas are left for `process_replica`."""
        table, ids, deletions = self._redundancy.table, replicas.ids, storage.node.invalidate
        if len(ids) < self._blocks.sizes.block_columns_from:
            return ids[:0], np.ones(len(ids), np.bool_)
        rows, is_known, is_new = compare(table, storage, replicas)
        is_free = ~among(ids, self.queued_messages.block_ids, scan.newer_ids)
        is_known &= is_free
        if is_new.any():
            is_new &= is_free & (replicas.stamps <= self.gen_stamp_seen)
            awaited = self._redundancy.pending.block_ids
            is_new &= ~among(ids, self.grown.block_ids, awaited, missing, storage.deleted_replicas)
            for gap in self._gaps:
                is_new &= (replicas.stamps <= gap.after) | (replicas.stamps >= gap.end)
            if not deletions.is_settled:
                is_new &= [deletions.get(block_id) is None for block_id in ids.tolist()]
                deletions.stop_awaiting_all(ids[is_new].tolist())
            table.add_replicas(rows[is_new], storage)
        is_taken = is_known | is_new
        scan.add_all(packed(rows[is_taken]))
        return rows[is_new], ~is_taken

    @restated_in("namenode.blocks.columns.reported.compare", "reports::judge")
    def _is_known(self, storage: Storage, scan: Scan, block: Block, state: int) -> bool:
        """Returns whether the map has exactly this replica, and records it in `scan` if so."""
        blocks = self._blocks
        row = blocks.replica_row(block.block_id)
        if (
            state != ReplicaState.FINALIZED
            or row not in storage.rows
            or not blocks.is_complete(row)
            or blocks.block(row) != block
            or blocks.is_corrupt(row, storage)
            or block.block_id in self.queued_messages.block_ids
        ):
            return False
        scan.add(row)
        return True


def _doomed_stamp(storage: Storage, block_id: BlockId) -> int:
    """Returns the generation stamp of the deletion that waits for the storage's DataNode, or 0.
    The stamp of a replica only rises, so the highest one that is known for it is the true one."""
    deletion = storage.node.invalidate.get(block_id)
    return deletion[1] if deletion else 0


def _may_continue(storage: Storage, scan: Scan) -> bool:
    """Returns whether the next step of the storage's full report may be processed.

    The result is False if the storage has failed since the report began. The caller then skips the
    rest of that report without an error, because an error would make Hadoop's DataNode stop.
    Raises UnregisteredNode if the DataNode has died, registered again or begun another report.
    """
    if storage.scan is not scan or not storage.node.alive:
        raise UnregisteredNode(
            f"The full report of {storage} is outdated: its DataNode has registered again, died or"
            " begun another report"
        )
    return not scan.has_failed

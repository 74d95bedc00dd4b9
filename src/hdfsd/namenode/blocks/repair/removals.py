"""Core. Decides which surplus and corrupt replicas DataNodes must delete, and when that is safe.

Nothing is deleted while a storage with the block is stale after a failover, nor before enough other
DataNodes with the block have sent a heartbeat since the decision (P5). Behaviour: Hadoop's
BlockManager and InvalidateBlocks.

A NameNode orders a deletion again, at most twice, if the DataNode has not confirmed it within 20
heartbeat intervals. The unfinished replicas of a file that was deleted while it was open go after
about a minute, which ends its writer.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from typing import Protocol

import numpy as np

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.containers.garbage import Garbage
from hdfsd.base.containers.paged_dict import PagedDict
from hdfsd.base.errors import ensure
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.base.twins import restated_in
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap
from hdfsd.namenode.blocks.columns.table import BlockTable, Mask, Numbers, among, runs
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.namenode.blocks.placement.excess import can_spare, choose_excess_replica, is_confirmed
from hdfsd.namenode.blocks.queues.packed_deletions import (
    NO_RECORDS,
    RECORD,
    Deletion,
    Records,
    join,
    pack,
    unpack,
)
from hdfsd.namenode.blocks.repair.excess_replicas import ExcessReplicas
from hdfsd.namenode.blocks.repair.surplus import Surplus
from hdfsd.namenode.blocks.striped.repairs import GroupRepairs
from hdfsd.protocol.wire.replica_state import ReplicaState

REMEMBERED_MOVES_MAX = 100_000
CONFIRMATION_HEARTBEATS = 20
"""The number of heartbeat intervals after which an unconfirmed deletion is ordered again (P22)."""
WRITER_GRACE_MS = 60_000
"""How long the writer of a deleted file may continue its block, even with short heartbeats."""
COMMANDS_MAX = 3
"""The most commands for one deletion, because a DataNode without the replica never confirms it."""


class DeletionDecision(Enum):
    """What happens to a queued deletion when the DataNode's next commands are put together."""

    DELETE = "delete"
    WAIT = "wait"
    """The deletion waits until the DataNodes with the other replicas have sent heartbeats."""
    KEEP = "keep"
    """The replica is kept, because the other DataNodes have been silent for too long. One of their
    replicas may have to go instead."""


@dataclass(slots=True)
class ReplicaCounts:
    """The numbers of replicas of one block, by kind (NumberReplicas)."""

    live: int = 0
    """Replicas that are neither corrupt nor chosen for deletion."""
    confirmed: int = 0
    """Live replicas on DataNodes that are not silent."""
    leaving: int = 0
    """Good replicas on DataNodes that are leaving the cluster, or have left."""
    maintained: int = 0
    """The leaving replicas on DataNodes that are, or will be, in maintenance. These nodes will
    return."""
    corrupt: int = 0
    excess: int = 0
    stale: int = 0
    """Live and corrupt replicas on storages with stale contents."""


class RemovalLedger(Protocol):
    """The part of blocks.repair.redundancy that counts replicas and queues copies."""

    populating: bool
    groups: GroupRepairs
    table: BlockTable
    surplus: Surplus

    def counts(self, row: int) -> ReplicaCounts: ...

    def requeue(self, row: int) -> ReplicaCounts: ...

    def shortfall(self, row: int, nodes: Collection[DataNode]) -> tuple[int, int]: ...


class Removals:
    def __init__(
        self,
        settings: BlockSettings,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        excess: ExcessReplicas,
        ledger: RemovalLedger,
    ) -> None:
        self._settings = settings
        self._blocks = blocks
        self._datanodes = datanodes
        self._excess = excess
        self._ledger = ledger
        self.postponed: PagedDict[None] = PagedDict()
        """The blocks whose surplus or corrupt replicas can't be deleted safely yet."""
        self._moves: OrderedDict[BlockId, tuple[DataNode, DataNode]] = OrderedDict()
        """The source and the target of each move whose source still has its replica. A standby
        keeps them too, so that a failover does not make it delete the new replica instead."""
        self.garbage = Garbage()
        """Cancelled deletions and dropped queues, which are freed in steps."""

    def forget(self, block_id: BlockId) -> None:
        self._excess.forget(block_id)
        self.postponed.discard(block_id)
        self._moves.pop(block_id, None)

    def clear(self) -> None:
        self.garbage.add([*self._excess.clear(), self.postponed.detach()])
        for node in self._datanodes.nodes():
            node.dropped_deletions |= not node.invalidate.is_settled
            self.cancel_work(node)

    # --- queued deletions ----------------------------------------------------------------------

    @property
    def deletion_count(self) -> int:
        """The number of deletions that have not been sent to the DataNodes yet."""
        return sum(len(node.invalidate) for node in self._datanodes.nodes())

    @restated_in("namenode.blocks.repair.removals.Removals.delete_all")
    def invalidate(self, node: DataNode, block: Block) -> None:
        """Queues the deletion of a replica; it waits until enough other nodes are known to run."""
        if self._ledger.populating and node.alive and not self.is_invalidated(node, block):
            now_ms = self._datanodes.now_ms
            node.invalidate.add(block.block_id, (block.num_bytes, block.gen_stamp, now_ms))

    def is_invalidated(self, node: DataNode, block: Block) -> bool:
        waiting = node.invalidate.get(block.block_id)
        return waiting is not None and waiting[1] == block.gen_stamp

    def is_written_off(self, row: int, node: DataNode, block: Block) -> bool:
        """Returns whether the replica awaits its deletion as a bad one. The result is False for a
        surplus replica: it may be kept after all, so reports of its volume and length matter."""
        return self.is_invalidated(node, block) and not self._good_replica(
            row, node, block.gen_stamp
        )

    @restated_in("namenode.blocks.repair.removals.Removals.delete_all")
    def delete(self, storage: Storage, block: Block) -> None:
        """Queues the deletion of a replica that is outdated, or whose block was deleted. A NameNode
        that gives no commands remembers it until the DataNode reports the deletion, or until it
        gives commands itself (P22)."""
        if self._ledger.populating:
            self.invalidate(storage.node, block)
        else:
            now_ms = self._datanodes.now_ms
            storage.deleted_replicas[block.block_id] = (block.num_bytes, block.gen_stamp, now_ms)

    def delete_all(self, rows: Numbers, holders: Numbers) -> None:
        """Works like `delete` for the rows' replicas in a matrix of slots."""
        table, populating = self._ledger.table, self._ledger.populating
        columns, records = table.columns, np.zeros(len(rows), RECORD)
        records["id"], records["since_ms"] = table.ids(rows), self._datanodes.now_ms
        records["length"] = table.lengths(rows)
        records["stamp"] = table.stamps(rows)
        places = table.node_numbers(holders) if populating else holders
        levels, at = places.nonzero()
        places, at = np.divmod(np.sort(places[levels, at] * len(rows) + at), len(rows))
        # Random ids would make the bitmaps of the packed queues slow.
        if populating and not among(records["id"], columns.random_ids).any():
            records = records.take(at)
            for place, run in runs(places):
                if (node := table.nodes[place - 1]).alive:
                    node.invalidate.add_all(records[run])
            return
        # The replicas of a block share the objects of its id and its deletion.
        entries = np.fromiter(unpack(records), object)[at].tolist()
        for place, run in runs(places):
            if not populating:
                self._blocks.storages[place - 1].deleted_replicas.update(entries[run])
            elif (node := table.nodes[place - 1]).alive:
                for entry in entries[run]:
                    node.invalidate.add(*entry)

    def delete_unfinished(self, storage: Storage, block: Block) -> None:
        """Works like `delete`, but first gives the replica's writer time to finish. The writer then
        learns from the NameNode that its file is gone, instead of blaming the DataNodes."""
        if not self._ledger.populating:
            self.delete(storage, block)
        elif storage.node.alive:
            now_ms = self._datanodes.now_ms
            deletion = block.num_bytes, block.gen_stamp, now_ms
            storage.node.invalidate.await_report(block.block_id, deletion, now_ms, 0)

    def delete_orphan(self, storage: Storage, block: Block, state: int) -> None:
        """Deletes a reported replica that belongs to no file. If it is being written, its writer
        gets time to finish, which repeated reports do not extend."""
        if state != ReplicaState.RBW:
            self.delete(storage, block)
        elif not storage.node.invalidate.awaits(block.block_id, block.gen_stamp):
            self.delete_unfinished(storage, block)

    def requeue_deletions(self, storage: Storage) -> Iterator[None]:
        """Call this at the end of a storage's full report. Deletions of replicas that it still has
        are queued again, because the command may have been lost."""
        for number, block_id in enumerate(self._excess.blocks_on(storage), 1):
            self.requeue_deletion(storage, block_id)
            if number % self._blocks.sizes.evaluated_blocks_step == 0:
                yield

    def requeue_deletion(self, storage: Storage, block_id: BlockId) -> None:
        """Queues the deletion of the storage's replica again, if it was chosen as surplus."""
        if storage.index in self._excess.storages(block_id):
            row = self._blocks.replica_row(block_id)
            if self._blocks.holds(row, storage):
                self.invalidate(storage.node, self._blocks.block(row))

    def cancel_work(self, node: DataNode) -> None:
        """Cancels the node's deletions and all its other queued commands."""
        self.garbage.add(node.cancel_work())

    def free_cancelled_deletions(self) -> Iterator[None]:
        return self.garbage.free(self._blocks.sizes.freed_entries_step)

    # --- surplus replicas ----------------------------------------------------------------------

    @property
    def moved_blocks(self) -> Collection[BlockId]:
        return self._moves

    def remember_move(self, block_id: BlockId, source: DataNode, target: DataNode) -> None:
        """Records that a balancer has moved a replica, so that the source's is the surplus one."""
        self._moves[block_id] = source, target
        if len(self._moves) > REMEMBERED_MOVES_MAX:
            self._moves.popitem(last=False)

    def removed(self, block_id: BlockId, storage: Storage) -> None:
        """Call this when a replica was removed from the map."""
        # The replica may be reported on another volume. The queued deletion would then remove it
        # without the stricter checks that protect a good replica.
        self.cancel_surplus(block_id, storage)
        if storage.node in self._moves.get(block_id, ()):
            del self._moves[block_id]

    def cancel_surplus(self, block_id: BlockId, storage: Storage) -> None:
        """Forgets that the replica is surplus, and cancels its deletion. A command that was sent
        already is not repeated, because it could hit a new copy on the same DataNode."""
        if storage.index in self._excess.storages(block_id):
            storage.node.invalidate.discard(block_id)
        self._excess.discard(block_id, storage)

    @restated_in("namenode.blocks.repair.surplus.Surplus.choose")
    def choose_excess(self, row: int, replication: int) -> None:
        """Queues the deletion of the good replicas beyond `replication`."""
        block_id = self._blocks.block_id(row)
        delete_hint, added = self._moves.get(block_id, (None, None))
        chosen = self._excess.storages(block_id)
        holders = self._blocks.holders(row)
        good = [
            storage
            for storage in holders
            if storage.index not in chosen
            and storage.node.in_service
            and not self._blocks.is_corrupt(row, storage)
        ]
        if any(storage.contents_stale for storage in holders):
            # P5: the previous active NameNode may already have ordered a replica's deletion.
            self._postpone(block_id, holders)
            return
        block = self._blocks.block(row)
        while len(good) > replication:
            racks_min = min(_rack_count(good), replication)
            if self._blocks.is_unit(row):
                excess_replica = self._ledger.groups.choose_surplus(row, good, delete_hint)
            else:
                excess_replica = choose_excess_replica(
                    good,
                    self._datanodes,
                    delete_hint,
                    added=added,
                    replication=replication,
                    rules=self._settings.placement,
                    policy=self._blocks.policy(row),
                )
            good.remove(excess_replica)
            if excess_replica.node is not delete_hint:
                ensure("B3", _rack_count(good) >= racks_min, f"{block} would lose a rack")
            self._excess.add(block_id, excess_replica, self._datanodes.now_ms)
            self.invalidate(excess_replica.node, block)
        self._ledger.requeue(row)

    def choose_all_excess(self, rows: Numbers) -> None:
        """Works like `choose_excess` for the rows that repair.surplus can decide, but leaves it to
        the caller to queue them again."""
        table, storages = self._ledger.table, self._blocks.storages
        rows = np.unique(rows[~among(table.ids(rows), self._moves, self._excess.by_block)])
        for some, slots in self._ledger.surplus.choose(rows):
            for block_id, slot in zip(table.ids(some).tolist(), slots.tolist()):
                self._excess.add(block_id, storages[slot - 1], self._datanodes.now_ms)
            self.delete_all(some, slots[None, :])

    # --- corrupt replicas ----------------------------------------------------------------------

    def handle_all_corrupt(self, row: int) -> None:
        for storage in self._blocks.holders(row):
            mark = self._blocks.corrupt_mark(row, storage)
            if mark is not None:
                replica = replace(self._blocks.block(row), gen_stamp=GenStamp(mark.gen_stamp))
                self.handle_corrupt(row, storage, replica)

    def handle_corrupt(self, row: int, storage: Storage, replica: Block) -> None:
        """Deletes a corrupt replica if there are enough good ones, or postpones the deletion while
        some of those are on silent nodes."""
        counts = self._ledger.counts(row)
        # Replicas on leaving DataNodes count, or their copies might find no place (HDFS-16064).
        confirmed = len(self._other_confirmed_nodes(row, storage.node, leaving=True))
        if self._is_dispensable(row, replica, confirmed, counts.corrupt):
            self._delete_corrupt(row, storage, replica, counts)
        elif self._is_dispensable(row, replica, counts.live + counts.leaving, counts.corrupt):
            self._postpone(replica.block_id, self._blocks.holders(row))

    def make_room(self, row: int) -> None:
        """Deletes one corrupt replica when no other DataNode can take a copy. Hadoop keeps it, and
        a cluster with no more DataNodes than replicas never repairs the block."""
        for storage in self._blocks.holders(row):
            mark, node = self._blocks.corrupt_mark(row, storage), storage.node
            if mark is None or not node.in_service or self._datanodes.is_silent(node):
                continue
            if self._other_confirmed_nodes(row, node, leaving=True):
                self.discard_corrupt(row, storage)
            return

    def discard_corrupt(self, row: int, storage: Storage) -> None:
        """Deletes a corrupt replica that is in the way of a new one."""
        gen_stamp = GenStamp(self._blocks.corrupt[row][storage.index].gen_stamp)
        replica = replace(self._blocks.block(row), gen_stamp=gen_stamp)
        self._delete_corrupt(row, storage, replica, self._ledger.counts(row))

    def _is_dispensable(self, row: int, corrupt: Block, good: int, bad: int) -> bool:
        """Returns whether a corrupt replica may be deleted, given the numbers of `good` and `bad`
        replicas. An outdated replica is deleted even while good replicas are lacking, because its
        DataNode may be the only possible target of a copy (BlockManager.markBlockAsCorrupt)."""
        replication = self._blocks.replication(row)
        if good >= replication:
            return True
        if self._blocks.is_unit(row):
            return self._blocks.is_complete(row) and not self._blocks.length(row)
        during_write = self._blocks.gen_stamp(row) > corrupt.gen_stamp
        enough = good >= self._settings.replication_min
        return enough and (during_write or good + bad > replication)

    def _delete_corrupt(
        self, row: int, storage: Storage, block: Block, counts: ReplicaCounts
    ) -> None:
        if counts.stale:
            self._postpone(block.block_id, self._blocks.holders(row))
            return
        self._blocks.remove_replica(row, storage)
        self.invalidate(storage.node, block)
        self._ledger.requeue(row)

    # --- postponed blocks ----------------------------------------------------------------------

    @property
    def postponed_count(self) -> int:
        return len(self.postponed)

    def postponed_blocks(self) -> list[BlockId]:
        return [BlockId(block_id) for block_id in self.postponed]

    def _postpone(self, block_id: BlockId, holders: Sequence[Storage]) -> None:
        """Postpones a block until all holders have sent full reports, and enough of them have sent
        heartbeats or are dead. Nodes that reported before the failover would not report again for
        hours (Hadoop waits that long), so they are asked to."""
        self.postponed[block_id] = None
        for storage in holders:
            storage.want_report_if_stale()

    # --- deletions for a heartbeat -------------------------------------------------------------

    def take_deletions(self, node: DataNode) -> Records:
        """Takes at most `invalidate_limit` replicas that the node must delete now."""
        queue = node.invalidate
        if queue.is_settled:
            return NO_RECORDS
        repeated = pack(self._repeat_unconfirmed(node))
        if not queue:
            return repeated
        taken = queue.take_records(self._settings.invalidate_limit - len(repeated))
        is_safe, may_wait = self._check_all(node, taken)
        unclear = np.flatnonzero(~is_safe & ~may_wait)
        for at, (block_id, deletion) in zip(unclear.tolist(), unpack(taken.take(unclear))):
            block = Block(block_id, *deletion[:2])
            decision = self._decide_deletion(node, block, deletion[2])
            is_safe[at] = decision is DeletionDecision.DELETE
            may_wait[at] = decision is DeletionDecision.WAIT
            if decision is DeletionDecision.KEEP:
                self._keep(node, block)
        for entry in unpack(taken.compress(may_wait & ~is_safe)):
            queue.postpone(*entry)
        if len(sent := taken.compress(is_safe)):
            queue.await_reports(sent, self._datanodes.now_ms)
        return join(repeated, sent)

    def _check_all(self, node: DataNode, deletions: Records) -> tuple[Mask, Mask]:
        """Returns which deletions are safe, and which of the others must wait. The rest is for
        `_decide_deletion`."""
        is_safe, may_wait = np.zeros((2, len(deletions)), np.bool_)
        if len(deletions) >= self._settings.sizes.block_columns_from:
            order = deletions["id"].argsort()  # Neighbouring ids share the processor's cache.
            rows = np.empty_like(order)
            rows[order] = self._ledger.table.replica_rows(deletions["id"][order])
            is_safe = rows == NO_ROW
            if len(at := np.flatnonzero(~is_safe)) >= self._settings.sizes.block_columns_from:
                known = deletions.take(at)
                is_safe[at], may_wait[at] = self._ledger.surplus.check(node, rows[at], known)
        return is_safe, may_wait

    def _repeat_unconfirmed(self, node: DataNode) -> list[tuple[int, Deletion]]:
        """Returns the deletions whose commands may have been lost, if they are still safe, and
        those of `delete_unfinished` whose writers have had their time."""
        settings, now_ms = self._settings, self._datanodes.now_ms
        repeated: list[tuple[int, Deletion]] = []
        before_ms = now_ms - CONFIRMATION_HEARTBEATS * settings.heartbeat_interval_ms
        overdue = node.invalidate.take_overdue(before_ms, settings.invalidate_limit)
        for block_id, deletion, sent in overdue:
            block = Block(block_id, *deletion[:2])
            row = self._blocks.replica_row(block_id)
            good = None if row == NO_ROW else self._good_replica(row, node, block.gen_stamp)
            # A good replica is skipped if it is no longer surplus, or if LateDeletions repeats its
            # deletion after the time-out that the site has configured.
            if good and (
                self._excess.on_added or good.index not in self._excess.storages(block_id)
            ):
                continue
            is_due = sent or now_ms - deletion[2] >= WRITER_GRACE_MS
            decision = self._decide_deletion(node, block, before_ms) if is_due else None
            if decision is DeletionDecision.DELETE:
                repeated.append((block_id, deletion))
                sent += 1
            elif decision is DeletionDecision.KEEP:
                # The replica is needed again, but only a full report proves that it still exists.
                node.report_wanted = True
            if sent < COMMANDS_MAX:
                node.invalidate.await_report(block_id, deletion, now_ms, sent)
        return repeated

    @restated_in("namenode.blocks.repair.surplus.Surplus.check")
    def _decide_deletion(self, node: DataNode, block: Block, since_ms: int) -> DeletionDecision:
        """Checks whether enough other replicas are on running DataNodes (P5). A heartbeat from
        before the decision does not prove that: the DataNode may have frozen right after it."""
        row = self._blocks.replica_row(block.block_id)
        if row == NO_ROW:
            return DeletionDecision.DELETE
        excess_replica = self._good_replica(row, node, block.gen_stamp)
        confirmed = self._other_confirmed_nodes(row, node, leaving=excess_replica is None)
        heard = [other for other in confirmed if other.last_update_ms > since_ms]
        if excess_replica is None:
            is_safe = heard or (
                self._blocks.is_unit(row) and self._ledger.groups.can_rebuild(row, since_ms)
            )
            return DeletionDecision.DELETE if is_safe else DeletionDecision.WAIT
        if self._can_replace(row, heard, node):
            return DeletionDecision.DELETE
        if self._can_replace(row, confirmed, node):
            return DeletionDecision.WAIT
        return DeletionDecision.KEEP

    def _keep(self, node: DataNode, block: Block) -> None:
        """Lets a replica that was chosen as surplus count again."""
        row = self._blocks.replica_row(block.block_id)
        if storage := self._good_replica(row, node, block.gen_stamp):
            self.cancel_surplus(block.block_id, storage)
            self._postpone(block.block_id, [storage])
            self._ledger.requeue(row)

    @restated_in("namenode.blocks.repair.surplus.Surplus._can_spare")
    def _can_replace(self, row: int, others: list[DataNode], node: DataNode) -> bool:
        """Returns whether the other nodes are enough, and in enough racks, without this one (B3).
        Racks may have changed since its replica was chosen."""
        after = self._ledger.shortfall(row, others)[0]
        now = self._ledger.shortfall(row, [*others, node])[0]
        return can_spare(self._blocks.replication(row), len(others), after, now)

    @restated_in("namenode.blocks.repair.surplus.Surplus.check")
    def _good_replica(self, row: int, node: DataNode, gen_stamp: GenStamp) -> Storage | None:
        if self._blocks.gen_stamp(row) != gen_stamp:
            return None
        for storage in self._blocks.holders(row):
            if storage.node is node and not self._blocks.is_corrupt(row, storage):
                return storage
        return None

    @restated_in("namenode.blocks.repair.surplus.Surplus.check")
    def _other_confirmed_nodes(self, row: int, node: DataNode, *, leaving: bool) -> list[DataNode]:
        """Returns the other DataNodes that have a good replica which is not to be deleted, except
        silent nodes. With `leaving`, DataNodes that are leaving the cluster are included."""
        excess = self._excess.storages(self._blocks.block_id(row))
        return [
            storage.node
            for storage in self._blocks.holders(row)
            if storage.node is not node
            and storage.index not in excess
            and not self._blocks.is_corrupt(row, storage)
            and is_confirmed(storage, self._datanodes, leaving=leaving)
        ]


def _rack_count(storages: Sequence[Storage]) -> int:
    return len({storage.node.location for storage in storages})

"""Core. Decides what DataNodes must copy and delete when a block has too few, too many, misplaced
or corrupt replicas.

It works only while `populating` (an active NameNode after startup safe mode). Nothing is deleted
while a storage with the block is stale after a failover, nor before enough other DataNodes with the
block have sent a heartbeat since the decision (P5). Behaviour: Hadoop's BlockManager,
LowRedundancyBlocks, PendingReconstructionBlocks, ExcessRedundancyMap, InvalidateBlocks.

The unit of a block group counts as a block with a replication of 1, so only a second copy of the
same unit is ever surplus (B4). blocks.striped decides whatever depends on the whole group, and
blocks.copy_orders chooses the sources and targets of copies, at the pace of blocks.pacing.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from itertools import chain, islice
from typing import NamedTuple

from hdfsd.base.containers.paged_dict import PagedDict
from hdfsd.base.errors import ensure
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.blocks.blockmap import NO_ROW, BlockMap, BlockState, CorruptMark, CorruptReason
from hdfsd.blocks.copy_orders import (
    BADLY_DISTRIBUTED,
    HIGHEST,
    LOW,
    MISSING,
    MISSING_SINGLE,
    QUEUES,
    VERY_LOW,
    CopyOrders,
)
from hdfsd.blocks.datanodes import MAINTENANCE as MAINTENANCE
from hdfsd.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.blocks.deletions import Deletion
from hdfsd.blocks.events import BLOCK_MISSING, REPLICA_CORRUPT, REPLICA_OUTDATED
from hdfsd.blocks.pacing.grants import RepairGrants
from hdfsd.blocks.placement.choice import Placement
from hdfsd.blocks.placement.excess import choose_excess_replica
from hdfsd.blocks.placement.verdict import shortfall
from hdfsd.blocks.striped.census import Census, Urgency
from hdfsd.blocks.striped.repairs import GroupRepairs
from hdfsd.config.settings.blocks import BlockSettings
from hdfsd.ports.randomness import Dice
from hdfsd.wire.repair_room import RepairRoom

_LOST = (MISSING, MISSING_SINGLE)
STEP_BLOCKS = 1_000
RESCAN_STEPS = 100
"""The steps per round of the search for misplaced blocks, which must not delay urgent copies."""
REMEMBERED_MOVES_MAX = 100_000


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


class _PendingCopies(NamedTuple):
    targets: list[Storage]
    since_ms: int
    written: bool = False
    """Whether the replicas were written in the client's pipeline; only their reports are
    missing."""
    source: DataNode | None = None
    """The DataNode that makes the copies ordered last."""
    is_paced: bool = False
    """Whether the copies use up the capacity of their targets (blocks.pacing.grants)."""


class Redundancy:
    """All queues about replicas. Callers pass rows; the queues store block ids."""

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
        self._needed: list[dict[BlockId, int]] = [{} for _ in range(QUEUES)]
        """The row of each waiting block, by queue."""
        self._copies = CopyOrders(
            settings, blocks, datanodes, placement, dice, ledger=self, queues=self._needed
        )
        self._queue_of: PagedDict[int] = PagedDict()
        self._pending: dict[BlockId, _PendingCopies] = {}
        self._excess: PagedDict[set[int]] = PagedDict()
        self.excess_count = 0
        """The number of surplus replicas that are not deleted yet."""
        self.on_excess: Callable[[tuple[int, BlockId, Storage]], None] | None = None
        """A function that gets the time, the block and the storage of each new surplus replica."""
        self._postponed: PagedDict[None] = PagedDict()
        self._moves: OrderedDict[BlockId, tuple[DataNode, DataNode]] = OrderedDict()
        """The source and the target of each move whose source still has its replica. A standby
        keeps them too, so that a failover does not make it delete the new replica instead."""
        self._cancelled_deletions: list[PagedDict[Deletion]] = []
        """Cancelled deletions, which are freed in steps."""
        self._rescan: Iterator[None] = iter(())
        self.arrived_count = 0
        """The number of blocks so far whose ordered copies have all arrived."""
        self.timed_out_count = 0
        """The number of blocks so far whose ordered copies did not arrive in time."""

    # --- figures -------------------------------------------------------------------------------

    @property
    def low_redundancy_count(self) -> int:
        """The number of blocks and groups that lack replicas, missing and misplaced ones
        included."""
        return len(self._queue_of) + self.groups.queued_count

    @property
    def misplaced_count(self) -> int:
        """The number of blocks that have enough replicas, but in too few racks or upgrade domains,
        and wait for a copy."""
        return len(self._needed[BADLY_DISTRIBUTED]) + len(self.groups.queues[Urgency.MISPLACED])

    @property
    def missing_count(self) -> int:
        lost_groups = len(self.groups.queues[Urgency.LOST])
        return len(self._needed[MISSING]) + self.missing_single_count + lost_groups

    @property
    def missing_single_count(self) -> int:
        """The number of missing blocks of files with replication 1."""
        return len(self._needed[MISSING_SINGLE])

    @property
    def highest_priority_count(self) -> int:
        """The number of blocks with a single good replica, or with good replicas only on DataNodes
        that are leaving."""
        return len(self._needed[HIGHEST])

    @property
    def scheduled_count(self) -> int:
        """The number of blocks for which the last round ordered copies."""
        return self._copies.scheduled_count

    @property
    def pending_count(self) -> int:
        return len(self._pending)

    @property
    def pending_copies(self) -> bool:
        """Whether copies that this NameNode has ordered are still on their way."""
        return any(not pending.written for pending in self._pending.values())

    def excess_storages(self, block_id: BlockId) -> Collection[int]:
        """Returns the indexes of the storages whose replica of this block is surplus."""
        return self._excess.get(block_id) or ()

    def awaited(self, block_id: BlockId) -> Sequence[Storage]:
        """Returns the storages that are about to report a replica of this block."""
        pending = self._pending.get(block_id)
        return pending.targets if pending else ()

    def census(self, row: int) -> Census:
        """Counts the units of the group in this row."""
        return self.groups.census(row)

    @property
    def postponed_count(self) -> int:
        return len(self._postponed)

    @property
    def deletion_count(self) -> int:
        """The number of deletions that have not been sent to the DataNodes yet."""
        return sum(len(node.invalidate) for node in self._datanodes.nodes())

    def waiting(self) -> list[BlockId]:
        """Returns the blocks that wait for copies, those with the fewest replicas first."""
        levels = zip(self._needed[:MISSING], self.groups.queues)
        return [block_id for queues in levels for block_id in chain(*queues)]

    def postponed(self) -> list[BlockId]:
        """Returns the blocks with too many replicas, whose DataNodes have to report first."""
        return [BlockId(block_id) for block_id in self._postponed]

    def copies_on_the_way(self) -> list[tuple[BlockId, int, int]]:
        """Returns each block that is being copied, with the start time and the number of copies."""
        found = self._pending.items()
        return [(block_id, one.since_ms, len(one.targets)) for block_id, one in found]

    def missing(self, start: int = 0, stop: int | None = None) -> list[BlockId]:
        """Returns the blocks without a good replica and the lost groups, or a part of them."""
        queues = chain(*self._needed[MISSING:], self.groups.queues[Urgency.LOST])
        return list(islice(queues, start, stop))

    def counts(self, row: int) -> ReplicaCounts:
        counts = ReplicaCounts()
        excess = self._excess.get(self._blocks.block_id(row)) or ()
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

    def wanted(self, row: int, counts: ReplicaCounts) -> int:
        """Returns how many live replicas the block should have. Replicas on DataNodes in
        maintenance need no copies, except for a minimum
        (BlockManager.getExpectedLiveRedundancyNum)."""
        replication = self._blocks.replication(row)
        if not counts.maintained:
            return replication
        at_least = min(self._settings.maintenance_min, replication)
        return max(replication - counts.maintained, at_least)

    # --- changes -------------------------------------------------------------------------------

    def clear(self) -> None:
        """Drops all work, when this NameNode becomes active or standby."""
        self.populating = False
        for queue in self._needed:
            queue.clear()
        for groups in self.groups.queues:
            groups.clear()
        for waiting in (*self._copies.waiting, *self.groups.waiting):
            waiting.clear()
        self._queue_of.clear()
        self._pending.clear()
        self.grants.incoming.clear()
        self.grants.has_backlog = False
        self._excess.clear()
        self.excess_count = 0
        self._postponed.clear()
        self._rescan = iter(())
        for node in self._datanodes.nodes():
            self.cancel_work(node)

    def cancel_work(self, node: DataNode) -> None:
        """Cancels all work of the node."""
        self._cancelled_deletions.extend(node.cancel_work())

    def forget(self, block_id: BlockId) -> None:
        """Call this when the block is removed from the map, or is written again."""
        self.dequeue(block_id)
        if block_id < 0:
            self.groups.forget(block_id)
        self._set_pending(block_id, None)
        self.excess_count -= len(self._excess.get(block_id) or ())
        self._excess.discard(block_id)
        self._postponed.discard(block_id)
        self._moves.pop(block_id, None)

    def evaluate(
        self, row: int, delete_hint: DataNode | None = None, added: DataNode | None = None
    ) -> None:
        """Call this when the replicas or the replication of a complete block have changed. After a
        move, `delete_hint` is its source and `added` its target."""
        if delete_hint is not None and added is not None and delete_hint is not added:
            self._moves[self._blocks.block_id(row)] = delete_hint, added
            if len(self._moves) > REMEMBERED_MOVES_MAX:
                self._moves.popitem(last=False)
        if not self.populating or not self._blocks.is_complete(row):
            return
        counts = self._requeue(row)
        replication = self._blocks.replication(row)
        if counts.live > replication:
            self._choose_excess(row, replication)
        if counts.corrupt:
            self._handle_all_corrupt(row)
        if row in self._blocks.layouts:
            for unit in self._blocks.unit_rows(row):
                if unit in self._blocks.corrupt or self._blocks.live_count(unit) > 1:
                    self.evaluate(unit)

    def expect(self, row: int, targets: Sequence[Storage], now_ms: int) -> None:
        """Call this when a block is committed. `targets` will report it soon, so it need not be
        copied yet (BlockManager.addExpectedReplicasToPending)."""
        holders = [storage.node for storage in self._blocks.holders(row)]
        waiting = [target for target in targets if target.node not in holders]
        if self.populating and waiting:
            pending = _PendingCopies(waiting, now_ms, written=True)
            self._set_pending(self._blocks.block_id(row), pending)

    def _set_pending(self, block_id: BlockId, pending: _PendingCopies | None) -> None:
        """Replaces the awaited replicas of a block, and counts the copies for their targets."""
        for one, change in ((self._pending.get(block_id), -1), (pending, 1)):
            if one is not None and one.is_paced:
                for target in one.targets:
                    self.grants.incoming[target.node] += change
        if pending is not None and pending.targets:
            self._pending[block_id] = pending
        else:
            self._pending.pop(block_id, None)

    def await_copy(self, row: int, source: DataNode, target: Storage, now_ms: int) -> None:
        """Call this when `source` is to send a unit to `target`."""
        self._await(self._blocks.block_id(row), source, [target], now_ms)
        target.node.block_scheduled(target.storage_type)

    def _await(
        self, block_id: BlockId, source: DataNode, targets: list[Storage], now_ms: int
    ) -> None:
        is_paced = self.grants.offers_room(source)
        self._set_pending(block_id, _PendingCopies(targets, now_ms, False, source, is_paced))

    def unreported(self, block_id: BlockId) -> list[Storage]:
        """Returns the storages that finalized a replica in the writer's pipeline but did not report
        it yet."""
        pending = self._pending.get(block_id)
        return list(pending.targets) if pending is not None and pending.written else []

    def received(self, block_id: BlockId, storage: Storage) -> None:
        """Call this when a replica has arrived, which is no longer pending then."""
        pending = self._pending.get(block_id)
        if pending is None:
            return
        left = [t for t in pending.targets if t.node is not storage.node]
        self.arrived_count += not (left or pending.written)
        self._set_pending(block_id, pending._replace(targets=left) if left else None)

    def removed(self, row: int, storage: Storage) -> None:
        """Call this when a replica was removed from the map."""
        block_id = self._blocks.block_id(row)
        self._drop_excess(block_id, storage)
        if storage.node in self._moves.get(block_id, ()):
            del self._moves[block_id]
        self.evaluate(row)

    def moved(self, row: int, before: Storage, after: Storage) -> None:
        """Call this when a replica has moved between two volumes of one DataNode."""
        indexes = self._excess.get(self._blocks.block_id(row))
        if indexes is not None and before.index in indexes:
            indexes.remove(before.index)
            indexes.add(after.index)

    def mark_corrupt(
        self, row: int, storage: Storage, reported: Block, reason: CorruptReason
    ) -> None:
        """Marks a replica as corrupt. It no longer counts, and is deleted once there are enough
        good ones (BlockManager.markBlockAsCorrupt)."""
        if not self._blocks.holds(row, storage):
            self._blocks.add_replica(row, storage)
        if not self._blocks.is_corrupt(row, storage):
            is_damaged = reason in (CorruptReason.REPORTED, CorruptReason.SIZE)
            kind, inode_id = (
                REPLICA_CORRUPT if is_damaged else REPLICA_OUTDATED,
                self._blocks.inode_id(row),
            )
            self._datanodes.events.add(kind, reported, storage, reason.value, inode_id=inode_id)
        self._blocks.mark_corrupt(row, storage, CorruptMark(reason, reported.gen_stamp))
        self._drop_excess(reported.block_id, storage)
        pending = self._pending.get(reported.block_id)
        if pending is not None and pending.source is storage.node:
            self._set_pending(reported.block_id, None)  # These copies will never arrive.
        if self.populating:
            self._handle_corrupt(row, storage, reported)
            self._requeue(row)

    def invalidate(self, node: DataNode, block: Block) -> None:
        """Queues the deletion of a replica; it waits until enough other nodes are known to run."""
        if self.populating and node.alive and not self.is_invalidated(node, block):
            now_ms = self._datanodes.now_ms
            node.invalidate.add(block.block_id, (block.num_bytes, block.gen_stamp, now_ms))

    def delete(self, storage: Storage, block: Block) -> None:
        """Queues the deletion of a replica whose block was deleted. A standby remembers it until
        the DataNode reports the deletion, or until it becomes active itself."""
        if self.populating:
            self.invalidate(storage.node, block)
        else:
            now_ms = self._datanodes.now_ms
            storage.deleted_replicas[block.block_id] = (block.num_bytes, block.gen_stamp, now_ms)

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

    def requeue_deletions(self, storage: Storage) -> Iterator[None]:
        """Call this at the end of a storage's full report. Deletions of replicas that it still has
        are queued again, because the command may have been lost."""
        for number, block_id in enumerate(list(self._excess), 1):
            row = self._blocks.replica_row(block_id)
            indexes = self._excess.get(block_id) or ()
            if storage.index in indexes and self._blocks.holds(row, storage):
                self.invalidate(storage.node, self._blocks.block(row))
            if number % STEP_BLOCKS == 0:
                yield

    def is_invalidated(self, node: DataNode, block: Block) -> bool:
        waiting = node.invalidate.get(block.block_id)
        return waiting is not None and waiting[1] == block.gen_stamp

    def node_died(self, node: DataNode) -> None:
        """Drops the other work of a dead node, whose replicas are removed one by one."""
        self.cancel_work(node)
        self._cancel_copies(node, written=True)

    def node_restarted(self, node: DataNode) -> None:
        """Orders the copies again that the node was sending or receiving. Replicas that it
        finalized in a client's pipeline are still there; it will report them."""
        self._cancel_copies(node, written=False)

    def _cancel_copies(self, node: DataNode, *, written: bool) -> None:
        for block_id, pending in list(self._pending.items()):
            if pending.written and not written:
                continue
            lost = pending.source is node
            kept = [t for t in pending.targets if t.node is not node and not lost]
            if len(kept) < len(pending.targets):
                self._set_pending(block_id, pending._replace(targets=kept))
                self.requeue_id(block_id)

    # --- too few -------------------------------------------------------------------------------

    def _requeue(self, row: int) -> ReplicaCounts:
        """Puts the block into the queue that it belongs to, if any."""
        counts = self.counts(row)
        block_id = self._blocks.block_id(row)
        if block_id < 0 and (group := self._blocks.owner(row)) in self._blocks.layouts:
            self.groups.requeue(group)
            return counts
        pending = self._pending.get(block_id)
        effective = counts.live + (len(pending.targets) if pending else 0)
        replication = self.wanted(row, counts)
        queue = None
        if effective < replication and self._blocks.is_complete(row):
            queue = priority(counts.live, replication, counts.leaving)
        elif pending is None and self.is_misplaced(row):
            queue = BADLY_DISTRIBUTED
        if (before := self._queue_of.get(block_id)) != queue:
            if queue in _LOST and before not in _LOST:
                inode_id = self._blocks.inode_id(row)
                self._datanodes.events.add(BLOCK_MISSING, block_id, inode_id=inode_id)
            self.dequeue(block_id)
            if queue is not None:
                self._queue_of[block_id] = queue
                self._needed[queue][block_id] = row
                self._copies.waiting[queue].rows.add(row)
        return counts

    def requeue_id(self, block_id: BlockId) -> None:
        row = self._blocks.replica_row(block_id)
        if row != NO_ROW and self.populating:
            self._requeue(row)

    def dequeue(self, block_id: BlockId) -> None:
        queue = self._queue_of.get(block_id)
        if queue is not None:
            del self._queue_of[block_id]
            self._copies.waiting[queue].rows.discard(self._needed[queue].pop(block_id))

    def expire_pending(self, now_ms: int) -> None:
        """Puts blocks whose copies never arrived back into the queues."""
        limit = now_ms - self._settings.pending_timeout_ms
        late = [b for b, pending in self._pending.items() if pending.since_ms <= limit]
        for block_id in late:
            self._set_pending(block_id, None)
            self.timed_out_count += 1
            self.requeue_id(block_id)

    def schedule(self, now_ms: int) -> Iterator[None]:
        """Orders one round of new copies, in steps."""
        return self._copies.schedule(now_ms)

    def lacking(self, row: int) -> int:
        """Returns how many replicas the block needs beside those that are on their way."""
        counts = self.counts(row)
        return (
            self.wanted(row, counts) - counts.live - len(self.awaited(self._blocks.block_id(row)))
        )

    def await_copies(
        self, row: int, source: DataNode, targets: Sequence[Storage], now_ms: int
    ) -> None:
        """Call this when `source` is to send further copies of a block."""
        block_id = self._blocks.block_id(row)
        self._await(block_id, source, [*self.awaited(block_id), *targets], now_ms)
        for target in targets:
            target.node.block_scheduled(target.storage_type)
        self._requeue(row)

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
        self._delete_corrupt(row, storage, replica, self.counts(row))

    # --- misplaced -----------------------------------------------------------------------------

    def staying(self, row: int) -> list[Storage]:
        """Returns the storages with a good replica that is neither surplus nor decommissioned."""
        excess = self._excess.get(self._blocks.block_id(row)) or ()
        return [
            storage
            for storage in self._blocks.holders(row)
            if (storage.node.in_service or storage.node.admin_state in MAINTENANCE)
            and storage.index not in excess
            and not self._blocks.is_corrupt(row, storage)
        ]

    def _shortfall(self, row: int, nodes: Collection[DataNode]) -> tuple[int, int]:
        racks = self._datanodes.index.rack_count
        return shortfall(self._settings.placement, nodes, self._blocks.replication(row), racks)

    def is_misplaced(self, row: int) -> bool:
        """Returns whether a complete block or group is in too few racks or upgrade domains."""
        if row in self._blocks.layouts:
            return (
                self._blocks.is_complete(row) and self.groups.spread(self.census(row)).is_misplaced
            )
        if self._datanodes.index.rack_count < 2 and not self._settings.placement.upgrade_domains:
            return False
        nodes = [storage.node for storage in self.staying(row)]
        return any(self._shortfall(row, nodes)) and self._blocks.is_complete(row)

    def is_misplaced_without(self, row: int, leaving: DataNode) -> bool:
        """Returns whether the block would be further from the placement policy without the node."""
        nodes = [storage.node for storage in self.staying(row)]
        return self._shortfall(row, nodes) != self._shortfall(row, [*nodes, leaving])

    def rescan_after_topology_change(self) -> Iterator[None]:
        """Continues the check of all blocks, which starts again when they may have become misplaced
        without a change of their replicas."""
        if self.populating and self._take_topology_change():
            self._rescan = self.scan_all()
        return islice(self._rescan, RESCAN_STEPS)

    def _take_topology_change(self) -> bool:
        """Returns whether a node with replicas has moved, or a rack that the policy can use has
        appeared, since the last call."""
        datanodes, index = self._datanodes, self._datanodes.index
        spreads = self._settings.placement.spreads_racks or bool(self._blocks.layouts)
        is_useful = index.fewest_racks < 2 or spreads
        has_grown = is_useful and index.rack_count > max(index.fewest_racks, 1)
        changed = has_grown or datanodes.relocated
        datanodes.relocated, index.fewest_racks = False, index.rack_count
        return changed

    # --- too many, and bad ---------------------------------------------------------------------

    def _choose_excess(self, row: int, replication: int) -> None:
        block_id = self._blocks.block_id(row)
        delete_hint, added = self._moves.get(block_id, (None, None))
        chosen = self._excess.get(block_id) or set()
        holders = self._blocks.holders(row)
        good = [
            storage
            for storage in holders
            if storage.index not in chosen
            and storage.node.in_service
            and not self._blocks.is_corrupt(row, storage)
        ]
        if any(storage.contents_stale for storage in holders):
            # P5: the previous active NameNode may have had one of them deleted already.
            self._postpone(block_id, holders)
            return
        block = self._blocks.block(row)
        while len(good) > replication:
            racks_min = min(_rack_count(good), replication)
            if self._blocks.is_unit(row):
                excess_replica = self.groups.choose_surplus(row, good, delete_hint)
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
            chosen.add(excess_replica.index)
            self.excess_count += 1
            self._excess[block_id] = chosen
            self.invalidate(excess_replica.node, block)
            if self.on_excess is not None:
                self.on_excess((self._datanodes.now_ms, block_id, excess_replica))
        self._requeue(row)

    def _handle_all_corrupt(self, row: int) -> None:
        for storage in self._blocks.holders(row):
            mark = self._blocks.corrupt_mark(row, storage)
            if mark is not None:
                replica = replace(self._blocks.block(row), gen_stamp=GenStamp(mark.gen_stamp))
                self._handle_corrupt(row, storage, replica)

    def _handle_corrupt(self, row: int, storage: Storage, replica: Block) -> None:
        """Deletes a corrupt replica if there are enough good ones, or postpones the deletion while
        some of those are on silent nodes."""
        counts = self.counts(row)
        # Replicas on leaving DataNodes count, or their copies might find no place (HDFS-16064).
        confirmed = len(self._other_confirmed_nodes(row, storage.node, leaving=True))
        if self._is_dispensable(row, replica, confirmed, counts.corrupt):
            self._delete_corrupt(row, storage, replica, counts)
        elif self._is_dispensable(row, replica, counts.live + counts.leaving, counts.corrupt):
            self._postpone(replica.block_id, self._blocks.holders(row))

    def _is_dispensable(self, row: int, corrupt: Block, good: int, bad: int) -> bool:
        """Returns whether a corrupt replica may be deleted while there are `good` and `bad` ones.
        An outdated replica is deleted before the block has all its good ones, because its DataNode
        may be the only one left for a copy (BlockManager.markBlockAsCorrupt)."""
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
        self._requeue(row)

    def _postpone(self, block_id: BlockId, holders: Sequence[Storage]) -> None:
        """Postpones a block until all holders have sent full reports, and enough of them have sent
        heartbeats or are dead. Nodes that reported before the failover would not report again for
        hours (Hadoop waits that long), so they are asked to."""
        self._postponed[block_id] = None
        for storage in holders:
            if storage.contents_stale and storage.report_count and not storage.node.report_asked:
                storage.node.report_wanted = True

    def _drop_excess(self, block_id: BlockId, storage: Storage) -> None:
        indexes = self._excess.get(block_id)
        if indexes is not None and storage.index in indexes:
            indexes.remove(storage.index)
            self.excess_count -= 1
            if not indexes:
                del self._excess[block_id]

    # --- in steps ------------------------------------------------------------------------------

    def free_cancelled_deletions(self) -> Iterator[None]:
        while self._cancelled_deletions:
            while self._cancelled_deletions[-1]:
                self._cancelled_deletions[-1].drop_page()
                yield
            self._cancelled_deletions.pop()

    def rescan_postponed(self) -> Iterator[None]:
        """Checks postponed blocks again."""
        waiting, self._postponed = self._postponed, PagedDict()
        for number, block_id in enumerate(waiting, 1):
            row = self._blocks.replica_row(block_id)
            if row != NO_ROW:
                self.evaluate(row)
            if number % STEP_BLOCKS == 0:
                yield

    def scan_all(self) -> Iterator[None]:
        """Checks every block (processMisReplicatedBlocks)."""
        for number, row in enumerate(self._blocks.rows(), 1):
            self.evaluate(row)
            if number % STEP_BLOCKS == 0:
                yield

    # --- work for a heartbeat ------------------------------------------------------------------

    def grant(self, node: DataNode, room: RepairRoom | None) -> int:
        """Orders repairs for the room that the node has offered, and returns how many of its queued
        orders fit into that room."""
        return self._copies.grant(node, room)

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

    def take_invalidations(self, node: DataNode) -> list[Block]:
        """Takes at most `invalidate_limit` replicas that the node must delete now."""
        taken = []
        for block_id, deletion in node.invalidate.take(self._settings.invalidate_limit):
            length, gen_stamp, since_ms = deletion
            block = Block(block_id, length, gen_stamp)
            decision = self._decide_deletion(node, block, since_ms)
            if decision is DeletionDecision.WAIT:
                node.invalidate.postpone(block_id, deletion)
            elif decision is DeletionDecision.DELETE:
                taken.append(block)
        return taken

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
                self._blocks.is_unit(row) and self.groups.can_rebuild(row, since_ms)
            )
            return DeletionDecision.DELETE if is_safe else DeletionDecision.WAIT
        if self._can_replace(row, heard, node):
            return DeletionDecision.DELETE
        if self._can_replace(row, confirmed, node):
            return DeletionDecision.WAIT
        self._drop_excess(block.block_id, excess_replica)
        self._postpone(block.block_id, [excess_replica])
        self._requeue(row)
        return DeletionDecision.KEEP

    def _can_replace(self, row: int, others: list[DataNode], node: DataNode) -> bool:
        """Returns whether the other nodes are enough, and in enough racks, without this one (B3).
        Racks may have changed since its replica was chosen."""
        if len(others) < self._blocks.replication(row):
            return False
        return self._shortfall(row, others)[0] == self._shortfall(row, [*others, node])[0]

    def _good_replica(self, row: int, node: DataNode, gen_stamp: GenStamp) -> Storage | None:
        if self._blocks.gen_stamp(row) != gen_stamp:
            return None
        for storage in self._blocks.holders(row):
            if storage.node is node and not self._blocks.is_corrupt(row, storage):
                return storage
        return None

    def _other_confirmed_nodes(self, row: int, node: DataNode, *, leaving: bool) -> list[DataNode]:
        """Returns the other DataNodes that have a good replica which is not to be deleted, except
        silent nodes. With `leaving`, DataNodes that are leaving the cluster are included."""
        excess = self._excess.get(self._blocks.block_id(row)) or ()
        return [
            storage.node
            for storage in self._blocks.holders(row)
            if storage.node is not node
            and (leaving or storage.node.in_service)
            and storage.index not in excess
            and not self._blocks.is_corrupt(row, storage)
            and not self._datanodes.is_silent(storage.node)
        ]


def _rack_count(storages: Sequence[Storage]) -> int:
    return len({storage.node.location for storage in storages})


def priority(live: int, replication: int, leaving: int = 0) -> int:
    """Returns the queue for a block with too few replicas (LowRedundancyBlocks.getPriority)."""
    if live == 0 and leaving:
        return HIGHEST
    if live == 0:
        return MISSING_SINGLE if replication == 1 else MISSING
    if live == 1:
        return HIGHEST
    return VERY_LOW if live * 3 < replication else LOW

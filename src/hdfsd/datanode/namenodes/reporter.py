"""Core. The pending block changes and reports for one NameNode, and when to send them.

A full report is a snapshot, so later changes must reach the NameNode after it; the driver sends one
report at a time. Source: Hadoop's IncrementalBlockReportManager and BPServiceActor.Scheduler.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from itertools import islice

from hdfsd.base import native
from hdfsd.base.ids import BlockId
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.columns import ReplicaListing
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.protocol.wire.framing import varint


@dataclass(slots=True)
class PendingChanges:
    """Changes that the NameNode has not acknowledged; only the newest of
    each block on each storage."""

    changes: dict[tuple[str, BlockId], BlockChange] = field(default_factory=dict)

    def add(self, change: BlockChange) -> None:
        block_id = change.block.block_id
        if change.moved_from and (before := self.changes.pop((change.moved_from, block_id), None)):
            # A report is grouped by storage, so the older change might arrive last.
            origin = before.moved_from or change.moved_from
            change = replace(change, moved_from=origin, delete_hint=before.delete_hint)
        replaced = self.changes.pop((change.storage_id, block_id), None)
        if replaced is not None and replaced.moved_from and change.status is BlockStatus.DELETED:
            # The NameNode has not learnt of the move, and expects the replica where it was.
            self.changes[replaced.moved_from, block_id] = replace(
                change, storage_id=replaced.moved_from
            )
        if replaced is not None and change.status is BlockStatus.RECEIVED:
            if replaced.was_corrupt or replaced.status is BlockStatus.DELETED:
                # This change replaces the report that the old replica was deleted. Without the
                # flag, the NameNode would take the new replica for the corrupt one.
                change = replace(change, was_corrupt=True)
        self.changes[change.storage_id, block_id] = change

    def keep_moved(self, listed: dict[str, list[Replica] | ReplicaListing]) -> None:
        """Lists each replica whose move is unreported under its former storage too. A NameNode
        reads a full report storage by storage, and would lose the replica in between."""
        moves = {key: one.moved_from for key, one in self.changes.items() if one.moved_from}
        moved = {block_id for _, block_id in moves}
        for storage_id in {storage_id for storage_id, _ in moves}:
            for replica in ReplicaListing.of(listed.get(storage_id, ())).select(moved):
                former = moves.get((replica.storage_id, replica.block_id), storage_id)
                if former != storage_id and replica.storage_id == storage_id:
                    listed.setdefault(former, []).append(replica)

    def take(self, limit: int | None = None) -> list[BlockChange]:
        """Removes and returns the changes, oldest first, but no more than `limit`."""
        if limit is not None and limit < len(self.changes):
            taken = [self.changes.pop(key) for key in list(islice(self.changes, limit))]
        else:
            taken = list(self.changes.values())
            self.changes.clear()
        return _without_replaced(taken) if len(taken) > 1 else taken

    def put_back(self, taken: Iterable[BlockChange]) -> None:
        """Restores changes whose report failed; newer changes of the
        same blocks take precedence."""
        newer = self.changes
        self.changes = {(c.storage_id, c.block.block_id): c for c in taken}
        block_ids = {block_id for _, block_id in self.changes}
        for key in [key for key in newer if key[1] in block_ids]:
            self.add(newer.pop(key))
        self.changes.update(newer)


def _without_replaced(changes: list[BlockChange]) -> list[BlockChange]:
    """Drops the news of a replica that a newer one on another volume has replaced. A report is
    grouped by storage, so the NameNode might read the older replica last, and forget the newer."""
    last = {one.block.block_id: one for one in changes}
    if len(last) == len(changes):
        return changes
    return [
        one
        for one in changes
        if one.status is BlockStatus.DELETED
        or one.block.gen_stamp >= last[one.block.block_id].block.gen_stamp
    ]


@dataclass(slots=True)
class ReportSchedule:
    """When to send a heartbeat and a full block report; `now_ms` is monotonic."""

    heartbeat_interval_ms: int
    block_report_interval_ms: int
    next_heartbeat: int = 0
    next_full_report: int = 0

    def first_report_delay_ms(self, limit_ms: int, below: Callable[[int], int]) -> int:
        """Draws the wait for the first report, so that a restarted NameNode does not get all
        reports at once. As in Hadoop's DNConf, a limit of a whole interval or more is ignored."""
        return below(limit_ms) if 0 < limit_ms < self.block_report_interval_ms else 0

    def registered(self, now_ms: int, first_report_delay_ms: int) -> None:
        """Schedules a heartbeat and a full report, because a NameNode that has just accepted the
        registration knows no replicas of this DataNode."""
        self.next_heartbeat = now_ms
        self.next_full_report = now_ms + first_report_delay_ms

    def heartbeat_sent(self, now_ms: int) -> None:
        self.next_heartbeat = now_ms + self.heartbeat_interval_ms

    def full_report_due(self, now_ms: int) -> bool:
        return now_ms >= self.next_full_report

    def full_report_sent(self, now_ms: int) -> None:
        self.next_full_report = now_ms + self.block_report_interval_ms

    def full_report_wanted(self, now_ms: int) -> None:
        """Schedules a full report at once, and the heartbeat that requests its lease."""
        self.next_full_report = now_ms
        self.next_heartbeat = now_ms

    def full_report_refused(self, now_ms: int) -> None:
        """Schedules a report again after its lease has expired. Only the next regular heartbeat
        requests a new lease: the NameNode may be too busy for reports."""
        self.next_full_report = now_ms


BUFFER_BYTES = 64 << 10


def encode_report(replicas: Iterable[tuple[int, int, int, int]]) -> tuple[int, list[bytes]]:
    """Encodes a storage's report from (block id, length, stamp, state) entries, and returns their
    count and the buffers.

    Each entry is the id as a zigzag varint and the rest as varints; no entry spans two buffers.
    """
    if native.AVAILABLE:
        return native.extension.encode_report(replicas, BUFFER_BYTES)
    count, buffers, current = 0, [], bytearray()
    for block_id, length, stamp, state in replicas:
        zigzag = (block_id << 1) ^ (block_id >> 63)
        current += varint(zigzag) + varint(length) + varint(stamp) + varint(state)
        count += 1
        if len(current) >= BUFFER_BYTES:
            buffers.append(bytes(current))
            current.clear()
    if current or not buffers:
        buffers.append(bytes(current))
    return count, buffers

"""Core. The edits that one BackupNode has yet to receive: bounded, and dropped when it is too slow.
Enforces F6.

A BackupNode follows from the start of a segment on. When it fails or falls behind, it gets nothing
until the next segment starts, and fetches what it has missed over HTTP. Hadoop's JournalSet does
the same with a journal that failed.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.frames import Run

QUEUE_BYTES_MAX = 64 << 20
"""A BackupNode that is further behind is dropped."""
CALL_BYTES_MAX = 4 << 20
"""Waiting batches are sent together up to this size; one batch may be larger."""


@dataclass(frozen=True, slots=True)
class SegmentStart:
    first_txid: TxId


class BackupQueue:
    def __init__(self) -> None:
        self._items: deque[SegmentStart | Run] = deque()
        self.byte_count = 0
        self.is_following = False
        """Whether the BackupNode gets the edits of the open segment."""
        self.reason = "waits for the next segment"
        """The reason why the BackupNode does not follow; empty while it does."""

    def start_segment(self, first_txid: TxId) -> None:
        """Queues the start of a segment. From then on the BackupNode follows again, whatever has
        happened before."""
        self.is_following, self.reason = True, ""
        self._items.append(SegmentStart(first_txid))

    def write(self, run: Run) -> None:
        if not self.is_following:
            return
        if self.byte_count + len(run.data) > QUEUE_BYTES_MAX:
            self.drop(f"more than {QUEUE_BYTES_MAX >> 20} MB of edits are waiting for it")
            return
        self._items.append(run)
        self.byte_count += len(run.data)

    def drop(self, reason: str) -> None:
        """Drops the queue, and all further edits until the next segment starts."""
        self._items.clear()
        self.byte_count = 0
        self.is_following, self.reason = False, reason

    def take(self) -> SegmentStart | Run | None:
        """Takes what to send next: the start of a segment, or the batches that fit into one
        call."""
        if not self._items:
            return None
        first = self._items.popleft()
        if isinstance(first, SegmentStart):
            return first
        runs, size = [first], len(first.data)
        while self._items:
            item = self._items[0]
            if isinstance(item, SegmentStart) or size + len(item.data) > CALL_BYTES_MAX:
                break
            runs.append(item)
            size += len(item.data)
            self._items.popleft()
        self.byte_count -= size
        count = sum(run.count for run in runs)
        return Run(first.first_txid, count, b"".join(run.data for run in runs))

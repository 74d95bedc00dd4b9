"""Core. Keeps a journal's newest durable transactions in memory for tailers (JournaledEditsCache).

The size is limited in bytes, and the oldest transactions are dropped first; the content is always
one range without gaps. Several journals may also share a limit: the journal whose last batch is the
oldest then loses transactions first. So that a journal takes little memory while its tailers keep
up, transactions that all of them have read may be dropped early.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from dataclasses import dataclass

from hdfsd.base.errors import EditsCacheMiss
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.codec import LAYOUT_WITH_LENGTH
from hdfsd.journal.editlog.frames import offset_of
from hdfsd.journal.editlog.segment import header
from hdfsd.journal.node.effects import Append

MERGED_BYTES = 4096
"""Batches below this size are joined, because each alone would take several times its size in
memory."""
READERS_MAX = 64
"""The maximum number of tailers whose position is remembered."""


@dataclass(slots=True)
class _Piece:
    """A run of consecutive transactions. Only the newest piece grows."""

    first_txid: TxId
    last_txid: TxId
    data: bytes


class SharedLimit:
    """A size limit in bytes for the caches of all journals together."""

    def __init__(self, capacity_bytes: int) -> None:
        self._capacity_bytes = capacity_bytes
        self._caches: dict[EditsCache, None] = {}
        """The caches that are not empty, least recently extended first."""

    def stored(self, cache: EditsCache) -> None:
        """Drops old transactions until the limit is met. Call it after adding to `cache`."""
        self._caches.pop(cache, None)
        self._caches[cache] = None
        if len(self._caches) == 1 and cache.size_bytes <= self._capacity_bytes:
            return
        excess = sum(each.size_bytes for each in self._caches) - self._capacity_bytes
        while excess > 0:
            oldest = next(iter(self._caches))
            if oldest.size_bytes:
                excess -= oldest.drop_oldest()
            else:
                del self._caches[oldest]


class EditsCache:
    """The newest batches of one journal, as they were appended. Small batches are joined."""

    def __init__(
        self,
        capacity_bytes: int,
        shared_limit: SharedLimit | None = None,
        *,
        kept_bytes: int | None = None,
    ) -> None:
        """Creates an empty cache. Beyond `kept_bytes`, it keeps only what a known tailer has not
        read yet."""
        self._kept_bytes = capacity_bytes if kept_bytes is None else kept_bytes
        self._positions: dict[bytes, TxId] = {}
        """The txid that each tailer requested last, with the most recent request at the end."""
        self.capacity_bytes = capacity_bytes
        self._shared_limit = shared_limit
        self._merged_bytes = min(MERGED_BYTES, capacity_bytes // 256)
        self.size_bytes = 0
        self._runs: deque[_Piece] = deque()
        self._layout_version = 0

    @property
    def first_txid(self) -> TxId:
        """The oldest transaction in the cache; 0 when it is empty."""
        return self._runs[0].first_txid if self._runs else TxId(0)

    def store(self, batch: Append, layout_version: int) -> None:
        """Adds a durable batch; a gap or a new layout version clears the cache first."""
        runs = self._runs
        follows = not runs or batch.first_txid == runs[-1].last_txid + 1
        if not follows or layout_version != self._layout_version:
            self.clear()
        self._layout_version = layout_version
        self.size_bytes += len(batch.data)
        if (
            runs
            and layout_version <= LAYOUT_WITH_LENGTH
            and len(runs[-1].data) < self._merged_bytes
        ):
            runs[-1].data += batch.data
            runs[-1].last_txid = batch.last_txid
        else:
            runs.append(_Piece(batch.first_txid, batch.last_txid, batch.data))
        while self.size_bytes > self.capacity_bytes:
            self.drop_oldest()
        if self._shared_limit is not None:
            self._shared_limit.stored(self)

    def note_position(self, reader: bytes, since_txid: TxId) -> None:
        """Records that a tailer needs nothing before `since_txid`.

        A tailer whose position is older than the cache is ignored: it has stopped, or it reads
        segment files.
        """
        positions = self._positions
        positions.pop(reader, None)
        positions[reader] = since_txid
        if len(positions) > READERS_MAX:
            del positions[next(iter(positions))]
        needed = min((txid for txid in positions.values() if txid >= self.first_txid), default=0)
        while self.size_bytes > self._kept_bytes and self._runs[0].last_txid < needed:
            self.drop_oldest()

    def drop_oldest(self) -> int:
        """Drops the oldest batch and returns its size in bytes."""
        size = len(self._runs.popleft().data)
        self.size_bytes -= size
        return size

    def clear(self) -> None:
        """Empties the cache. Call it when the content on disk has been replaced."""
        self._runs.clear()
        self.size_bytes = 0

    def drop_from(self, first_txid: TxId) -> None:
        """Drops everything from `first_txid` on, where a segment is started (again)."""
        while self._runs and self._runs[-1].last_txid >= first_txid:
            run = self._runs.pop()
            self.size_bytes -= len(run.data)
            if run.first_txid < first_txid:
                kept = run.data[: offset_of(run.data, run.first_txid, first_txid)]
                self._runs.append(_Piece(run.first_txid, TxId(first_txid - 1), kept))
                self.size_bytes += len(kept)

    def retrieve(self, since_txid: TxId, max_txns: int) -> tuple[int, bytes]:
        """Returns the number of transactions from `since_txid` on, and their frames after a segment
        header. Raises EditsCacheMiss."""
        if not self._runs:
            raise EditsCacheMiss(
                "Cache is empty; either it was never initialized or all edits were cleared"
            )
        lowest, highest = self._runs[0].first_txid, self._runs[-1].last_txid
        if since_txid < lowest:
            raise EditsCacheMiss(
                f"Oldest txn ID available in the cache is {lowest}, but requested txns starting at"
                f" {since_txid}. The cache size (dfs.journalnode.edit-cache-size.bytes) may need to"
                f" be increased to hold more transactions (currently {self.capacity_bytes} bytes"
                f" containing {highest - lowest + 1} transactions)"
            )
        if since_txid > highest:
            raise EditsCacheMiss(
                f"Newest txn ID available in the cache is {highest}, but requested txns starting"
                f" at {since_txid}"
            )
        return self._collect(since_txid, min(max_txns, highest - since_txid + 1))

    def _collect(self, since_txid: TxId, count: int) -> tuple[int, bytes]:
        end_txid = since_txid + count
        pieces = [header(self._layout_version)]
        index = bisect_right(self._runs, since_txid, key=lambda run: run.first_txid) - 1
        while index < len(self._runs) and (run := self._runs[index]).first_txid < end_txid:
            start = offset_of(run.data, run.first_txid, max(since_txid, run.first_txid))
            if end_txid > run.last_txid:
                pieces.append(run.data[start:] if start else run.data)
            else:
                pieces.append(run.data[start : offset_of(run.data, run.first_txid, end_txid)])
            index += 1
        return count, b"".join(pieces)

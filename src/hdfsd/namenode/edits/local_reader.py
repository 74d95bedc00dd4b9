"""Driver. Reads edits from the NameNode's own directories, also from the segment being written."""

from __future__ import annotations

import asyncio
from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.journal import EditsChunk, SegmentInfo
from hdfsd.journal.editlog.frames import FrameScanner, offset_of
from hdfsd.journal.editlog.segment import HEADER_BYTES
from hdfsd.journal.rules import journal_content
from hdfsd.journal.rules.journal_content import EditsGone
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.storage.stored_segments import Stored

READ_BYTES = 1 << 20


@dataclass(frozen=True, slots=True)
class _Place:
    """The position of the transaction that the next call will probably request."""

    first_txid: TxId
    next_txid: TxId
    offset: int


class LocalReader:
    """The reader of edits for a NameNode without a shared journal. It returns what is in the files:
    only transactions up to the committer's `durable_txid` are durable."""

    def __init__(self, disk: Disk, storage: NameStorage) -> None:
        self._disk = disk
        self._storage = storage
        self._place: _Place | None = None
        self._listed: list[Stored] = []
        """The result of the last listing, which serves until a file has lost its name."""

    async def manifest(
        self, since_txid: TxId, in_progress_ok: bool = False
    ) -> Sequence[SegmentInfo]:
        """Lists the segments. The open segment is given a last txid that is never reached."""
        infos = [
            SegmentInfo(s.first_txid, s.last_txid or TxId(1 << 62), s.in_progress)
            for s, _ in self._storage.segments(since_txid)
        ]
        return journal_content.manifest(infos, since_txid, in_progress_ok)

    async def newest_txid(self) -> TxId:
        """Returns the last transaction of the finalized segments."""
        return TxId(max((s.last_txid or 0 for s, _ in self._storage.segments(TxId(1))), default=0))

    async def edits(self, since_txid: TxId, max_txns: int = 5000) -> EditsChunk:
        """Reads at most `max_txns` transactions from one segment. Raises CorruptData if the
        directories no longer hold `since_txid`."""
        found = self._holding(since_txid)
        if found is None:
            self._listed = await self._storage.segments_in_steps(since_txid)
            found = self._holding(since_txid)
        if found is None:  # A roll may have hidden the segment from the listing in steps.
            self._listed = self._storage.segments(since_txid)
            found = self._holding(since_txid)
        if found is None:
            later = (s.first_txid for s, _ in self._listed if not s.in_progress)
            cause = f"no segment holds transaction {since_txid}"
            raise EditsGone("the edits directories", cause, next(later, None))
        segment, path = found
        listed, self._listed = self._listed, []
        chunk = await self._from(path, segment.first_txid, since_txid, max_txns)
        if chunk.count:  # Otherwise another directory may have a longer copy by now.
            self._listed = listed
        return chunk

    def _holding(self, txid: TxId) -> Stored | None:
        """Returns the listed segment with this transaction, if its file is still in use."""
        place = bisect_right(self._listed, txid, key=lambda one: one[0].first_txid)
        if not place:
            return None
        segment, path = found = self._listed[place - 1]
        is_used = path.rsplit("/", 2)[0] in self._storage.edits_dirs and self._disk.exists(path)
        return found if is_used and txid <= (segment.last_txid or txid) else None

    async def close(self) -> None:
        """Does nothing, because the reader keeps no files open."""

    async def _from(
        self, path: str, first_txid: TxId, since_txid: TxId, max_txns: int
    ) -> EditsChunk:
        file = self._disk.open_to_read(path)

        async def read(offset: int, limit: int) -> bytes:
            return await self._disk.in_thread(path, lambda: file.read_at(offset, limit))

        try:
            offset = HEADER_BYTES
            place = self._place
            if place and (place.first_txid, place.next_txid) == (first_txid, since_txid):
                offset = place.offset
            scanner = FrameScanner(file.path)
            scanner.feed(await read(0, HEADER_BYTES))
            before = offset - HEADER_BYTES
            while data := await read(offset, READ_BYTES):
                run = scanner.feed(data)
                if run is not None and run.last_txid >= since_txid:
                    last = TxId(min(run.last_txid, since_txid + max_txns - 1))
                    begin = offset_of(run.data, run.first_txid, since_txid)
                    end = offset_of(run.data, run.first_txid, last + 1)
                    start = before + scanner.end_offset - len(run.data)
                    self._place = _Place(first_txid, TxId(last + 1), start + end)
                    count = last - since_txid + 1
                    return EditsChunk(since_txid, count, run.data[begin:end], _layout(scanner))
                if scanner.at_padding or scanner.damage is not None:
                    break
                offset += len(data)
                await asyncio.sleep(0)  # A long segment must not delay other calls (P7).
        finally:
            file.close()
        if scanner.damage is not None:
            raise scanner.damage
        return EditsChunk(since_txid, 0, b"", _layout(scanner))


def _layout(scanner: FrameScanner) -> int:
    return scanner.layout_version or NAMENODE_LAYOUT_VERSION

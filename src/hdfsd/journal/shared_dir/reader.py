"""Driver. Reads edits from a shared directory (`file://`) while another machine writes them.

Implements ports.journal.JournalReader. A file or name that seems wrong may only be stale on this
machine. It counts as damaged when it stays wrong for longer than any cache of a mount.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData, QuorumLost, StorageError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, NamespaceInfo, TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.journal import EditsChunk, SegmentInfo
from hdfsd.base.ports.shared_files import Find, Names, Read, SharedFiles
from hdfsd.base.storage.name_version import VERSION, parse_version
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.frames import FrameScanner, Run, offset_of
from hdfsd.journal.editlog.segment import HEADER_BYTES
from hdfsd.journal.rules import journal_content
from hdfsd.journal.shared_dir.segments import (
    COMMITTED,
    MOVED,
    DurableEnd,
    readable,
    recent_names,
    segments_of,
)

READ_BYTES = 1 << 20
FIRST_READ_BYTES = 1 << 16
"""The size of the first read. A standby that keeps up reads little more than this from a segment
with a long padding."""
READ_ATTEMPTS_MAX = 5
"""The number of attempts to read a segment that may be renamed meanwhile."""
LATE_MS = 60_000
"""How late this machine may see what another one did: the longest time for which an NFS client
keeps attributes and names by default (acregmax, acdirmax)."""


@dataclass(frozen=True, slots=True)
class _Listing:
    """The segments that the directory had at `listed_ms`, and its recorded end at that time."""

    segments: Sequence[files.SegmentFile]
    end: DurableEnd
    listed_ms: int


@dataclass(frozen=True, slots=True)
class _Position:
    """The position of the transaction that the next call will probably request."""

    first_txid: TxId
    next_txid: TxId
    offset: int


class DirectoryReader:
    def __init__(
        self,
        directory: str,
        namespace: NamespaceInfo,
        *,
        files: SharedFiles,
        clock: Clock,
        late_ms: int = LATE_MS,
        sizes: Sizes = ORDINARY,
    ) -> None:
        self._sizes = sizes
        self._directory = directory
        self._current = f"{directory}/{CURRENT}"
        self._namespace = namespace
        self._files = files
        self._clock = clock
        self._late_ms = late_ms
        self._position: _Position | None = None
        self._listing: _Listing | None = None
        self._seems_damaged: tuple[str, int] | None = None
        """The apparent damage, and the time at which it was first seen."""

    async def close(self) -> None:
        await self._files.close()

    async def manifest(
        self, since_txid: TxId, in_progress_ok: bool = False
    ) -> Sequence[SegmentInfo]:
        return journal_content.manifest(
            await self._readable(since_txid), since_txid, in_progress_ok
        )

    async def newest_txid(self) -> TxId:
        return max((info.last_txid for info in await self._readable()), default=TxId(0))

    async def edits(self, since_txid: TxId, max_txns: int = 5000) -> EditsChunk:
        for _ in range(READ_ATTEMPTS_MAX):
            infos = await self._from_listing(since_txid)
            if infos is None:
                infos = await self._readable(since_txid)
            holding = [i for i in infos if i.first_txid <= since_txid <= i.last_txid]
            if not holding:
                newest = max((info.last_txid for info in infos), default=TxId(0))
                if newest >= since_txid:
                    self._damaged(
                        self._current, None, f"holds txids up to {newest}, but not {since_txid}"
                    )
                return EditsChunk(since_txid, 0, b"", NAMENODE_LAYOUT_VERSION)
            try:
                return await self._from_segment(holding[-1], since_txid, max_txns)
            except FileNotFoundError:
                self._listing = None
            except OSError as error:
                raise self._unreadable(str(error)) from error
        raise self._unreadable("a segment was renamed during each attempt: try again")

    def _unreadable(self, reason: str) -> QuorumLost:
        return QuorumLost("reading", {self._directory: reason})

    def _damaged(self, where: str, offset: int | None, cause: str) -> None:
        """Reports apparent damage. Raises QuorumLost while this machine's view may just be stale,
        and CorruptData after that."""
        error, now_ms = CorruptData(where, offset, cause), self._clock.now_ms()
        if self._seems_damaged is None or self._seems_damaged[0] != str(error):
            self._seems_damaged = (str(error), now_ms)
        if now_ms - self._seems_damaged[1] >= self._late_ms:
            raise error
        raise self._unreadable(f"{error}; this machine may see the rest later")

    async def _from_listing(self, since_txid: TxId) -> list[SegmentInfo] | None:
        """Returns the durable part of the segment at `since_txid` without listing the directory.
        Returns None if the last listing may be outdated. That shows in two ways: every roll and
        every recovery renames the open segment, and with hdfsd's writer, `committed-txid` then
        names another segment."""
        known, current = self._listing, self._current
        if known is None or self._clock.now_ms() - known.listed_ms >= self._late_ms:
            return None
        place = bisect_right(known.segments, since_txid, key=lambda one: one.first_txid)
        if not place:
            return None
        segment = known.segments[place - 1]
        if segment.last_txid is not None:
            return readable([segment], known.end) if since_txid <= segment.last_txid else None
        if place < len(known.segments):
            return None
        try:
            version, recorded, _ = await self._files.run(
                Find(f"{current}/{VERSION}"),
                Find(f"{current}/{COMMITTED}"),
                Read(f"{current}/{segment.name}", 0, 1),
            )
            self._check_namespace(version)
        except FileNotFoundError, StorageError, CorruptData:
            return None
        except OSError as error:
            raise self._unreadable(str(error)) from error
        end = DurableEnd.parse(recorded)
        is_same = end == known.end or end.segment_txid == segment.first_txid
        return readable([segment], end) if is_same else None

    async def _readable(self, since_txid: int = files.TXID_MAX) -> list[SegmentInfo]:
        """Returns the segments from `since_txid` on, and at least the newest, in order. The open
        one is included as far as it is known to be durable."""
        current = self._current
        try:
            # The recorded end is read before the names, so that it can't belong to a segment that
            # began later.
            version, end, names = await self._files.run(
                Find(f"{current}/{VERSION}"), Find(f"{current}/{COMMITTED}"), Names(current)
            )
            if version is None:
                (version,) = await self._files.run(Find(f"{current}/{MOVED}"))
            self._check_namespace(version)
        except (OSError, StorageError, CorruptData) as error:
            raise self._unreadable(str(error)) from error
        segments = segments_of(recent_names(names, since_txid))
        listing = _Listing(segments, DurableEnd.parse(end), self._clock.now_ms())
        self._listing = listing if len(names) >= self._sizes.kept_listing_names else None
        return readable(segments, listing.end)

    def _check_namespace(self, version: bytes | None) -> None:
        """Raises StorageError if the directory belongs to another namespace."""
        if version is None:
            raise StorageError(
                f"{self._directory} is not formatted: run `hdfsd namenode -initializeSharedEdits`"
            )
        found = parse_version(version, self._current)
        journal_content.check_namespace(self._directory, found, self._namespace)

    async def _from_segment(self, info: SegmentInfo, since_txid: TxId, max_txns: int) -> EditsChunk:
        first, last = info.first_txid, info.last_txid
        finalized = files.finalized_name(first, last)
        name = files.inprogress_name(first) if info.in_progress else finalized
        path = f"{self._current}/{name}"
        offset, place = HEADER_BYTES, self._position
        if place is not None and (place.first_txid, place.next_txid) == (first, since_txid):
            offset = place.offset
        head, data = await self._files.run(
            Read(path, 0, HEADER_BYTES), Read(path, offset, FIRST_READ_BYTES)
        )
        scanner = FrameScanner(path)
        scanner.feed(head)
        end = TxId(min(last, since_txid + max_txns - 1))
        runs: list[Run] = []
        start = offset
        while True:
            run = scanner.feed(data)
            offset += len(data)
            if run is not None and run.last_txid >= since_txid:
                runs.append(run)
            elif run is not None:
                start += len(run.data)
            if not data or scanner.at_padding or scanner.damage is not None:
                break
            if scanner.last_txid is not None and scanner.last_txid >= end:
                break
            (data,) = await self._files.run(Read(path, offset, READ_BYTES))
        return self._cut(info, runs, since_txid, end, start=start, scanner=scanner)

    def _cut(
        self,
        info: SegmentInfo,
        runs: Sequence[Run],
        since_txid: TxId,
        end: TxId,
        *,
        start: int,
        scanner: FrameScanner,
    ) -> EditsChunk:
        """Returns the requested transactions from the runs. `start` is the offset of the first run
        in the file."""
        layout_version = scanner.layout_version or NAMENODE_LAYOUT_VERSION
        end = TxId(min(end, scanner.last_txid or TxId(0)))
        if not runs or end < since_txid:
            if not info.in_progress:
                cause = f"ends before txid {info.last_txid}: {scanner.damage or 'nothing more'}"
                self._damaged(scanner.where, scanner.end_offset, cause)
            return EditsChunk(since_txid, 0, b"", layout_version)
        data, first = b"".join(run.data for run in runs), runs[0].first_txid
        begin, behind = offset_of(data, first, since_txid), offset_of(data, first, end + 1)
        self._position = _Position(info.first_txid, TxId(end + 1), start + behind)
        count = end - since_txid + 1
        return EditsChunk(since_txid, count, data[begin:behind], layout_version)

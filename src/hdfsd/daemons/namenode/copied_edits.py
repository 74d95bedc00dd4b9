"""Driver. Copies edits, segment by segment, to a journal of any kind or to a NameNode's own
directories."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import Protocol

from hdfsd.base.errors import CorruptData, NotBuilt
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.journal import JournalReader, SegmentInfo
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import files, segment
from hdfsd.journal.editlog.frames import FrameScanner, offset_of
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.storage.name_directories import NameStorage

COPIED_BYTES = 1 << 20
"""The size of the batches in which edits are copied to a shared journal."""
COPIED_TXNS = 5_000


class EditsTarget(Protocol):
    """The methods of ports.journal.JournalWriter that a copy uses."""

    async def start_segment(self, first_txid: TxId, layout_version: int = ...) -> None: ...

    def write(self, first_txid: TxId, count: int, data: bytes) -> Awaitable[None]: ...

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None: ...


async def copy_segment(target: EditsTarget, path: str, data: bytes, end_txid: TxId | None) -> None:
    """Copies a segment that is in memory."""
    await copy_file(target, path, lambda offset, limit: data[offset : offset + limit], end_txid)


async def copy_file(
    target: EditsTarget, path: str, read: Callable[[int, int], bytes], end_txid: TxId | None
) -> None:
    """Copies one segment file in batches of bounded size. `read` takes an offset and a length."""
    scanned = segment.scan_in_pieces(read, path, last_txid_max=end_txid)
    first, last = scanned.first_txid, scanned.last_txid
    if first is None or last is None:
        return
    await target.start_segment(first, scanned.layout_version)
    # Split into batches, because a whole segment may exceed the size limit of a request.
    scanner = FrameScanner(path)
    for offset in range(0, scanned.end_offset, COPIED_BYTES):
        run = scanner.feed(read(offset, min(COPIED_BYTES, scanned.end_offset - offset)))
        if run is not None:
            await target.write(run.first_txid, run.count, run.data)
    await target.finalize_segment(first, last)


async def copy_journal(
    source: JournalReader, target: EditsTarget, *, images: Sequence[TxId], last_txid: TxId
) -> None:
    """Copies the segments that `needed_segments` selects."""
    for info in await needed_segments(source, images=images, last_txid=last_txid):
        await _copy(source, target, info)


async def needed_segments(
    source: JournalReader, *, images: Sequence[TxId], last_txid: TxId
) -> Sequence[SegmentInfo]:
    """Returns the segments since the oldest image from which the journal is still complete, or
    raises CorruptData. `last_txid` is the end of the journal, whose segments are closed."""
    newest = max(images, default=TxId(0))
    for image in sorted({*images, newest}):
        # The last segment is always copied: a journal that ends before the image can't continue.
        since = min(TxId(image + 1), last_txid)
        found = await source.manifest(since)
        if found and found[0].first_txid <= since and found[-1].last_txid == last_txid:
            return found
    if last_txid:
        raise CorruptData(
            "the shared edits",
            None,
            f"they hold txids up to {last_txid}, but not all from {newest + 1} on: run this on the"
            " NameNode whose image is newer",
        )
    return ()


async def _copy(source: JournalReader, target: EditsTarget, info: SegmentInfo) -> None:
    next_txid, started = info.first_txid, False
    while next_txid <= info.last_txid:
        chunk = await source.edits(next_txid, min(COPIED_TXNS, info.last_txid - next_txid + 1))
        if not chunk.count:
            raise CorruptData("the shared edits", None, f"txid {next_txid} can't be read")
        if not started:
            await target.start_segment(info.first_txid, chunk.layout_version)
            started = True
        count = min(chunk.count, info.last_txid - next_txid + 1)
        end = offset_of(chunk.data, next_txid, next_txid + count)
        await target.write(next_txid, count, chunk.data[:end])
        next_txid = TxId(next_txid + count)
    await target.finalize_segment(info.first_txid, info.last_txid)


class OwnDirectories:
    """The edits directories of a NameNode that will run without HA."""

    def __init__(self, disk: Disk, storage: NameStorage, local: LocalEdits) -> None:
        self._disk = disk
        self._storage = storage
        self._local = local
        self._is_cleared = False

    async def start_segment(
        self, first_txid: TxId, layout_version: int = NAMENODE_LAYOUT_VERSION
    ) -> None:
        if layout_version != NAMENODE_LAYOUT_VERSION:
            raise NotBuilt(
                f"the edits from txid {first_txid} on have layout {layout_version}: save the"
                " namespace with `hdfs dfsadmin -saveNamespace` before the NameNodes are stopped"
            )
        if not self._is_cleared:
            self._is_cleared = True
            await self._clear(first_txid)
        await self._local.start_segment(first_txid)

    async def _clear(self, first_txid: TxId) -> None:
        """Deletes the local segments from `first_txid` on, because after a failover their ends may
        differ from the journal's."""
        for directory in self._storage.edits_dirs:
            current = f"{directory}/{CURRENT}"
            for name in self._disk.list(current):
                found = files.parse_segment(name)
                if found is not None and (found.last_txid is None or found.last_txid >= first_txid):
                    await self._disk.remove(f"{current}/{name}")

    async def write(self, first_txid: TxId, count: int, data: bytes) -> None:
        await self._local.write(data)

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None:
        await self._local.finalize_segment(first_txid, last_txid)
        await self._storage.write_seen_txid(first_txid)

"""Driver. Edit log segments in the NameNode's own directories (Hadoop's FileJournalManager).

With HA they are a second copy: start-up and standby read the shared journal. Without HA they are
the journal. A directory that fails is no longer used; if fewer than
`dfs.namenode.edits.dir.minimum` are left, or a required one has failed, EditsLost stops the
NameNode.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial

from hdfsd.base.config.nameservices import JournalAddress, SharedEdits
from hdfsd.base.errors import CorruptData, HdfsdError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.base.ports.disk import AppendFile, Disk
from hdfsd.base.storage.small_files import check_header
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import files, segment
from hdfsd.namenode.edits.unclosed_copies import Copy, examine, require_witness
from hdfsd.namenode.storage.damage import is_damage
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.storage.stored_segments import names_in

log = logging.getLogger(__name__)

OUTLIVED = "hdfsd-outlived"
"""The file with the first txid of a segment, and the number of directories that failed while this
one went on with that segment. Their shorter copies can't replace a damaged one here (R4)."""
PADDED = b"padded"
"""The mark after the header in a segment's spare copy while the file must end with padding. It
shows that a file without padding was shortened (R4)."""


class EditsLost(HdfsdError):
    """Too few edits directories are left; the message names each failed one with its reason."""


def may_sync_late(journal: SharedEdits | None) -> bool:
    """Returns whether a reply may precede the sync of the local copy: only if two or more
    JournalNodes have synced the edit by then."""
    if not isinstance(journal, JournalAddress):
        return False
    return journal.size != 1 if journal.is_resolved else len(journal.nodes) > 1


@dataclass(slots=True)
class _OpenSegment:
    directory: str
    file: AppendFile
    header: bytes
    end: int = 0
    """The bytes of header and operations; padding follows up to `size`."""
    size: int = 0

    def make_room(self, size_bytes: int) -> None:
        """Extends the file by whole blocks, so that padding follows this many more bytes."""
        while self.end + size_bytes >= self.size:
            self.file.write_at(self.size, segment.PADDING * segment.PREALLOCATION_BYTES)
            self.size += segment.PREALLOCATION_BYTES

    def append(self, data: bytes) -> None:
        self.make_room(len(data))
        self.file.write_at(self.end, data)
        self.end += len(data)


class LocalEdits:
    """One open segment, the same in every edits directory."""

    def __init__(
        self,
        *,
        disk: Disk,
        storage: NameStorage,
        directories_min: int,
        required: Sequence[str] = (),
    ) -> None:
        self._disk = disk
        self._storage = storage
        self._directories_min = directories_min
        self._required = required
        self._open: list[_OpenSegment] = []
        self._first_txid = TxId(0)
        self._dropped = self._recorded = 0
        """The copies of the open segment that have failed, and how many of them OUTLIVED counts."""
        self._appending = asyncio.Lock()
        self._sync_timer: asyncio.TimerHandle | None = None
        self._late_sync: asyncio.Task[None] | None = None
        """The last sync that `_sync_timer` has started."""

    # --- writing ---

    async def start_segment(
        self, first_txid: TxId, layout_version: int = NAMENODE_LAYOUT_VERSION
    ) -> None:
        """Opens `edits_inprogress_N` everywhere with its header, preallocated and durable."""
        header = segment.header(layout_version)
        self._first_txid, self._dropped, self._recorded = first_txid, 0, 0
        for directory in self._storage.edits_dirs:
            current = f"{directory}/{CURRENT}"
            path = f"{current}/{files.inprogress_name(first_txid)}"
            try:
                await self._disk.remove(path)
                part = _OpenSegment(directory, await self._disk.create_queued(path), header)
                part.append(header)
                await part.file.sync()
                await self._keep_spare(path, header + PADDED)
                await self._disk.sync_dir(current)
                # This remainder of an earlier attempt would hide the loss of the new file.
                await self._disk.remove(f"{path}.empty")
            except OSError as error:
                self._fail(directory, error)
                continue
            self._open.append(part)
        self._require_enough()

    async def _keep_spare(self, path: str, spare: bytes) -> None:
        await self._disk.in_thread(path, partial(self._disk.keep_spare, path, spare))

    async def write(self, data: bytes) -> None:
        """Appends whole frames and makes them durable."""
        async with self._appending:
            if any(part.end + len(data) >= part.size for part in self._open):
                # Ops are written only over durable padding, so zeros always mean damage (R3).
                self._change(lambda part: part.make_room(len(data)))
                await self._sync()
            self._change(lambda part: part.append(data))
        await self._sync()
        while self._recorded < self._dropped:
            await self._record_drops()
        self._require_enough()

    async def _record_drops(self) -> None:
        count = self._dropped
        for part in list(self._open):
            try:
                path = f"{part.directory}/{CURRENT}/{OUTLIVED}"
                await self._disk.write_atomic(path, b"%d %d\n" % (self._first_txid, self._dropped))
            except OSError as error:
                self._drop(part, error)
        self._recorded = max(self._recorded, count)

    def write_behind(self, data: bytes, sync_delay_ms: int) -> None:
        """Appends whole frames without waiting for the disk (R8), and syncs them later.
        If that sync loses too many directories, the next write raises EditsLost."""
        # The padding is written early, so that a sync usually covers it before ops reach it.
        self._change(lambda part: part.make_room(len(data) + segment.PREALLOCATION_BYTES // 2))
        self._change(lambda part: part.append(data))
        self._require_enough()
        if self._sync_timer is None:
            self._sync_after(sync_delay_ms)

    def _sync_after(self, delay_ms: int) -> None:
        def start() -> None:
            if self._late_sync is None or self._late_sync.done():
                self._sync_timer = None
                self._late_sync = asyncio.ensure_future(self._sync())
            else:
                self._sync_after(delay_ms)

        self._sync_timer = asyncio.get_running_loop().call_later(delay_ms / 1000, start)

    def _cancel_sync_timer(self) -> None:
        if self._sync_timer is not None:
            self._sync_timer.cancel()
            self._sync_timer = None

    def _change(self, change: Callable[[_OpenSegment], None]) -> None:
        for part in list(self._open):
            try:
                change(part)
            except OSError as error:
                self._drop(part, error)

    async def _sync(self) -> None:
        if len(self._open) == 1:
            await self._sync_one(self._open[0])  # This saves a task for each flush.
        else:
            await asyncio.gather(*map(self._sync_one, self._open))

    async def _sync_one(self, part: _OpenSegment) -> None:
        try:
            if part in self._open:
                await part.file.sync()
        except OSError as error:
            self._drop(part, error)

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None:
        """Removes the padding and gives the segment its final name."""
        self._cancel_sync_timer()
        if self._late_sync is not None:
            await self._late_sync
        for part in list(self._open):
            current = f"{part.directory}/{CURRENT}"
            path = f"{current}/{files.inprogress_name(first_txid)}"
            try:
                await self._keep_spare(path, part.header)
                part.file.truncate(part.end)
                await part.file.sync()
                part.file.close()
                target = f"{current}/{files.finalized_name(first_txid, last_txid)}"
                await self._disk.rename(path, target)
            except OSError as error:
                self._drop(part, error)
        self._open = []

    def close(self) -> None:
        """Leaves the open segment as it is, as a crash would."""
        self._cancel_sync_timer()
        if self._late_sync is not None:
            self._late_sync.cancel()
            self._late_sync = None
        for part in self._open:
            part.file.close()
        self._open = []

    def _drop(self, part: _OpenSegment, error: OSError) -> None:
        """Stops writing to a failed directory. Does nothing if the previous write, which may still
        be in progress, has dropped it already."""
        if part not in self._open:
            return
        self._open.remove(part)
        self._dropped += 1
        part.file.close()
        self._fail(part.directory, error)

    def _fail(self, directory: str, error: OSError) -> None:
        self._storage.set_aside(directory, str(error))

    def _require_enough(self) -> None:
        for directory in self._required:
            if (why := self._storage.failed_dirs.get(directory)) is not None:
                raise EditsLost(f"{directory} of dfs.namenode.edits.dir.required has failed: {why}")
        if len(self._open) < self._directories_min:
            reasons = "; ".join(f"{d}: {why}" for d, why in self._storage.failed_dirs.items())
            raise EditsLost(
                f"{len(self._open)} edits directories are left, dfs.namenode.edits.dir.minimum "
                f"is {self._directories_min} ({reasons or 'none is configured'})"
            )

    # --- after a crash ---

    async def recover_unclosed(self, *, is_only_journal: bool = False) -> None:
        """Finalizes the segments that an earlier process left open (recoverUnfinalizedSegments).

        A segment without a transaction is renamed `.empty`, an unreadable one `.corrupt`. With
        `is_only_journal`, damage that may hide the last edits raises CorruptData instead.
        """
        seen_txid = self._storage.read_seen_txid() if is_only_journal else 0
        unclosed: dict[TxId, list[Copy]] = {}
        for directory in self._storage.edits_dirs:
            with self._dispensable(directory, is_only_journal=is_only_journal):
                names = await names_in(self._disk, f"{directory}/{CURRENT}")
                for found in files.segments_in(sorted(files.skip_finalized(names))):
                    if found.in_progress:
                        path = f"{directory}/{CURRENT}/{found.name}"
                        copy = await self._examine(path, found.first_txid, seen_txid)
                        unclosed.setdefault(found.first_txid, []).append(copy)
        for first_txid, copies in unclosed.items():
            known = [*copies, *self._missing_copies(first_txid, copies)] if is_only_journal else []
            if any(copy.is_damaged for copy in known):
                ends = {s.first_txid: s.last_txid for s, _ in self._storage.segments(first_txid)}
                # The replay finds any gap before a later segment.
                if all(other <= first_txid for other in ends):
                    require_witness(known, ends.get(first_txid) or 0)
            end = max((copy.last_txid or 0 for copy in copies if not copy.is_damaged), default=0)
            # A damaged copy comes last, so that a crash never leaves it as the only finalized one.
            for copy in sorted(copies, key=lambda copy: copy.is_damaged):
                if copy.is_damaged:
                    await self._close_damaged(copy, first_txid, end)
                    continue
                if copy.flaw is not None:
                    log.warning(
                        "ignoring incomplete data after the last transaction: %s", copy.flaw
                    )
                directory = copy.path.rsplit("/", 2)[0]
                with self._dispensable(directory, is_only_journal=is_only_journal):
                    await self._close(copy, first_txid, copy.last_txid or 0)

    @contextmanager
    def _dispensable(self, directory: str, *, is_only_journal: bool) -> Iterator[None]:
        """Sets a directory aside after an error, unless it may have the only copy of some edits."""
        try:
            yield
        except OSError as error:
            if is_only_journal or self._storage.edits_dirs == [directory]:
                raise
            self._fail(directory, error)

    async def _examine(self, path: str, first_txid: TxId, seen_txid: int) -> Copy:
        def read(offset: int, limit: int) -> bytes:
            return self._disk.read(path, offset=offset, limit=limit)

        def work() -> Copy:
            was_begun = seen_txid >= first_txid
            was_padded = self._disk.read_spare(path).endswith(PADDED)
            copy = examine(read, path, first_txid, was_begun=was_begun, was_padded=was_padded)
            return replace(copy, outlived=self._outlived(path, first_txid))

        return await self._disk.in_thread(path, work)

    def _outlived(self, path: str, first_txid: TxId) -> int:
        with suppress(OSError, ValueError):
            record = self._disk.read(f"{path.rpartition('/')[0]}/{OUTLIVED}", limit=64)
            txid, count = map(int, record.split())
            return count if txid == first_txid else 0
        return 0

    def _missing_copies(self, first_txid: TxId, found: Sequence[Copy]) -> Iterator[Copy]:
        """Yields the copies that are gone although they went on after others had failed."""
        for directory in self._storage.edits_dirs:
            path = f"{directory}/{CURRENT}/{files.inprogress_name(first_txid)}"
            if all(copy.path != path for copy in found) and not self._disk.exists(f"{path}.empty"):
                if outlived := self._outlived(path, first_txid):
                    flaw = CorruptData(path, None, "the file is missing")
                    yield Copy(path, None, flaw, is_damaged=True, outlived=outlived)

    def was_left_empty(self, first_txid: TxId) -> bool:
        """Returns whether a recovery has found this segment without any transaction."""
        name = f"{files.inprogress_name(first_txid)}.empty"
        return any(self._disk.exists(f"{d}/{CURRENT}/{name}") for d in self._storage.edits_dirs)

    async def _close_damaged(self, copy: Copy, first_txid: TxId, good_end: int) -> None:
        """Finalizes a damaged copy at `good_end`, the last txid of the good copies, so that the
        repair can replace it (R7). If its own valid ops reach further, it ends with those."""
        log.error("a copy of an unfinished segment is damaged: %s", copy.flaw)
        try:
            path = await self._close(copy, first_txid, max(good_end, copy.last_txid or 0))
        except OSError as error:
            log.error("the damaged copy can't be renamed: %s", error)
            self._storage.damage.add(copy.path, copy.flaw)
            return
        self._storage.damage.add(path, copy.flaw)
        if good_end < (copy.last_txid or 1):
            self._storage.damage.resolve(path)

    async def _close(self, copy: Copy, first_txid: TxId, last_txid: int) -> str:
        """Finalizes a copy at `last_txid`, or sets it aside if that is 0. Returns its new path."""
        target = f"{copy.path}.corrupt" if copy.is_damaged else f"{copy.path}.empty"
        if last_txid:
            target = f"{copy.path.rpartition('/')[0]}/{files.finalized_name(first_txid, last_txid)}"
            # A killed process may have left the last ops only in the page cache.
            with closing(self._disk.open(copy.path)) as file:
                await file.sync()
        await self._disk.rename(copy.path, target)
        return target

    # --- reading ---

    def read_from(self, first_txid: TxId) -> Iterator[tuple[str, bytes, TxId | None]]:
        """Yields the path, a piece and the last txid of the longest copy of each segment, for the
        pieces that reach `first_txid`. Each piece begins with the segment's header.

        After damage, the copy in the next directory is read, so a piece may repeat transactions.
        Raises CorruptData or OSError after the last good op if no copy is left. The torn tail of a
        segment that a recovery has closed is ignored.
        """
        for found, longest in self._storage.segments(first_txid):
            paths = (f"{d}/{CURRENT}/{found.name}" for d in self._storage.edits_dirs)
            copies = [longest, *(p for p in paths if p != longest and self._disk.exists(p))]
            for path in copies:
                try:
                    self._compare_headers(path, copies[-1])
                    for last_txid, data in self._pieces(path, found):
                        if last_txid >= first_txid:
                            yield path, data, found.last_txid
                    break
                except (CorruptData, OSError) as error:
                    if path == copies[-1] or not is_damage(error):
                        raise
                    log.error("reading another copy of a damaged segment: %s", error)
                    self._storage.damage.add(path, error)

    def _compare_headers(self, path: str, other: str) -> None:
        """Raises CorruptData if only the other copy has our layout. A header has no checksum."""
        read = partial(self._disk.read, limit=segment.HEADER_BYTES)
        if path != other and read(path) != segment.header() == read(other):
            raise CorruptData(path, 0, f"its header differs from that of {other}")

    def _pieces(self, path: str, found: files.SegmentFile) -> Iterator[tuple[int, bytes]]:
        with closing(self._disk.open_to_read(path)) as file:
            check_header(self._disk, path, file.read_at(0, segment.HEADER_BYTES))
            for scan, data in segment.pieces(file.read_at, path, last_txid_max=found.last_txid):
                if data:
                    yield scan.last_txid or 0, data
                if scan.damage is not None:
                    raise scan.damage
        if (scan.last_txid or 0) < (found.last_txid or 0):
            raise CorruptData(path, scan.end_offset, f"transaction {found.last_txid} is missing")

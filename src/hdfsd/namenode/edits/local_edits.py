"""Driver. Edit log segments in the NameNode's own directories (Hadoop's FileJournalManager).

With HA they are a second copy: start-up and standby read the shared journal. Without HA they are
the journal. A directory that fails is no longer used; if fewer than
`dfs.namenode.edits.dir.minimum` are left, or a required one has failed, EditsLost stops the
NameNode.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass

from hdfsd.base.errors import CorruptData, HdfsdError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.config.nameservices import JournalAddress, SharedEdits
from hdfsd.editlog import files, segment
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.ports.disk import AppendFile, Disk
from hdfsd.storage.upgrade_states import CURRENT

log = logging.getLogger(__name__)


class EditsLost(HdfsdError):
    """Too few edits directories are left; the message names each failed one with its reason."""


def may_sync_late(journal: SharedEdits | None) -> bool:
    """Returns whether a reply may precede the sync of the local copy: only if two or more
    JournalNodes have synced the edit by then."""
    return isinstance(journal, JournalAddress) and len(journal.nodes) > 1


@dataclass(slots=True)
class _OpenSegment:
    directory: str
    file: AppendFile
    end: int = 0
    """The bytes of header and operations; padding follows up to `size`."""
    size: int = 0

    def append(self, data: bytes) -> None:
        """Extends the file by whole blocks of padding if `data` does not fit."""
        while self.end + len(data) > self.size:
            self.file.write_at(self.size, segment.PADDING * segment.PREALLOCATION_BYTES)
            self.size += segment.PREALLOCATION_BYTES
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
        self._sync_timer: asyncio.TimerHandle | None = None
        self._late_sync: asyncio.Task[None] | None = None
        """The last sync that `_sync_timer` has started."""

    # --- writing ---

    async def start_segment(
        self, first_txid: TxId, layout_version: int = NAMENODE_LAYOUT_VERSION
    ) -> None:
        """Opens `edits_inprogress_N` everywhere with its header, preallocated and durable."""
        header = segment.header(layout_version)
        for directory in self._storage.edits_dirs:
            current = f"{directory}/{CURRENT}"
            path = f"{current}/{files.inprogress_name(first_txid)}"
            try:
                await self._disk.remove(path)
                part = _OpenSegment(directory, self._disk.create(path))
                part.append(header)
                await part.file.sync()
                await self._disk.sync_dir(current)
            except OSError as error:
                self._fail(directory, error)
                continue
            self._open.append(part)
        self._require_enough()

    async def write(self, data: bytes) -> None:
        """Appends whole frames and makes them durable."""
        self._append(data)
        await self._sync()
        self._require_enough()

    def write_behind(self, data: bytes, sync_delay_ms: int) -> None:
        """Appends whole frames, which then survive the end of this process, and syncs them later.
        If that sync loses too many directories, the next write raises EditsLost."""
        self._append(data)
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

    def _append(self, data: bytes) -> None:
        for part in list(self._open):
            try:
                part.append(data)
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
            try:
                part.file.truncate(part.end)
                await part.file.sync()
                part.file.close()
                await self._disk.rename(
                    f"{current}/{files.inprogress_name(first_txid)}",
                    f"{current}/{files.finalized_name(first_txid, last_txid)}",
                )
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

    async def recover_unclosed(self) -> None:
        """Finalizes the segments that an earlier process left open (recoverUnfinalizedSegments).

        A segment without a transaction is renamed `.empty`, an unreadable one `.corrupt`.
        """
        for directory in self._storage.edits_dirs:
            current = f"{directory}/{CURRENT}"
            for name in sorted(files.skip_finalized(self._disk.scan(current))):
                found = files.parse_segment(name)
                if found is not None and found.last_txid is None:
                    await self._recover(current, name, found.first_txid)

    async def _recover(self, current: str, name: str, first_txid: TxId) -> None:
        path = f"{current}/{name}"
        try:
            scanned = segment.scan_in_pieces(
                lambda offset, limit: self._disk.read(path, offset=offset, limit=limit), path
            )
        except CorruptData as error:
            log.error("renaming an unreadable segment to %s.corrupt: %s", name, error)
            await self._disk.rename(path, f"{path}.corrupt")
            return
        if scanned.last_txid is None:
            await self._disk.rename(path, f"{path}.empty")
            return
        if scanned.damage is not None:
            log.warning("ignoring incomplete data after the last transaction: %s", scanned.damage)
        target = f"{current}/{files.finalized_name(first_txid, scanned.last_txid)}"
        await self._disk.rename(path, target)

    # --- reading ---

    def read_from(self, first_txid: TxId) -> Iterator[tuple[str, bytes, TxId | None]]:
        """Yields the path, a piece and the last txid of the longest copy of each segment, for the
        pieces that reach `first_txid`. Each piece begins with the segment's header.

        Raises CorruptData after the last good op of a damaged segment. The torn tail of a segment
        that a recovery has closed is ignored.
        """
        for found, path in self._storage.segments(first_txid):
            with closing(self._disk.open_to_read(path)) as file:
                for scan, data in segment.pieces(file.read_at, path, last_txid_max=found.last_txid):
                    if data and (scan.last_txid or 0) >= first_txid:
                        yield path, data, found.last_txid
                    if scan.damage is not None:
                        raise scan.damage

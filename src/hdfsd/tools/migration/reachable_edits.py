"""Adapter. Reads the edits after an image from wherever this machine can, and changes nothing."""

from __future__ import annotations

import os
from collections.abc import AsyncGenerator, Iterator, Sequence
from contextlib import AsyncExitStack, suppress
from pathlib import Path

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import CorruptData, HdfsdError
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.ports.journal import EditsChunk
from hdfsd.base.storage.name_version import VERSION, parse_version
from hdfsd.base.storage.upgrade_states import SEEN_TXID
from hdfsd.daemons.real_ports import journal_reader_login, ports_of
from hdfsd.journal.editlog import files, segment
from hdfsd.namenode.edits.shared_journal import open_journal


def directories_of(
    settings: NameNodeSettings, namespace_id: int, *more: Path
) -> dict[Path, NamespaceInfo]:
    """Returns those of a NameNode's `current` directories and of `more` that hold the namespace."""
    found = {}
    own = (Path(one, "current") for one in (*settings.name_dirs, *settings.edits_dirs))
    for current in (*more, *own):
        with suppress(OSError, HdfsdError):
            info = parse_version((current / VERSION).read_bytes(), str(current))
            if info.storage.namespace_id == namespace_id:
                found[current] = info
    return found


class ReachableEdits:
    """Yields edits in order. Each source continues where the previous one has ended."""

    def __init__(self, image_txid: int) -> None:
        self.txid = image_txid
        """The last transaction that was yielded."""
        self.known_txid = image_txid
        """The last transaction that is known to exist."""
        self.obstacle = ""
        """The first reason why a source could not be read to its end."""

    async def from_journal(
        self, conf: Configuration, settings: NameNodeSettings, info: NamespaceInfo
    ) -> AsyncGenerator[EditsChunk]:
        """Reads the shared journal as a standby does, up to where it ends at the first call."""
        try:
            async with AsyncExitStack() as stack:
                ports = ports_of(conf, journal_reader_login(conf))
                stack.push_async_callback(ports.http_client.close)
                journal = open_journal(settings, info, ports, ports.user)
                stack.push_async_callback(journal.close)
                self.known_txid = await journal.newest_txid()
                while self.txid < self.known_txid:
                    chunk = await journal.edits(TxId(self.txid + 1))
                    if not chunk.count:
                        raise HdfsdError(f"it does not supply transaction {self.txid + 1}")
                    yield chunk
                    self.txid = chunk.last_txid
        except (HdfsdError, OSError) as error:
            self.obstacle = f"the shared journal can't be read: {error}"

    def from_directories(self, currents: Sequence[Path], *, is_copy: bool) -> Iterator[EditsChunk]:
        """Reads local segments. After damage, it continues in another directory's segment.

        `is_copy` means that the directories only mirror a shared journal, so an open segment may
        have edits that the journal has dropped. Such a segment is used only if it begins with the
        next transaction, and no later segment is read."""
        begun = max(map(_seen_txid, currents))
        found = [(one, at) for at in currents for one in files.segments_in(os.listdir(at))]
        found.sort(key=lambda pair: (pair[0].first_txid, pair[0].in_progress))
        ends = (one.last_txid or one.first_txid - 1 for one, _ in found)
        self.known_txid, damage = max(self.known_txid, begun - 1, *ends), ""
        for one, current in found:
            is_doubtful = is_copy and one.in_progress
            if one.first_txid > self.txid + 1:
                break
            last_txid = one.first_txid if is_doubtful else one.last_txid
            if last_txid is not None and last_txid <= self.txid:
                continue
            try:
                yield from self._from_file(_present_path(current, one), one.last_txid)
            except CorruptData as error:
                damage = f" ({error})"
            if is_doubtful:
                break
        if self.txid < self.known_txid and not self.obstacle:
            self.obstacle = f"no edits directory has an intact transaction {self.txid + 1}{damage}"

    def _from_file(self, path: Path, last_txid: int | None) -> Iterator[EditsChunk]:
        with open(path, "rb") as file:

            def read(offset: int, size: int) -> bytes:
                return os.pread(file.fileno(), size, offset)

            before = 0
            for scan, data in segment.pieces(read, str(path), last_txid_max=last_txid):
                count, before = scan.op_count - before, scan.op_count
                if scan.last_txid is not None and scan.last_txid > self.txid:
                    layout, offset = segment.read_header(data, str(path))
                    yield EditsChunk(TxId(scan.last_txid - count + 1), count, data[offset:], layout)
                    self.txid = scan.last_txid
                if scan.damage is not None:
                    raise scan.damage


def _seen_txid(current: Path) -> int:
    try:
        return int((current / SEEN_TXID).read_bytes())
    except OSError, ValueError:
        return 0


def _present_path(current: Path, listed: files.SegmentFile) -> Path:
    """Returns the path of a segment, which a running NameNode may have finalized by now."""
    path = current / listed.name
    if path.exists():
        return path
    now = files.segments_in(os.listdir(current), listed.first_txid)
    return next((current / one.name for one in now if one.first_txid == listed.first_txid), path)

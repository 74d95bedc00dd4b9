"""Adapter. `hdfsd namenode -recover`: skips damaged edits, and saves what is left as an image.

Questions, choices and exit codes are those of Hadoop's NameNode.doRecovery. The edits themselves
are not changed: the new image is later than all of them, so that no start reads them again. Unlike
Hadoop, it first keeps a copy of the name directories.
"""

from __future__ import annotations

import logging
import mmap
import os
import sys
import tempfile
from collections.abc import AsyncIterator, Iterator, Sequence
from dataclasses import dataclass
from hashlib import sha256
from typing import IO, cast

from hdfsd.base.config.nameservices import BookKeeperAddress, SharedDirectory
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError, HdfsdError, InvariantBroken, StorageError
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.daemons.namenode.kept_copies import back_up
from hdfsd.daemons.namenode.name_directories import FormatOptions, name_storage
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.process.forked_writer import ForkingSnapshotWriter
from hdfsd.io.prompt import confirm
from hdfsd.journal.bookkeeper.whole_segments import whole_segments
from hdfsd.journal.editlog import files
from hdfsd.journal.quorum.whole_segments import fetch_copies, finalized_segments
from hdfsd.namenode.background.loader import load_with_settings
from hdfsd.namenode.edits.edit_recovery import Choice, Edit, Question, not_applied, read_segment
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.edits.shared_journal import open_channels, open_ledgers
from hdfsd.namenode.history.histories import TOKEN_BYTES, Fork, op_to_originate
from hdfsd.namenode.history.mixed_histories import require_same_edits
from hdfsd.namenode.history.ways_back import WayBack
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.state.state import NameNodeState

log = logging.getLogger(__name__)

WARNING = (
    "You have selected Metadata Recovery mode.  This mode is intended to recover lost metadata on a"
    " corrupt filesystem.  Metadata recovery mode often permanently deletes data from your HDFS"
    " filesystem.  Please back up your edit log and fsimage before trying this!\n\n"
    "Are you ready to proceed? (Y/N)\n"
)


class _Quit(Exception):
    """The administrator has chosen to end without saving."""


class Administrator:
    """The administrator, who answers questions on the terminal (MetaRecoveryContext)."""

    def __init__(self, *, force: bool) -> None:
        """Takes the first choice for every question if `force` is set."""
        self._force = force
        self.skipped: list[tuple[int, bool]] = []
        """The transaction before each question, and whether the edits after it were read."""

    def continues(self, question: Question, txid: int = 0) -> bool:
        """Asks a question about the edits after `txid`, and returns False if no more edits are to
        be read. Raises _Quit."""
        log.error("%s", question.problem)
        choice = self._choice(question.prompt)
        if choice is Choice.QUIT:
            raise _Quit
        self._force |= choice is Choice.ALWAYS
        self.skipped.append((txid, choice is not Choice.STOP))
        return choice is not Choice.STOP

    def _choice(self, prompt: str) -> Choice:
        while True:
            sys.stderr.write(prompt)
            sys.stderr.flush()
            if self._force:
                print(f"automatically choosing {Choice.CONTINUE.value}", flush=True)
                return Choice.CONTINUE
            line = sys.stdin.readline()
            if not line:
                return Choice.QUIT  # Hadoop would ask for ever.
            try:
                return Choice(line.strip().lower())
            except ValueError:
                sys.stderr.write("I'm sorry, I cannot understand your response.\n")


async def recover(
    settings: NameNodeSettings, options: FormatOptions, ports: RealPorts, user: str
) -> int:
    """Loads the newest image and the edits after it, as far as they can be read, and saves a new
    image."""
    if options != FormatOptions(force=options.force):
        raise ConfigError("namenode -recover takes no option but -force")
    if not confirm(WARNING):
        print("Recovery aborted at user request.\n", file=sys.stderr)
        return 0
    storage = name_storage(settings, ports)
    storage.lock_existing()
    try:
        info = storage.read_info()
        if settings.journal is None:
            await require_same_edits(ports.disk, storage)
        for directory in storage.all_dirs:
            print(f"{directory}: copied to {back_up(directory)}", file=sys.stderr)
        state = load_with_settings(settings, ports, user, storage, info)
        first_txid = TxId(state.applied_txid + 1)
        administrator = Administrator(force=options.force)
        reading = True
        async for segment in segments_from(first_txid, settings, info, ports, user):
            reading = _replay(
                state, segment.copies, segment.last_txid, administrator if reading else None
            )
        last_txid = state.applied_txid
        if settings.journal is None:
            # Transaction ids are never used twice, even if the last segment is lost.
            last_txid = max(last_txid, storage.read_seen_txid())
        if administrator.skipped:
            # NameNodes that have skipped the same edits get the same history. The segment that
            # follows may exist already.
            token = sha256(repr(administrator.skipped).encode()).digest()[:TOKEN_BYTES].hex()
            apply(state.namespace, op_to_originate(Fork(last_txid + 1, token)))
        apply(state.namespace, WayBack().op)
        for _ in state.free_snapshot_states():
            pass
        await storage.save_image(
            last_txid,
            lambda: save(
                state.namespace,
                ImageHeader(info.storage.namespace_id, last_txid),
                settings.checkpoint.codec,
            ),
            ForkingSnapshotWriter(),
            before_publishing=_nothing,
        )
        await storage.write_seen_txid(last_txid)
        local = LocalEdits(disk=ports.disk, storage=storage, directories_min=0)
        await local.recover_unclosed()
    except _Quit:
        log.error("Exiting on user request.")
        return 0
    except (HdfsdError, OSError) as error:
        log.info("RECOVERY FAILED: %s", error)
        raise
    finally:
        storage.unlock()
    log.info("RECOVERY COMPLETE")
    return 0


async def _nothing() -> None:
    """Does nothing, because there are no writers to wait for."""


def _replay(
    state: NameNodeState,
    copies: Sequence[tuple[str, bytes]],
    last_txid: TxId | None,
    administrator: Administrator | None,
) -> bool:
    """Applies the edits of a segment. Returns False once the administrator chooses to stop. Without
    an administrator, the edits are skipped."""
    next_txid = TxId(state.applied_txid + 1)
    for found in read_segment(copies, next_txid=next_txid, last_txid=last_txid):
        if administrator is None:
            if isinstance(found, Edit):
                state.applied_txid = found.txid
        elif isinstance(found, Question):
            if not administrator.continues(found, state.applied_txid):
                administrator = None
        elif (question := _apply(state, found)) and not administrator.continues(
            question, found.txid - 1
        ):
            administrator = None
    state.applied_txid = max(state.applied_txid, last_txid or TxId(0))
    return administrator is not None


def _apply(state: NameNodeState, edit: Edit) -> Question | None:
    """Applies one edit, or returns a question if that fails."""
    state.applied_txid = TxId(edit.txid - 1)
    try:
        state.replay(edit.op, edit.txid, 0)
    except (HdfsdError, InvariantBroken, LookupError, ValueError) as error:
        state.applied_txid = edit.txid
        return not_applied(edit, error)
    return None


# --- the edits to read, with all copies of each segment ---
#
# Without HA they are in the edits directories. With HA they are in the shared journal, of which
# only finalized segments are read, as in Hadoop: the next active NameNode closes the last one. A
# repair searches damaged segments at any offset, so it maps their files instead of loading them.


@dataclass(frozen=True, slots=True)
class DamagedSegment:
    """A segment with the name and content of each copy."""

    last_txid: TxId | None
    """The last transaction id in the segment's name, or None if it was not finalized."""
    copies: Sequence[tuple[str, bytes]]


async def segments_from(
    txid: TxId, settings: NameNodeSettings, info: NamespaceInfo, ports: RealPorts, user: str
) -> AsyncIterator[DamagedSegment]:
    """Yields the segments that reach `txid` or later, in order. Raises QuorumLost, IOFault and
    OSError."""
    journal = settings.journal
    if journal is None:
        for found in _from_directories(ports.disk, settings.edits_dirs, txid, unfinished=True):
            yield found
    elif isinstance(journal, SharedDirectory):
        for found in _from_directories(ports.disk, [journal.path], txid, unfinished=False):
            yield found
    elif isinstance(journal, BookKeeperAddress):
        ledgers = open_ledgers(journal, settings, info, ports)
        try:
            async for last_txid, name, content in whole_segments(ledgers.client, txid, _spooled):
                yield DamagedSegment(last_txid, [(name, content)])
        finally:
            await ledgers.close()
    else:
        channels = open_channels(journal, settings, info, ports, user)
        try:
            for (first, last), nodes in (await finalized_segments(channels, txid)).items():
                copies = await fetch_copies(channels, ports.http_client, first, nodes, _spooled)
                yield DamagedSegment(last, copies)
        finally:
            await channels.close()


def _from_directories(
    disk: Disk, directories: Sequence[str], txid: TxId, *, unfinished: bool
) -> Iterator[DamagedSegment]:
    ends: dict[TxId, TxId | None] = {}
    paths: dict[TxId, list[str]] = {}
    for directory in directories:
        for name in disk.list(f"{directory}/{CURRENT}"):
            segment = files.parse_segment(name)
            if segment is None or (segment.in_progress and not unfinished):
                continue
            first = segment.first_txid
            ends[first] = segment.last_txid or ends.get(first)
            paths.setdefault(first, []).append(f"{directory}/{CURRENT}/{name}")
    for first in sorted(paths):
        last = ends[first]
        if last is None or last >= txid:
            copies = [(path, _content(path)) for path in paths[first]]
            yield DamagedSegment(last, copies)


def _content(path: str) -> bytes:
    with open(path, "rb") as file:
        return _mapped(file)


async def _spooled(pieces: AsyncIterator[bytes]) -> bytes:
    """Maps a download through a temporary file. Raises StorageError if that can't be written."""
    try:
        with tempfile.TemporaryFile() as file:
            async for piece in pieces:
                file.write(piece)
            file.flush()
            return _mapped(file)
    except OSError as error:
        raise StorageError(f"can't copy a segment into $TMPDIR: {error}") from error


def _mapped(file: IO[bytes]) -> bytes:
    """Returns a mapping that outlives the open file. Its slices are bytes."""
    if file.seek(0, os.SEEK_END) == 0:
        return b""
    return cast(bytes, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ))

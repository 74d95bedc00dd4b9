"""Adapter. The edits that `hdfsd namenode -recover` reads, with all copies of each segment.

Without HA they are in the edits directories. With HA they are in the shared journal, of which only
finalized segments are read, as in Hadoop: the next active NameNode closes the last one.
A repair searches damaged segments at any offset, so it maps their files instead of loading them.
"""

from __future__ import annotations

import mmap
import os
import tempfile
from collections.abc import AsyncIterator, Iterator, Sequence
from dataclasses import dataclass
from typing import IO, cast

from hdfsd.base.config.nameservices import BookKeeperAddress, SharedDirectory
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import StorageError
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.journal.bookkeeper.whole_segments import whole_segments
from hdfsd.journal.editlog import files
from hdfsd.journal.quorum.whole_segments import fetch_copies, finalized_segments
from hdfsd.namenode.edits.shared_journal import open_channels, open_ledgers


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

"""Adapter. Records in a NameNode's name directories where its edits are (P1).

A NameNode that is started with another `dfs.namenode.shared.edits.dir`, or without it, would begin
with what is there and lose the rest. So it starts only after `-initializeSharedEdits` has moved the
edits. Hadoop's NameNode neither writes nor reads this record.

After a change of the JournalNodes, a second record names the new ones, because a running NameNode
keeps the configuration that it started with.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from functools import partial

from hdfsd.base.config.nameservices import (
    LOCAL,
    LOCATION,
    SHARED_EDITS,
    BookKeeperAddress,
    JournalAddress,
    parse_shared_edits,
)
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError, HdfsdError
from hdfsd.base.ids import Address
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.small_files import seal_of, unflipped_unless_edited
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.namenode.server import NameNodeServer
from hdfsd.namenode.storage.damage import is_damage

log = logging.getLogger(__name__)

MEMBERS = f"{LOCATION}-members"
LOCATION_BYTES_MAX = 1 << 14
POLL_S = 0.5
PROGRESS_S = 5
LAST_RECORD_MS = 2_000
"""How long a NameNode that stops waits for its disks to record its progress."""


def configured_location(settings: NameNodeSettings) -> str:
    return settings.shared_edits or LOCAL


def recorded_location(settings: NameNodeSettings, disk: Disk, name: str = LOCATION) -> str | None:
    """Returns the location of the edits in the record of this name, or None without that record."""
    return next(filter(None, (_read(disk, path) for path in _paths(settings, name))), None)


def _read(disk: Disk, path: str) -> str | None:
    """Returns the content of one record, or None if it is missing or damaged (R7)."""
    if not disk.exists(path):
        return None
    try:
        raw = disk.read(path, limit=LOCATION_BYTES_MAX)
    except OSError as error:
        if not is_damage(error):
            raise
        log.warning("ignoring a damaged record: %s", error)
        return None
    if b"\0" in raw or raw != unflipped_unless_edited(disk, path, raw):
        log.warning("ignoring the damaged record %s", path)
        return None
    return raw.decode(errors="replace").strip()


async def record_location(settings: NameNodeSettings, disk: Disk, location: str) -> None:
    for path in filter(disk.exists, _paths(settings, MEMBERS)):
        await disk.remove(path)
    await _write(settings, disk, LOCATION, location)


async def _write(settings: NameNodeSettings, disk: Disk, name: str, location: str) -> None:
    for path in _paths(settings, name):
        with suppress(FileNotFoundError):
            await disk.write_atomic(path, data := f"{location}\n".encode())
            await disk.in_thread(path, partial(disk.keep_spare, path, seal_of(data)))


def _paths(settings: NameNodeSettings, name: str = LOCATION) -> list[str]:
    directories = dict.fromkeys([*settings.name_dirs, *settings.edits_dirs])
    return [f"{directory}/{CURRENT}/{name}" for directory in directories]


def is_same_journal(one: str, other: str) -> bool:
    """Returns whether two URIs name one journal. One common server is enough, because JournalNodes
    and ZooKeeper servers may be replaced one at a time."""
    (name, servers), (other_name, others) = _name_and_servers(one), _name_and_servers(other)
    return name == other_name and (servers == others or not servers.isdisjoint(others))


def have_same_name(one: str, other: str) -> bool:
    """Returns whether two URIs may name one journal whose servers have moved. If they are two
    journals after all, the configured servers report that they are not formatted."""
    return _name_and_servers(one)[0] == _name_and_servers(other)[0]


def _name_and_servers(location: str) -> tuple[object, frozenset[Address]]:
    """Returns the name of a journal and its servers. A journal in a directory has no servers."""
    try:
        journal = parse_shared_edits(SHARED_EDITS, location)
    except HdfsdError:
        return location, frozenset()
    if isinstance(journal, JournalAddress):
        return (JournalAddress, journal.journal_id), frozenset(journal.nodes)
    if isinstance(journal, BookKeeperAddress):
        return (BookKeeperAddress, journal.path), frozenset(journal.servers)
    return journal, frozenset()


def check_location(settings: NameNodeSettings, disk: Disk) -> None:
    """Raises ConfigError if the edits are not where the configuration says."""
    recorded, configured = recorded_location(settings, disk), configured_location(settings)
    if recorded is None or have_same_name(recorded, configured):
        return
    there = "its own directories" if recorded == LOCAL else recorded
    here = f"{SHARED_EDITS} is {configured}" if configured != LOCAL else f"{SHARED_EDITS} is unset"
    others = ", then `hdfsd namenode -bootstrapStandby` on each other one" if settings.ha else ""
    raise ConfigError(
        f"the edits of this NameNode are in {there}, but {here}: to move them, stop all NameNodes"
        f" and run `hdfsd namenode -initializeSharedEdits` on one of them{others}. If they are"
        f" there already, delete {_paths(settings)[0]}"
    )


async def keep_recorded(daemon: NameNodeServer, settings: NameNodeSettings, disk: Disk) -> None:
    """Records the configured journal once the NameNode has read or written a transaction there."""
    location, state = configured_location(settings), daemon.state
    if state is None or all(_read(disk, path) == location for path in _paths(settings)):
        return
    loaded_txid = state.applied_txid if settings.journal is not None else -1
    while state.applied_txid <= loaded_txid:  # noqa: ASYNC110 - nothing depends on the moment
        await asyncio.sleep(POLL_S)
    try:
        await record_location(settings, disk, location)
        # That has removed the record of the members, so `keep_members` must write it again.
        daemon.known_members.changed.set()
    except OSError as error:
        log.warning("can't record where the edits are: %s", error)


async def keep_members(daemon: NameNodeServer, settings: NameNodeSettings, disk: Disk) -> None:
    """Records the JournalNodes whenever the NameNode learns of a change."""
    known, journal = daemon.known_members, settings.journal
    if not isinstance(journal, JournalAddress):
        return
    while True:
        await known.changed.wait()
        known.changed.clear()
        if known.record is not None:
            with suppress(OSError):  # The next edit sets a failed directory aside.
                await _write(settings, disk, MEMBERS, known.record.uri(journal.journal_id))


async def keep_progress(daemon: NameNodeServer) -> None:
    """Records periodically how far the shared journal reaches (P19)."""
    while True:
        await asyncio.sleep(PROGRESS_S)
        await daemon.lifecycle.record_progress()

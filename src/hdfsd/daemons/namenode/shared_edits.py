"""Adapter. `hdfsd namenode -initializeSharedEdits`: moves the edits to the configured journal.

The name directories record where the edits are: in another shared journal of any kind, or in this
NameNode's own directories. Without a configured journal, the edits move to those directories.
Nothing is overwritten before the source is known to be complete, and to be another journal (P20).
"""

from __future__ import annotations

import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from contextlib import asynccontextmanager
from dataclasses import replace
from itertools import zip_longest

from hdfsd.base.config.nameservices import (
    LOCAL,
    SHARED_EDITS,
    JournalAddress,
    SharedEdits,
    parse_shared_edits,
)
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import (
    ConfigError,
    CorruptData,
    HdfsdError,
    QuorumLost,
    StorageError,
)
from hdfsd.base.ids import Epoch, NamespaceInfo, TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.journal import Journal, LeftJournal
from hdfsd.base.storage.small_files import check_header
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.daemons.namenode.copied_edits import (
    OwnDirectories,
    copy_file,
    copy_journal,
    needed_segments,
)
from hdfsd.daemons.namenode.edits_location import (
    MEMBERS,
    configured_location,
    have_same_name,
    is_same_journal,
    record_location,
    recorded_location,
)
from hdfsd.daemons.namenode.name_directories import FormatOptions, may_destroy, name_storage
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.journal.editlog import files, segment
from hdfsd.journal.editlog.codec import LAYOUT_WITH_LENGTH
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.edits.shared_journal import open_journal, write_empty_segment
from hdfsd.namenode.history.histories import CURE, OtherHistory, difference
from hdfsd.namenode.history.image_history import history_in
from hdfsd.namenode.history.mixed_histories import history_after, require_same_edits
from hdfsd.namenode.history.reached_txid import reached_txid, require_reached
from hdfsd.namenode.history.same_history import newest_history
from hdfsd.namenode.history.way_back_marks import is_way_back_marked, mark_way_back
from hdfsd.namenode.storage.name_directories import NameStorage


async def initialize_shared_edits(
    settings: NameNodeSettings, options: FormatOptions, ports: RealPorts, user: str
) -> int:
    """Formats the configured journal and copies the edits since this NameNode's images to it."""
    source = options.source or recorded_location(settings, ports.disk) or LOCAL
    if is_same_journal(source, configured_location(settings)):
        if settings.journal is None:
            raise ConfigError(
                f"-initializeSharedEdits needs {SHARED_EDITS}: the edits are in this NameNode's own"
                " directories already. If they are in a shared journal, name it with -from"
            )
        source = LOCAL  # The journal is made anew, for example after its disks were lost.
    elif not options.source:
        members = recorded_location(settings, ports.disk, MEMBERS) or source
        source = members if have_same_name(source, members) else source
    storage = name_storage(settings, ports)
    storage.lock_existing()
    try:
        move = _Move(settings, options, ports, user, storage)
        if source == LOCAL:
            done = await move.from_own_directories()
        elif await move.is_target(source):
            done = await move.has_arrived() or await move.from_own_directories()
        else:
            done = await move.from_journal(source)
        if done:
            await record_location(settings, ports.disk, configured_location(settings))
    finally:
        storage.unlock()
    return 0 if done else 1


class _Move:
    """One move of a NameNode's edits. The methods return whether the user agreed to it."""

    def __init__(
        self,
        settings: NameNodeSettings,
        options: FormatOptions,
        ports: RealPorts,
        user: str,
        storage: NameStorage,
    ) -> None:
        self._settings = settings
        self._options = options
        self._ports = ports
        self._user = user
        self._storage = storage
        self._info: NamespaceInfo = storage.read_info()
        self._local = LocalEdits(
            disk=ports.disk, storage=storage, directories_min=settings.edits_dirs_min
        )

    async def is_target(self, uri: str) -> bool:
        """Returns whether `uri` is the configured journal under another name, such as the retired
        JournalNodes or another path. A running NameNode can no longer write there afterwards."""
        if self._settings.journal is None:
            return False
        try:
            async with self._opened(uri) as old:
                if await old.is_moved():
                    return False
                last_txid = await old.recover()
        except QuorumLost as error:
            if have_same_name(uri, configured_location(self._settings)) and await self._changed():
                return True  # The retired JournalNodes were stopped.
            raise HdfsdError(
                f"{error}. If the journal has other servers by now, name them with -from"
            ) from error
        try:
            async with self._opened() as target:
                if await target.newest_txid() != last_txid or await target.is_moved():
                    return False
            before = await self._claim(uri)
            await self._claim()
        except HdfsdError:
            return False  # The source has just accepted a writer, so this is another journal.
        # Each writer of a closed journal takes the next epoch, so a gap shows the target's writer.
        return await self._claim(uri) > before + 1

    async def _claim(self, uri: str | None = None) -> Epoch:
        async with self._opened(uri) as journal:
            await journal.recover()
            return journal.epoch

    async def _changed(self) -> bool:
        """Returns whether the configured JournalNodes got their journal by a change of the set."""
        async with self._opened() as target:
            if not isinstance(target, QuorumJournal) or not await target.has_data():
                return False
            return target.channels.known.record is not None and not await target.is_moved()

    async def has_arrived(self) -> bool:
        """Returns whether the configured journal has all that this NameNode has seen."""
        async with self._opened() as journal:
            last_txid = await journal.recover()
        if last_txid < reached_txid(self._ports.disk, self._storage):
            return False
        print(
            f"The edits are in {configured_location(self._settings)} already, up to transaction"
            f" {last_txid}. Nothing was formatted.",
            file=sys.stderr,
        )
        return True

    async def from_own_directories(self) -> bool:
        """Copies the local edits. They must be complete, which they are not after a time as a
        standby."""
        if recorded_location(self._settings, self._ports.disk) in (None, LOCAL):
            await require_same_edits(self._ports.disk, self._storage)
        await self._local.recover_unclosed(is_only_journal=True)
        first_txid = TxId((self._storage.newest_image_txid() or TxId(0)) + 1)
        ends = _ends_without_gap(self._ports.disk, self._storage, first_txid)
        last_txid = max(ends.values(), default=TxId(first_txid - 1))
        self._require_reached(
            "this NameNode's own copy of the edits",
            last_txid,
            "Run this on the NameNode that was active last, or name a journal with -from",
        )
        async with self._opened() as journal:
            await self._refuse_other_history(journal, ends)
            # A lost journal may have had edits that this NameNode has not seen.
            goes_back = recorded_location(self._settings, self._ports.disk) not in (None, LOCAL)
            goes_back |= is_way_back_marked(self._ports.disk, self._storage)

            async def begin() -> None:
                if goes_back:
                    await mark_way_back(self._ports.disk, self._storage)
                # The journal looks finished as soon as it is formatted. Until its edits are copied,
                # this record says that they are still in the local directories.
                await record_location(self._settings, self._ports.disk, LOCAL)

            if not await self._format(journal, last_txid, goes_back=goes_back, begin=begin):
                return False
            for path, end_txid in ends.items():
                await copy_file(journal, path, _reader(self._ports.disk, path), end_txid)
            if last_txid and not ends:
                # No NameNode becomes active on a journal that ends before its image.
                await write_empty_segment(journal, first_txid)
        return True

    async def _refuse_other_history(self, journal: Journal, paths: Iterable[str]) -> None:
        """Raises OtherHistory if the journal has had a rewind that the newest image and these
        segments have missed (P24)."""
        try:
            theirs = await newest_history(journal)
        except HdfsdError, OSError:
            return  # The journal is not formatted, or `_format` reports that it can't be read.
        if theirs is None:
            return
        image = self._storage.images()[0]
        own = history_in(self._storage.read_image(image), image.path)
        own = history_after(self._ports.disk, own, paths)
        if not own.may_follow(theirs):
            error = difference(own, f"the journal has {theirs.describe()}")
            raise OtherHistory(f"Nothing was formatted: {error}. {CURE}")

    async def from_journal(self, uri: str) -> bool:
        print(
            f"Moving the edits from {parse_shared_edits('-from', uri).describe()}", file=sys.stderr
        )
        async with self._opened(uri) as old:
            # After `recover`, no running NameNode can write there.
            is_moved = await old.is_moved()  # An earlier attempt was interrupted at its end.
            last_txid = await (old.newest_txid() if is_moved else old.recover())
            self._require_reached(
                uri,
                last_txid,
                "Name a newer journal with -from, or this NameNode's own copy"
                f" with `-from {LOCAL}`",
            )
            images = [image.txid for image in self._storage.images()]
            await needed_segments(old, images=images, last_txid=last_txid)
            if self._settings.journal is None:
                own = OwnDirectories(self._ports.disk, self._storage, self._local)
                await copy_journal(old, own, images=images, last_txid=last_txid)
            else:
                async with self._opened() as journal:
                    if is_moved and await _is_moved(journal):
                        raise StorageError(
                            "the edits were moved away from both journals, which may be the same"
                            " one: name the journal that has them with -from. Nothing was changed"
                        )
                    epoch = old.epoch if isinstance(old, QuorumJournal) else None
                    if not await self._format(journal, last_txid, former_epoch=epoch):
                        return False
                    await copy_journal(old, journal, images=images, last_txid=last_txid)
                    if (found := await journal.newest_txid()) != last_txid:
                        raise HdfsdError(
                            f"copied transactions up to {found}, not {last_txid}: try again"
                        )
            if not is_moved:
                # The mark also stops a NameNode that is started with the old configuration.
                await old.mark_moved(self._successor())
        return True

    def _require_reached(self, what: str, last_txid: TxId, remedy: str) -> None:
        require_reached(self._ports.disk, self._storage, what, last_txid, remedy=remedy)

    def _successor(self) -> str:
        if self._settings.journal is not None:
            return configured_location(self._settings)
        return f"the directories of the NameNode at {self._settings.addresses.rpc}"

    @asynccontextmanager
    async def _opened(self, uri: str | None = None) -> AsyncIterator[LeftJournal]:
        """Provides the journal at `uri`, or the configured one."""
        settings = self._settings
        if uri is not None:
            settings = replace(settings, journal=_source_at(uri, settings))
        journal = open_journal(settings, self._info, self._ports, self._user)
        try:
            yield journal
        finally:
            await journal.close()

    async def _format(
        self,
        journal: Journal,
        last_txid: TxId,
        *,
        goes_back: bool = False,
        former_epoch: Epoch | None = None,
        begin: Callable[[], Awaitable[None]] | None = None,
    ) -> bool:
        """Formats the journal if the user agrees. `begin` is called before the first change."""
        existing = ["the shared edits"] if await journal.has_data() else []
        if existing:
            # Unlike those of the format, these connections reach only this cluster's JournalNodes.
            async with self._opened() as own:
                await _refuse_loss(own, last_txid)
        if not may_destroy(existing, self._options):
            return False
        if begin is not None:
            await begin()
        await journal.format(self._info, force=bool(existing))
        if goes_back and isinstance(journal, QuorumJournal):
            await journal.begin_era()
        elif former_epoch and isinstance(journal, QuorumJournal):
            await journal.continue_epochs(former_epoch)
        await journal.recover()
        return True


def _source_at(uri: str, settings: NameNodeSettings) -> SharedEdits:
    """Parses the URI of a former journal. Its names are resolved if the site file says so."""
    source = parse_shared_edits("-from", uri)
    if isinstance(source, JournalAddress) and settings.resolves_journals:
        return replace(source, is_resolved=True)
    return source


def _reader(disk: Disk, path: str) -> Callable[[int, int], bytes]:
    return lambda offset, limit: disk.read(path, offset=offset, limit=limit)


def _own_segments(disk: Disk, storage: NameStorage) -> Iterator[tuple[str, TxId]]:
    """Yields the path and last txid of the longest copy of each closed segment. A segment ends
    before the next one: a recovery has dropped the rest, which was never acknowledged."""
    copies = sorted(
        (found.first_txid, found.last_txid, f"{directory}/{CURRENT}/{name}")
        for directory in storage.edits_dirs
        for name in disk.list(f"{directory}/{CURRENT}")
        if (found := files.parse_segment(name)) and found.last_txid is not None
    )
    for (first, last, path), following in zip_longest(copies, copies[1:]):
        if following is None:
            yield path, last
        elif following[0] > first:
            yield path, min(last, TxId(following[0] - 1))


def _ends_without_gap(disk: Disk, storage: NameStorage, first_txid: TxId) -> dict[str, TxId]:
    """Returns the last txid of each local segment from `first_txid` on, by path. Raises CorruptData
    at a gap, as Hadoop does when it loads the edits before it copies them."""
    next_txid, ends = first_txid, dict[str, TxId]()
    for path, end_txid in _own_segments(disk, storage):
        if end_txid < first_txid:
            continue
        check_header(disk, path, disk.read(path, limit=segment.HEADER_BYTES))
        scanned = segment.scan_in_pieces(_reader(disk, path), path, last_txid_max=end_txid)
        if scanned.first_txid is None or scanned.last_txid is None:
            continue
        if scanned.layout_version > LAYOUT_WITH_LENGTH:
            raise CorruptData(path, 0, f"layout {scanned.layout_version} is too old to be copied")
        if scanned.first_txid > next_txid:
            raise CorruptData(
                path,
                None,
                f"it begins with txid {scanned.first_txid}, and txid {next_txid} is in no segment"
                " of this NameNode: another one wrote meanwhile. Nothing was changed. Name the"
                " shared journal that they used with -from, for example"
                " `hdfsd namenode -initializeSharedEdits -from qjournal://host:8485/journal-id`",
            )
        ends[path], next_txid = scanned.last_txid, TxId(scanned.last_txid + 1)
    return ends


async def _is_moved(journal: LeftJournal) -> bool:
    try:
        return await journal.is_moved()
    except HdfsdError:
        return False  # The journal is not formatted yet.


async def _refuse_loss(journal: Journal, last_txid: TxId) -> None:
    """Raises StorageError if the journal has transactions that its new content would lack."""
    try:
        newest = await journal.newest_txid()
    except (HdfsdError, OSError) as error:
        print(f"Can't read the shared edits: {error}", file=sys.stderr)
        return
    if newest > last_txid:
        raise StorageError(
            f"The shared edits hold transactions up to {newest}, this NameNode up to {last_txid}:"
            " those between would be lost, so nothing was formatted. Start the NameNode on them as"
            " they are. To discard them, move the journal's data away first"
        )

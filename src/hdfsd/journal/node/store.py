"""Driver. Loads the state of one journal from its directory and executes effects in order (J1, J3,
J4, J6, R3, R4, R6).

The effects are ordered so that a crash between two of them breaks no promise. Appends are written
at once and made durable by `sync`, so that several can share one fdatasync.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from contextlib import ExitStack, suppress

from hdfsd.base.config.nameservices import JOURNAL_SIZE_MAX
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import INVALID_TXID, Address, Epoch, StorageInfo, TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import AppendFile, Disk, DiskLock, ReadFile
from hdfsd.base.ports.http import HttpClient
from hdfsd.base.storage import upgrade_states as upgrade
from hdfsd.base.storage.long_lists import select
from hdfsd.base.storage.small_files import check_header, read_healed
from hdfsd.base.storage.version_file import date_comment
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.segment import HEADER_BYTES, PADDING, PREALLOCATION_BYTES, header
from hdfsd.journal.editlog.segment_end import SegmentEnd
from hdfsd.journal.history.lineage import LINEAGE_FILE
from hdfsd.journal.history.lineage_file import read_lineage, write_lineage
from hdfsd.journal.node import inventory, layout, stored_segments
from hdfsd.journal.node.download import Downloader
from hdfsd.journal.node.effects import (
    Append,
    CloseSegment,
    DropAccepted,
    Effect,
    EndLearning,
    FetchSegment,
    FinalizeSegment,
    FinalizeUpgrade,
    Format,
    InstallFetched,
    InstallSynced,
    KeepDamaged,
    KeepVerified,
    NoteCommitted,
    OpenSegment,
    PersistAccepted,
    PersistLineage,
    PersistPlace,
    PersistPromise,
    PersistSize,
    PersistWriterEpoch,
    PreUpgrade,
    PurgeBelow,
    Rollback,
    SetAside,
    Upgrade,
)
from hdfsd.journal.node.inventory import FileEnd, Inventory
from hdfsd.journal.node.inventory_file import InventoryFile
from hdfsd.journal.node.state import NO_EPOCH, Accepted, JournalState, Place, Segment

log = logging.getLogger(__name__)

READ_BYTES = 1 << 20
_PADDING_BLOCK = PADDING * PREALLOCATION_BYTES


class JournalStore:
    """The directory `<edits dir>/<journal id>`, which the store owns while it holds the lock."""

    def __init__(
        self,
        root: str,
        *,
        disk: Disk,
        http: HttpClient,
        clock: Clock,
        directory_mode: int = 0o700,
        fetch_timeout_ms: int = 60_000,
        preallocation_bytes: int = PREALLOCATION_BYTES,
        fetch_bandwidth: int = 0,
        sizes: Sizes = ORDINARY,
    ) -> None:
        self.sizes = sizes
        self.root = root
        self.current = f"{root}/{layout.CURRENT}"
        self.layout_version = 0
        """The layout version of the open segment."""
        self.is_superseded: Callable[[Epoch], bool] = lambda epoch: False
        """Whether a writer with a later epoch than this one is waiting for the journal."""
        self.check_disk: Callable[[], None] = lambda: None
        """A function that raises StorageError if the directory must not be formatted."""
        self.configured: frozenset[Address] = frozenset()
        self.declared_size = 0
        """`configured` has the JournalNodes that the site file names for this journal, and
        `declared_size` is the number of JournalNodes that the site file states."""
        self._disk = disk
        self.clock = clock
        self._mode = directory_mode
        self._padding_block = _PADDING_BLOCK[:preallocation_bytes]
        self._downloader = Downloader(
            disk=disk,
            http=http,
            clock=clock,
            timeout_ms=fetch_timeout_ms,
            bandwidth=fetch_bandwidth,
        )
        self._inventory = InventoryFile(disk, self.current)
        self._lock: DiskLock | None = None
        self._file: AppendFile | None = None
        self._offset = 0
        self._size = 0
        self._is_quick = False
        """Whether the disk is fast, so that the next sync is tried without a thread."""
        self._committed_file: AppendFile | None = None

    @property
    def free_bytes(self) -> int | None:
        """The space for more edits, or None if the directory does not exist yet or can't be
        written."""
        try:
            return self._disk.free_bytes(self.root)
        except OSError:
            return None

    # Loading

    async def load(self) -> JournalState:
        """Closes open files and reads the state from disk. Raises CorruptData or StorageError."""
        self._close_files()
        self._inventory = InventoryFile(self._disk, self.current)
        if not self._disk.is_dir(self.root):
            return JournalState()
        if self._lock is None:
            self._lock = self._disk.lock(self.root)
        await self._repair()
        siblings = self._directories().present
        if not self._disk.is_dir(self.current):
            return JournalState(siblings=siblings)
        await self._make_names_durable()
        names = self._disk.list(self.current)
        if layout.VERSION not in names:
            return JournalState(
                has_data=not layout.is_unfinished_format(names),
                has_edits=any(map(files.parse_segment, names)),
                has_current=True,
                siblings=siblings,
            )
        await self._heal_small_files()
        await self._inventory.load()
        await self._inventory.restore_small_files()
        state = JournalState(
            storage=self._read_version(self.current),
            has_data=True,
            has_current=True,
            siblings=siblings,
            previous=self._read_previous() if upgrade.PREVIOUS in siblings else None,
            promised=Epoch(self._read_long(layout.LAST_PROMISED_EPOCH)),
            writer_epoch=Epoch(self._read_long(layout.LAST_WRITER_EPOCH)),
            accepted=self._read_accepted(),
            learn_until=TxId(self._read_long(layout.LEARNING_UNTIL)) or None,
            size=self._read_size(),
        )
        state.committed = await self._read_committed()
        if layout.MEMBERS in names:
            where = f"{self.current}/{layout.MEMBERS}"
            state.place = layout.parse_place(self._read_small(layout.MEMBERS), where)
        if self._inventory.was_outdated:
            await self._forget_former_set(state)
        if await self._roll_forward(names, state):
            names = self._disk.list(self.current)
        await self._load_segments(names, state)
        lineage = read_lineage(self._disk, self.current)
        # The file is outdated if Hadoop or an earlier release has served a later writer.
        if lineage.epoch > state.writer_epoch or lineage.begun_epoch == state.writer_epoch:
            state.lineage = lineage.up_to(state.highest_txid, ends_segment=state.ends_finalized)
        return state

    async def _forget_former_set(self, state: JournalState) -> None:
        """Drops the stored members and their number if the site file contradicts them. This is
        called after Hadoop's JournalNode has used the directory, under which an operator changes
        the set only by editing the site file and copying directories."""
        record = state.membership
        if record and not record.target and self.configured not in (set(), set(record.members)):
            log.warning("%s forgets its former JournalNodes %s", self.root, record.describe())
            await self._disk.remove(f"{self.current}/{layout.MEMBERS}")
            state.place = None
        if state.size and self.declared_size not in (0, state.size):
            await self._disk.remove(f"{self.current}/{layout.SIZE}")
            state.size = 0

    async def _heal_small_files(self) -> None:
        """Repairs the files in which a wrong digit would let a recovery choose the wrong copy."""
        names = [layout.LAST_PROMISED_EPOCH, layout.LAST_WRITER_EPOCH, layout.LEARNING_UNTIL]
        for name in (*names, layout.SIZE, *self._accepted_names(self.current)):
            if self._disk.exists(path := f"{self.current}/{name}"):
                await read_healed(self._disk, path, layout.SMALL_FILE_BYTES_MAX)

    def _accepted_names(self, directory: str) -> list[str]:
        paxos = f"{directory}/{layout.PAXOS}"
        names = self._disk.list(paxos) if self._disk.is_dir(paxos) else []
        return [f"{layout.PAXOS}/{n}" for n in names if layout.parse_accepted(n) is not None]

    async def _read_committed(self) -> TxId:
        """Reads the committed txid. A damaged file is removed, because it is only a hint (R5)."""
        path = f"{self.current}/{layout.COMMITTED_TXID}"
        try:
            return layout.parse_committed(self._read_small(layout.COMMITTED_TXID), path)
        except (CorruptData, OSError) as error:
            if isinstance(error, OSError) and error.errno not in stored_segments.UNREADABLE:
                raise
            log.warning("the next writer replaces a damaged file: %s", error)
            await self._disk.remove(path)
            return INVALID_TXID

    def _read_version(self, directory: str) -> StorageInfo:
        where = f"{directory}/{layout.VERSION}"
        data = self._disk.read(where, limit=layout.SMALL_FILE_BYTES_MAX)
        return layout.parse_version(data.decode(errors="replace"), where)

    def _read_previous(self) -> StorageInfo:
        return self._read_version(self._sibling(upgrade.PREVIOUS))

    def _read_small(self, name: str) -> bytes:
        path = f"{self.current}/{name}"
        if not self._disk.exists(path):
            return b""
        return self._disk.read(path, limit=layout.SMALL_FILE_BYTES_MAX)

    def _read_long(self, name: str) -> int:
        if not self._disk.exists(f"{self.current}/{name}"):
            return 0
        return layout.parse_long(self._read_small(name), f"{self.current}/{name}")

    def _read_size(self) -> int:
        """Reads the number of JournalNodes. A damaged file counts as missing, because the peers
        have the number too, and the next segment stores it again (R5)."""
        try:
            size = self._read_long(layout.SIZE)
        except CorruptData:
            return 0
        return size if size <= JOURNAL_SIZE_MAX else 0

    def _read_accepted(self) -> dict[TxId, Accepted]:
        directory = f"{self.current}/{layout.PAXOS}"
        if not self._disk.is_dir(directory):
            return {}
        found = {}
        for name in self._disk.list(directory):
            if layout.parse_accepted(name) is None:
                continue
            path = f"{directory}/{name}"
            data = self._disk.read(path, limit=layout.SMALL_FILE_BYTES_MAX)
            stored = layout.parse_paxos(data, path)
            first = TxId(stored.segmentState.startTxId)
            if first != int(name):
                raise CorruptData(path, 0, f"Bad persisted data for segment {name}: {first}")
            found[first] = Accepted(
                first,
                TxId(stored.segmentState.endTxId),
                stored.segmentState.isInProgress,
                Epoch(stored.acceptedInEpoch),
            )
        return found

    async def _roll_forward(self, names: list[str], state: JournalState) -> bool:
        """Completes an acceptRecovery that was persisted but whose segment was not installed.
        Returns False if no recovery was accepted, so that no file can have changed."""
        if not state.accepted:
            return False
        finalized = {s.first_txid for s in _segment_files(names) if not s.in_progress}
        for name in names:
            fetched = layout.parse_fetched(name)
            if fetched is None or fetched[0] in finalized:
                continue
            accepted = state.accepted.get(TxId(fetched[0]))
            if accepted is not None and accepted.epoch == fetched[1]:
                target = files.inprogress_name(fetched[0])
                log.info("rolling forward half-completed synchronization: %s -> %s", name, target)
                await self._disk.rename(f"{self.current}/{name}", f"{self.current}/{target}")
        return True

    async def _load_segments(self, names: list[str], state: JournalState) -> None:
        """Finds the segments and their damage, renews the inventory, and cuts off torn ends."""
        ends: dict[TxId, SegmentEnd] = {}
        for file in _segment_files(names):
            first = file.first_txid
            if file.last_txid is not None:
                state.put(Segment(first, file.last_txid, True))
            elif first not in state.segments:
                await self._make_durable(first)
                end = ends[first] = await self.find_end(Segment(first, None, False))
                state.put(Segment(first, end.last_txid, False, end.damage))
        listed = self._inventory.content
        file_ends = {
            first: FileEnd(self._disk.size(self._inprogress_path(first)), end.lacks_padding)
            for first, end in ends.items()
        }
        accepted = {first: one.last_txid for first, one in state.accepted.items()}
        for lost in list(inventory.losses(listed, state.segments, file_ends, accepted)):
            state.put(lost)
        for segment in state.damaged:
            log.error("a segment is damaged, and needs the copy of a peer: %s", segment.damage)
        whole = {first: end for first, end in ends.items() if not state.segments[first].damage}
        await self._inventory.renew(listed.renewed(state, {f: e.offset for f, e in whole.items()}))
        for first, end in whole.items():
            await stored_segments.cut_torn_end(self._disk, self._inprogress_path(first), end)

    async def _make_names_durable(self) -> None:
        """Syncs the directories, because the previous process may have died between a rename and
        its sync. A power failure could otherwise make a finalized segment unfinished again (J6)."""
        for directory in (self.current, f"{self.current}/{layout.PAXOS}"):
            if self._disk.is_dir(directory):
                await self._disk.sync_dir(directory)

    async def _make_durable(self, first_txid: TxId) -> None:
        """Syncs data that the previous process may have written without a sync.

        A recovery may choose this copy, and then it is not written again (J6).
        """
        file = self._disk.open(self._inprogress_path(first_txid))
        try:
            await file.sync()
        finally:
            file.close()

    async def find_end(self, segment: Segment, bytes_per_s: int = 0) -> SegmentEnd:
        """Verifies the file of a segment. A `bytes_per_s` of 0 means no limit."""
        path = self.path_of(segment)
        return await stored_segments.find_end(self._disk, path, segment, bytes_per_s)

    # Effects

    async def execute(self, effect: Effect) -> None:
        """Executes an effect. It is then durable, except for Append and NoteCommitted. Call
        `save_inventory` before a reply."""
        await self._inventory.change(self._inventory.content.before(effect, self._offset))
        await self._change_files(effect)
        self._inventory.content = self._inventory.content.after(effect)

    async def save_inventory(self) -> None:
        """Lists the results of the effects so far, so that their loss is noticed (R4)."""
        await self._inventory.save()

    async def _change_files(self, effect: Effect) -> None:
        match effect:
            case Append():
                await self.make_room(len(effect.data))
                self.append(effect)
            case NoteCommitted(txid):
                self.note_committed(txid)
            case PersistPromise(epoch):
                await self._write_long(layout.LAST_PROMISED_EPOCH, epoch)
            case PersistPlace(place):
                await self._write_place(place)
            case PersistLineage(lineage):
                await write_lineage(self._disk, self.current, lineage)
            case PersistSize(size):
                await self._write_long(layout.SIZE, size)
            case PersistWriterEpoch(epoch):
                await self._write_long(layout.LAST_WRITER_EPOCH, epoch)
            case OpenSegment(first_txid, layout_version):
                await self._open_segment(first_txid, layout_version)
            case CloseSegment(_, trim):
                await self._close_segment(trim)
            case FinalizeSegment(first_txid, last_txid):
                target = f"{self.current}/{files.finalized_name(first_txid, last_txid)}"
                await self._disk.rename(self._inprogress_path(first_txid), target)
            case SetAside(segment, suffix):
                path = self.path_of(segment)
                if not segment.damage or self._disk.exists(path):
                    await self._disk.rename(path, path + suffix)
            case KeepDamaged(first_txid):
                await stored_segments.keep_damaged(self._disk, self._inprogress_path(first_txid))
            case KeepVerified(first_txid):
                await self._keep_verified(first_txid)
            case FetchSegment():
                await self._fetch(effect)
            case InstallFetched(first_txid, epoch):
                source = f"{self.current}/{layout.fetched_name(first_txid, epoch)}"
                await self._disk.rename(source, self._inprogress_path(first_txid))
            case PersistAccepted(accepted):
                await self._make_paxos_directory()
                await self._disk.write_atomic(
                    self._paxos_path(accepted.first_txid), layout.render_accepted(accepted)
                )
            case DropAccepted(first_txid):
                await self._disk.remove(self._paxos_path(first_txid))
            case PurgeBelow(min_txid, open_first):
                await self._purge(min_txid, open_first)
            case Format():
                await self._format(effect)
            case InstallSynced(first_txid, last_txid):
                name = files.finalized_name(first_txid, last_txid)
                source = f"{self._sibling(layout.EDITS_SYNC)}/{name}"
                await self._disk.rename(source, f"{self.current}/{name}")
            case EndLearning():
                await self._disk.remove(f"{self.current}/{layout.LEARNING_UNTIL}")
            case PreUpgrade():
                await self._pre_upgrade()
            case Upgrade(storage):
                await self._upgrade(storage)
            case FinalizeUpgrade():
                await self._move(upgrade.PREVIOUS, upgrade.FINALIZED_TMP)
                await self._disk.remove_tree(self._sibling(upgrade.FINALIZED_TMP))
            case Rollback(promised):
                await self._rollback(promised)
            case _:
                raise AssertionError(f"{effect} is not an effect for the store")

    def has_room(self, count: int) -> bool:
        """Returns whether `count` bytes, and a terminator after them, fit into the padding."""
        return self._offset + count < self._size

    async def make_room(self, count: int) -> None:
        """Adds and syncs padding if `count` bytes do not fit. With unsynced padding, a power cut
        could leave zeros in a batch, which would look like damage (editlog.segment_end)."""
        if not self.has_room(count):
            self._pad(count)
            await self.sync()

    def _pad(self, count: int) -> AppendFile:
        assert self._file is not None, "no segment is open"
        while not self.has_room(count):
            self._file.write_at(self._size, self._padding_block)
            self._size += len(self._padding_block)
        return self._file

    def append(self, effect: Append) -> None:
        """Writes a batch after the last one. Call `make_room` before it, and `sync` after it."""
        self._pad(len(effect.data)).write_at(self._offset, effect.data)
        self._offset += len(effect.data)

    def append_now(self, data: bytes) -> bool:
        """Writes and syncs a batch if the disk is fast, and returns whether it did. After False,
        the batch may be written but is not durable, and the caller must pass it to `append`."""
        file, end = self._file, self._offset + len(data)
        if file is None or not self.has_room(len(data)) or not self._is_quick:
            return False
        file.write_at(self._offset, data)
        if not file.sync_now():
            return False
        self._offset = end
        return True

    async def sync(self) -> None:
        """Makes all appends so far durable."""
        assert self._file is not None, "no segment is open"
        await self._file.sync()

    def sync_now(self) -> bool:
        """Tries to sync without waiting, which a fast disk can do. Returns whether the appends are
        now durable."""
        assert self._file is not None, "no segment is open"
        self._is_quick = self._file.sync_now()
        return self._is_quick

    def note_committed(self, txid: TxId) -> None:
        if self._committed_file is None:
            path = f"{self.current}/{layout.COMMITTED_TXID}"
            exists = self._disk.exists(path)
            self._committed_file = self._disk.open(path) if exists else self._disk.create(path)
        self._committed_file.write_at(0, layout.render_committed(txid))

    async def _open_segment(self, first_txid: TxId, layout_version: int) -> None:
        path = self._inprogress_path(first_txid)
        # The file gets its name only when it is durable, so a header of zeros is always damage.
        content = header(layout_version) + self._padding_block[HEADER_BYTES:]
        await self._disk.write_atomic(path, content)
        self._file = self._disk.open(path)
        self.layout_version = layout_version
        self._offset, self._size = HEADER_BYTES, len(content)

    async def _close_segment(self, trim: bool) -> None:
        if self._file is None:
            return
        if trim:
            self._file.truncate(self._offset)
            await self._file.sync()
        self._file.close()
        self._file = None

    async def _keep_verified(self, first_txid: TxId) -> None:
        path = self._inprogress_path(first_txid)
        end = await self.find_end(Segment(first_txid, None, False))
        await self._disk.remove(f"{path}.tmp")
        await self._copy(path, f"{path}.tmp", end.offset)
        await self._disk.rename(f"{path}.tmp", path)

    async def _purge(self, min_txid: TxId, open_first: TxId | None) -> None:
        spared = None if open_first is None else files.inprogress_name(open_first)
        names = self._disk.scan(self.current)
        old = await select(names, lambda some: files.skip_retained(some, min_txid), self.sizes)
        doomed = [name for name in sorted(old) if layout.purged(name, min_txid) and name != spared]
        firsts = {file.first_txid for file in _segment_files(doomed)}
        await self._inventory.change(self._inventory.content.without(firsts))
        for name in doomed:
            await self._disk.remove(f"{self.current}/{name}")
        for name in self._accepted_names(self.current):
            if int(name.rpartition("/")[2]) < min_txid:
                await self._disk.remove(f"{self.current}/{name}")

    async def _make_paxos_directory(self) -> None:
        """Creates the directory if it is missing. It is usually empty, so copies often lack it."""
        if not self._disk.is_dir(directory := f"{self.current}/{layout.PAXOS}"):
            self._disk.make_dirs(directory, self._mode)
            await self._disk.sync_dir(self.current)

    async def _format(self, effect: Format) -> None:
        """Formats the journal. VERSION is written last, because it marks the journal as
        formatted."""
        self.check_disk()
        self._close_files()
        self._disk.make_dirs(self.root, self._mode)
        if self._lock is None:
            self._lock = self._disk.lock(self.root)
        if effect.keeps_edits and self._disk.is_dir(self.current):
            kept = self._sibling(upgrade.BEFORE_FORMAT)
            log.warning("%s is formatted; its former edits are kept in %s", self.root, kept)
            await self._disk.remove_tree(kept)
            await self._move(layout.CURRENT, upgrade.BEFORE_FORMAT)
        if self._disk.is_dir(self.current):
            # A crash during the removal must not leave a VERSION without the other files (M1).
            await self._disk.remove_tree(self._sibling(layout.FORMATTED_TMP))
            await self._move(layout.CURRENT, layout.FORMATTED_TMP)
            await self._disk.remove_tree(self._sibling(layout.FORMATTED_TMP))
        for directory in (self.current, f"{self.current}/{layout.PAXOS}"):
            self._disk.make_dirs(directory, self._mode)
        if effect.promised != NO_EPOCH:
            await self._write_long(layout.LAST_PROMISED_EPOCH, effect.promised)
        if effect.learn_until is not None:
            await self._write_long(layout.LEARNING_UNTIL, effect.learn_until)
        if effect.place is not None:
            await self._write_place(effect.place)
        await self._inventory.write(
            Inventory(effect.promised, NO_EPOCH, effect.learn_until or 0, effect.place is not None)
        )
        await self._write_version(effect.storage)
        await self._disk.sync_dir(self.root)

    async def _write_place(self, place: Place) -> None:
        path = f"{self.current}/{layout.MEMBERS}"
        await self._disk.write_atomic(path, layout.render_place(place))

    async def _write_version(self, storage: StorageInfo) -> None:
        text = layout.render_version(storage, date_comment(self.clock.wall_ms()))
        await self._disk.write_atomic(f"{self.current}/{layout.VERSION}", text.encode())

    # storage.upgrade_states explains the order of the steps of an upgrade, finalization and
    # rollback.

    def _directories(self) -> upgrade.Directories:
        names = (upgrade.PREVIOUS, *upgrade.TEMPORARY)
        return upgrade.Directories(
            valid_current=self._disk.exists(f"{self.current}/{layout.VERSION}"),
            present=frozenset(name for name in names if self._disk.is_dir(self._sibling(name))),
        )

    async def _repair(self) -> None:
        repair = upgrade.repair_of(self.root, self._directories())
        if repair is upgrade.Repair.NONE:
            return
        log.warning(
            "%s: an upgrade or rollback was interrupted; the journal %s", self.root, repair.value
        )
        match repair:
            case upgrade.Repair.COMPLETE_UPGRADE:
                # Hadoop's doUpgrade may have been interrupted before it copied the epochs.
                await self._copy_promises(self._sibling(upgrade.PREVIOUS_TMP))
                await self._move(upgrade.PREVIOUS_TMP, upgrade.PREVIOUS)
            case upgrade.Repair.RECOVER_UPGRADE:
                await self._disk.remove_tree(self.current)
                await self._move(upgrade.PREVIOUS_TMP, upgrade.CURRENT)
            case upgrade.Repair.COMPLETE_ROLLBACK:
                await self._disk.remove_tree(self._sibling(upgrade.REMOVED_TMP))
            case upgrade.Repair.RECOVER_ROLLBACK:
                await self._move(upgrade.REMOVED_TMP, upgrade.CURRENT)
            case upgrade.Repair.COMPLETE_FINALIZE:
                await self._disk.remove_tree(self._sibling(upgrade.FINALIZED_TMP))

    async def _pre_upgrade(self) -> None:
        self._close_files()
        await self._move(upgrade.CURRENT, upgrade.PREVIOUS_TMP)
        before = self._sibling(upgrade.PREVIOUS_TMP)
        self._disk.make_dirs(self.current, self._mode)
        for name in self._disk.list(before):
            file = files.parse_segment(name)
            if file is None:
                continue
            if file.in_progress:
                # The file is copied, not linked: later writes to it must not change the state
                # before the upgrade.
                source = f"{before}/{name}"
                await self._copy(source, f"{self.current}/{name}", self._disk.size(source))
            else:
                self._disk.link(f"{before}/{name}", f"{self.current}/{name}")
        await self._disk.sync_dir(self.current)
        await self._disk.sync_dir(self.root)

    async def _copy(self, source: str, target: str, size: int) -> None:
        file = self._disk.create(target)
        try:
            for offset in range(0, size, READ_BYTES):
                limit = min(READ_BYTES, size - offset)
                file.write_at(offset, self._disk.read(source, offset=offset, limit=limit))
                await asyncio.sleep(0)
            await file.sync()
        finally:
            file.close()

    async def _upgrade(self, storage: StorageInfo) -> None:
        await self._copy_promises(self._sibling(upgrade.PREVIOUS_TMP))
        await self._write_version(storage)
        await self._move(upgrade.PREVIOUS_TMP, upgrade.PREVIOUS)

    async def _copy_promises(self, before: str) -> None:
        """Copies promises and accepted recoveries that `current` lacks from the old state (J1, J3).

        Hadoop does not copy accepted recoveries.
        """
        self._disk.make_dirs(f"{self.current}/{layout.PAXOS}", self._mode)
        names = [
            layout.LAST_PROMISED_EPOCH,
            layout.LAST_WRITER_EPOCH,
            layout.COMMITTED_TXID,
            layout.LEARNING_UNTIL,
            layout.MEMBERS,
            layout.INVENTORY,
            LINEAGE_FILE,
            layout.SIZE,
            *self._accepted_names(before),
        ]
        for name in names:
            if self._disk.exists(f"{before}/{name}") and not self._disk.exists(
                f"{self.current}/{name}"
            ):
                data = self._disk.read(f"{before}/{name}", limit=layout.SMALL_FILE_BYTES_MAX)
                await self._disk.write_atomic(f"{self.current}/{name}", data)

    async def _rollback(self, promised: Epoch) -> None:
        self._close_files()
        path = f"{self._sibling(upgrade.PREVIOUS)}/{layout.LAST_PROMISED_EPOCH}"
        await self._disk.write_atomic(path, layout.render_long(promised))
        await self._move(upgrade.CURRENT, upgrade.REMOVED_TMP)
        await self._move(upgrade.PREVIOUS, upgrade.CURRENT)
        await self._disk.remove_tree(self._sibling(upgrade.REMOVED_TMP))

    async def _move(self, source: str, target: str) -> None:
        await self._disk.rename(self._sibling(source), self._sibling(target))

    def _sibling(self, name: str) -> str:
        return f"{self.root}/{name}"

    # Fetching from a peer

    async def _fetch(self, effect: FetchSegment) -> None:
        """Downloads the segment that a recovery chose. Raises IOFault if it is incomplete or has
        other txids."""
        path = f"{self.current}/{layout.fetched_name(effect.first_txid, effect.epoch)}"
        await self._downloader.fetch(
            effect.url,
            path,
            effect.first_txid,
            effect.last_txid,
            is_wanted=lambda: not self.is_superseded(effect.epoch),
        )

    async def fetch_finalized(self, url: str, first_txid: TxId, last_txid: TxId) -> None:
        """Fetches a finalized segment into `edits.sync`; InstallSynced moves it to `current`.

        Raises IOFault if the segment is incomplete.
        """
        directory = self._sibling(layout.EDITS_SYNC)
        if not self._disk.is_dir(directory):
            self._disk.make_dirs(directory, self._mode)
            await self._disk.sync_dir(self.root)
        path = f"{directory}/{files.finalized_name(first_txid, last_txid)}"
        await self._downloader.fetch(url, path, first_txid, last_txid)

    async def clear_fetched(self) -> None:
        """Removes fetched segments that were not installed, after a crash or a refusal."""
        await self._disk.remove_tree(self._sibling(layout.EDITS_SYNC))

    # Names and handles

    def path_of(self, segment: Segment) -> str:
        if segment.finalized and segment.last_txid is not None:
            return f"{self.current}/{files.finalized_name(segment.first_txid, segment.last_txid)}"
        return self._inprogress_path(segment.first_txid)

    def _inprogress_path(self, first_txid: TxId) -> str:
        return f"{self.current}/{files.inprogress_name(first_txid)}"

    def _paxos_path(self, first_txid: TxId) -> str:
        return f"{self.current}/{layout.PAXOS}/{first_txid}"

    async def _write_long(self, name: str, value: int) -> None:
        await self._disk.write_atomic(f"{self.current}/{name}", layout.render_long(value))

    def _close_files(self) -> None:
        for file in (self._file, self._committed_file):
            if file is not None:
                file.close()
        self._file = self._committed_file = None

    def close(self) -> None:
        """Closes the files and releases the lock of the directory."""
        self._close_files()
        if self._lock is not None:
            self._lock.release()
            self._lock = None

    def open_to_read(self, segment: Segment) -> ReadFile:
        """Opens the file of a segment. Raises OSError, or CorruptData for a damaged header, which
        its reader could not notice."""
        file = self._open_by_either_name(segment)
        with ExitStack() as on_error:
            on_error.callback(file.close)
            check_header(self._disk, file.path, file.read_at(0, HEADER_BYTES))
            on_error.pop_all()
        return file

    def _open_by_either_name(self, segment: Segment) -> ReadFile:
        path = self.path_of(segment)
        # A segment counts as finalized while a thread is still renaming it, so the file may have
        # either name, and the name may change between two attempts.
        for name in (path, self._inprogress_path(segment.first_txid)):
            with suppress(FileNotFoundError):
                return self._disk.open_to_read(name)
        return self._disk.open_to_read(path)


def _segment_files(names: list[str]) -> list[files.SegmentFile]:
    """Returns the segment files sorted by first txid; a finalized segment comes before an
    unfinished one with the same txid."""
    parsed = [file for name in names if (file := files.parse_segment(name)) is not None]
    return sorted(parsed, key=lambda file: (file.first_txid, file.in_progress))

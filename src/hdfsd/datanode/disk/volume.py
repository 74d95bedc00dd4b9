"""Adapter. One directory of dfs.datanode.data.dir: its space, its files, its checks.

The layout is Hadoop's version -57, so each system opens what the other wrote.
"""

from __future__ import annotations

import contextlib
import itertools
import logging
import os
import shutil
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace

from hdfsd.base.config.replicas.space import NO_RESERVE, Reserve
from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.base.ids import DATANODE_LAYOUT_VERSION, BlockId, NamespaceInfo
from hdfsd.base.ports.disk import DiskLock
from hdfsd.base.storage.directory_sync import sync_directory
from hdfsd.datanode.disk.disk_calls import DiskCalls
from hdfsd.datanode.disk.list_file import ListFile, are_unchanged
from hdfsd.datanode.disk.pool_upgrade import PoolUpgrade, unshare
from hdfsd.datanode.disk.replica_files import ReplicaFiles, blocks_in
from hdfsd.datanode.disk.replica_loader import load_finalized, load_replica, replicas_in
from hdfsd.datanode.disk.restart_markers import take_markers, write_marker
from hdfsd.datanode.disk.shared_syncs import DirectorySyncs
from hdfsd.datanode.disk.trash import Trash
from hdfsd.datanode.disk.volume_identity import Identity, check_pool, mark_pool
from hdfsd.datanode.disk.watched_files import FilesKey, WatchedFiles, key_of
from hdfsd.datanode.replicas import layout
from hdfsd.datanode.replicas.columns import ReplicaListing
from hdfsd.datanode.replicas.dataset import CONCURRENT_RECOVERIES_MAX, StorageUsage
from hdfsd.datanode.replicas.reconcile import BlockFiles
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.saved_list import SavedList
from hdfsd.datanode.replicas.scan_cursor import CURSOR, ScanCursor
from hdfsd.datanode.replicas.space import (
    RAM_DISK,
    DiskSpace,
    Reservation,
    remaining_bytes,
    volume_space,
)
from hdfsd.datanode.replicas.volume_health import is_read_failure, may_be_disk_failure
from hdfsd.protocol.transfer.threads import ThreadPool
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)
LockDirectory = Callable[[str], DiskLock]
CURSOR_BYTES_MAX = 1 << 16
CHECK_FILE = "DiskChecker.OK_TO_DELETE_"
"""Prefix of the file that a check writes, syncs and deletes; the same
as in Hadoop's DiskChecker."""
Timer = Callable[[str, float], None]
"""A function that gets the name of a method of `ReplicaFiles`, or "names", and its duration in
seconds."""
DiskErrorHandler = Callable[[BlockId | None, OSError], None]


class Volume:
    """One data directory, as one block pool uses it. The directory is locked from `open` to
    `close`. The store maintains `used_bytes`."""

    def __init__(
        self,
        path: str,
        storage_type: str,
        reserve: Reserve,
        lock: DiskLock | None,
        sibling: Volume | None = None,
    ) -> None:
        self.path = path
        self.storage_type = storage_type
        self.is_transient = storage_type == RAM_DISK
        self.reserve = reserve
        self.used_bytes = 0
        self.replica_count = 0
        """The number of replicas, without copies that are still being received (TEMPORARY). The
        store maintains it."""
        self.siblings: tuple[Volume, ...] = (sibling, *sibling.siblings) if sibling else ()
        """The volumes that have this directory in the other block pools."""
        self.reservations: set[Reservation] = sibling.reservations if sibling else set()
        """Space reserved for replicas being written in any pool; maintained by the stores."""
        self.identity: Identity | None = sibling.identity if sibling else Identity.read(path)
        self.failed = False
        """Whether the store has stopped using the volume. It is never reset."""
        self.on_error: DiskErrorHandler = _ignore
        """A function that gets each disk error and the affected block, if any. Any thread may call
        it."""
        self.timer_of: Callable[[str], Timer | None] = _no_timer
        """A function that returns the timer for the files of one replica, or None."""
        self.hadoop_cache_root = ""
        """The value of dfs.datanode.replica.cache.root.dir."""
        self.saved_list_expiry_ms = 0
        """The value of dfs.datanode.replica.cache.expiry.time."""
        self.has_used_saved_list = False
        self.is_restoring = False
        """Whether the trash may have returned replicas that the store does not list."""
        self._saved: SavedList | None = None
        self._lock: DiskLock | None = lock
        self.unlisted: set[str] = set()
        """The directories that the disk could not list when the volume was loaded."""
        self._check_numbers = itertools.count()
        self.calls = DiskCalls(path)
        self.deleter = ThreadPool(1, "delete")
        """The thread for the deletions that NameNodes order, which wait there during a hang."""
        self.recoverers = ThreadPool(CONCURRENT_RECOVERIES_MAX, "recovery")
        """The threads for block recoveries, each of which may wait for the end of a writer."""
        self._syncs = DirectorySyncs(path)
        self._failed_syncs: set[FilesKey] = set()
        self._measured: os.statvfs_result | None = None
        self._pool = ""
        self.trash: Trash | None = None
        """The trash of the block pool; None before `attach`."""
        self.upgrade: PoolUpgrade | None = None
        """The upgrade steps of the block pool; None before `attach`."""
        self._attached = False
        self.last_usage: StorageUsage | None = None
        """The result of the last successful call of `usage`."""

    @classmethod
    def open(
        cls,
        path: str,
        storage_type: str,
        *,
        mode: int,
        lock: LockDirectory,
        reserve: Reserve = NO_RESERVE,
    ) -> Volume:
        """Locks the directory, after creating it if it is missing. Raises StorageError, which names
        the directory."""
        try:
            _make_durably(os.path.abspath(path))
            os.chmod(path, mode)
            held = lock(path)
        except OSError as error:
            raise StorageError(f"{path}: can't be used as a data directory: {error}") from error
        try:
            return cls(path, storage_type, reserve, held)
        except (OSError, CorruptData) as error:
            held.release()
            raise StorageError(f"{path}: {error}") from error
        except BaseException:
            held.release()
            raise

    def for_another_pool(self) -> Volume:
        """Returns this directory for a further block pool, with the same lock and identity."""
        new = Volume(self.path, self.storage_type, self.reserve, self._lock, self)
        for sibling in new.siblings:
            sibling.siblings = (*sibling.siblings, new)
        return new

    def leave(self) -> None:
        """Leaves the directory and its lock to the other block pools."""
        for sibling in self.siblings:
            sibling.siblings = tuple(one for one in sibling.siblings if one is not self)
        self.siblings, self._lock = (), None

    def close(self) -> None:
        """Unlocks the directory for all block pools; closing twice does nothing more."""
        lock, self._lock = self._lock, None
        for sibling in self.siblings:
            sibling._lock = None
        if lock is None:
            return
        try:
            lock.release()
        except OSError as error:
            log.info("%s: its lock file can't be deleted: %s", self.path, error)

    @property
    def storage_id(self) -> str:
        assert self.identity is not None
        return self.identity.storage_id

    # -- identity

    def check_namespace(self, namespace: NamespaceInfo, *, rollback: bool = False) -> None:
        """Raises StorageError when the directory or its block pool belongs to another namespace, or
        to a later state of it, CorruptData when the pool's VERSION file is damaged, and OSError."""
        if self.identity is not None:
            self.identity.check_cluster(namespace, self.path)
        pool = os.path.join(self.path, layout.CURRENT, namespace.block_pool_id)
        check_pool(pool, namespace)
        PoolUpgrade(pool).check(namespace, rollback=rollback)

    def attach(
        self,
        namespace: NamespaceInfo,
        datanode_uuid: str,
        storage_id: str,
        *,
        rollback: bool = False,
    ) -> None:
        """Formats the volume and its block pool where necessary, or upgrades them with the
        NameNode. With `rollback`, it first restores the state before an upgrade. Raises the errors
        of `check_namespace`."""
        self.check_namespace(namespace, rollback=rollback)
        if self.identity is None:
            self.identity = Identity(storage_id, datanode_uuid, namespace.storage.cluster_id)
            for sibling in self.siblings:
                sibling.identity = self.identity
            self.identity.write(self.path)
        self._pool = os.path.join(self.path, layout.CURRENT, namespace.block_pool_id)
        saved = ListFile(self._pool, self.storage_id).take(self.saved_list_expiry_ms)
        self._saved = None if rollback else saved
        self.upgrade = PoolUpgrade(self._pool)
        self.upgrade.follow(namespace, rollback=rollback)
        if self.identity.layout_version != DATANODE_LAYOUT_VERSION:
            self.identity.write(self.path)
        current = os.path.join(self._pool, layout.CURRENT)
        for name in (layout.FINALIZED, layout.RBW):
            os.makedirs(os.path.join(current, name), exist_ok=True)
        mark_pool(self._pool, namespace)
        self._empty_tmp()
        self._delete_hadoop_caches(current)
        self.trash = Trash(self._pool, self._syncs)
        self._attached = True

    def _delete_hadoop_caches(self, current: str) -> None:
        """Deletes what Hadoop's DataNode cached at its shutdown. If it were started again soon, it
        would trust these files and miss every block that was written in between."""
        directories = [current]
        if self.hadoop_cache_root:
            directories.append(self.hadoop_cache_root + os.path.realpath(current))
        for directory in directories:
            for name in layout.HADOOP_CACHES:
                with contextlib.suppress(FileNotFoundError), _skipping_bad_inode():
                    os.unlink(os.path.join(directory, name))
                    sync_directory(directory)

    def _empty_tmp(self) -> None:
        tmp = os.path.join(self._pool, layout.TMP)
        os.makedirs(tmp, exist_ok=True)
        with os.scandir(tmp) as entries:
            for entry in entries:
                with _skipping_bad_inode():
                    if entry.is_dir(follow_symlinks=False):
                        shutil.rmtree(entry.path)
                    else:
                        os.unlink(entry.path)

    # -- errors and checks

    def report_error(self, error: OSError, block_id: BlockId | None = None) -> None:
        """Handles a failed operation on the volume's files by requesting a check if the disk may be
        the cause."""
        if not self.failed and may_be_disk_failure(error):
            self.on_error(block_id, error)

    def reporting_errors(self, block_id: BlockId) -> contextlib.AbstractContextManager[None]:
        """Times an operation on file names and reports its errors."""
        return _NameOperation(self, block_id)

    def check(self) -> None:
        """Checks that every directory exists and can be listed, and that a file can be written and
        synced. A full disk and errors that the disk did not cause are ignored. Raises OSError.

        Source: Hadoop's BlockPoolSlice.checkDirs and DiskChecker.doDiskIo. A missing directory is a
        failure here, whereas Hadoop creates a new one: its replicas are gone with it.
        """
        try:
            self._check()
        except OSError as error:
            if may_be_disk_failure(error):
                raise

    def _check(self) -> None:
        self._syncs.check()
        os.statvfs(self.path)
        if not self._attached:
            os.listdir(self.path)
            return
        current = os.path.join(self._pool, layout.CURRENT)
        tmp = os.path.join(self._pool, layout.TMP)
        for directory in (
            os.path.join(current, layout.FINALIZED),
            os.path.join(current, layout.RBW),
        ):
            with os.scandir(directory) as entries:
                next(entries, None)
        # Two checks may run within one tick of the clock, and must not share a file.
        name = f"{CHECK_FILE}{time.monotonic_ns()}_{next(self._check_numbers)}"
        _write_and_delete(os.path.join(tmp, name))

    # -- paths

    def directory_of(self, block_id: BlockId, state: ReplicaState) -> str:
        """Returns the directory for the files of a replica in this state. A replica under recovery
        stays in the directory of its original state."""
        if state is ReplicaState.TEMPORARY:
            return f"{self._pool}/{layout.TMP}"
        if state is ReplicaState.FINALIZED:
            return f"{self._pool}/{layout.CURRENT}/{layout.FINALIZED}/{layout.subdirs(block_id)}"
        return f"{self._pool}/{layout.CURRENT}/{layout.RBW}"

    def paths_of(self, replica: Replica) -> tuple[str, str]:
        """Returns the paths of the block file and the meta file."""
        directory = self.directory_of(replica.block_id, replica.base_state)
        return (
            f"{directory}/{layout.block_name(replica.block_id)}",
            f"{directory}/{layout.meta_name(replica.block_id, replica.gen_stamp)}",
        )

    def draft_paths(self, replica: Replica, unique: int) -> tuple[str, str]:
        """Returns temporary paths for a copy of a replica from another volume."""
        stem = f"{self._pool}/{layout.TMP}/{layout.block_name(replica.block_id)}.move{unique}"
        return stem, f"{stem}.meta"

    def lazy_paths(self, replica: Replica) -> tuple[str, str]:
        """Returns the paths of the saved copy of a replica that is in memory."""
        block_id = replica.block_id
        directory = f"{self._lazy_root}/{layout.subdirs(block_id)}"
        return (
            f"{directory}/{layout.block_name(block_id)}",
            f"{directory}/{layout.meta_name(block_id, replica.gen_stamp)}",
        )

    @property
    def _lazy_root(self) -> str:
        return f"{self._pool}/{layout.CURRENT}/{layout.LAZY_PERSIST}"

    def create_files(self, replica: Replica, checksum: ChunkChecksum) -> ReplicaFiles:
        """Creates the files of a replica. Raises OSError."""
        with self.reporting_errors(replica.block_id):
            files = ReplicaFiles.create(*self.paths_of(replica), checksum)
        self._failed_syncs.discard(key_of(replica))
        return self._watched(files, replica)

    def open_files(self, replica: Replica, *, writable: bool = False) -> ReplicaFiles:
        """Opens the files of a replica. Raises OSError and CorruptData."""
        with self.reporting_errors(replica.block_id):
            if writable:
                for path in self.paths_of(replica):
                    unshare(path, os.path.join(self._pool, layout.TMP))
            files = ReplicaFiles.open(*self.paths_of(replica), writable=writable)
        watched = self._watched(files, replica)
        if writable and self.has_failed_sync(replica):
            try:
                watched.rewrite(replica.on_disk)
            except BaseException:
                watched.close()
                raise
        return watched

    def open_complete(self, replica: Replica) -> ReplicaFiles | None:
        """Opens the files of a replica for reading; returns None if anything is unusual."""
        with self.reporting_errors(replica.block_id):
            files = ReplicaFiles.open_complete(*self.paths_of(replica), replica.on_disk)
        return None if files is None else self._watched(files, replica)

    def read_again(self, replica: Replica) -> Replica:
        """Reads a corrupt or unverified replica in full, and returns its new state. `corrupt` is
        empty if all of it could be read."""
        if replica.state is ReplicaState.FINALIZED:
            return replace(replica, corrupt=self._fault_of(replica))
        directory = self.directory_of(replica.block_id, replica.state)
        files = BlockFiles(data_bytes=replica.on_disk, gen_stamp=replica.gen_stamp)
        return load_replica(directory, replica.block_id, files, self.storage_id, replica.state)

    def _fault_of(self, replica: Replica) -> str:
        try:
            files = self.open_files(replica)
        except (OSError, CorruptData) as error:
            return str(error)
        try:
            data_bytes, meta_bytes = files.data_bytes(), files.meta_bytes()
            if data_bytes != replica.on_disk:
                return f"the block file has {data_bytes} bytes, not {replica.on_disk}"
            if meta_bytes != (expected := files.checksum.meta_bytes(data_bytes)):
                return f"the meta file has {meta_bytes} bytes, not {expected}"
            files.verify(data_bytes)
        except (OSError, CorruptData) as error:
            return str(error)
        finally:
            files.close()
        return ""

    def _watched(self, opened: ReplicaFiles, replica: Replica) -> WatchedFiles:
        files = WatchedFiles(opened, key_of(replica), self.calls.running, self._failed_syncs)
        files.on_error = lambda error: self.report_error(error, replica.block_id)
        files.on_timed = self.timer_of(self.path)
        return files

    def move(self, old: Replica, new: Replica, *, data_first: bool = False) -> None:
        """Renames the files of a replica to match its new state and stamp. Raises OSError after
        restoring the old names. If a crash comes between the two renames, `load` completes them.

        Use `data_first` to overwrite a shorter unfinished replica: its checksums still cover the
        start of the longer data, but the new checksums would not fit its data."""
        self._rename(old, new, data_first=data_first)
        if self._failed_syncs and key_of(old) not in self._failed_syncs:
            self._failed_syncs.discard(key_of(new))  # A copy has replaced the files that failed.

    def _rename(self, old: Replica, new: Replica, *, data_first: bool) -> None:
        old_paths, new_paths = self.paths_of(old), self.paths_of(new)
        with self.reporting_errors(old.block_id):
            if new.state is ReplicaState.FINALIZED:
                self._make_subdirs(new_paths[0].rpartition("/")[0])
            # The meta file goes first: a finalized block file without one
            # would not count as a replica.
            renames = list(zip(old_paths, new_paths, strict=True))
            _rename_together(renames if data_first else reversed(renames))

    def _make_subdirs(self, directory: str) -> None:
        """Creates `subdirD1/subdirD2`, but not `finalized` above them: if that is missing, the disk
        or its content is gone, and a new tree would hide it."""
        self._syncs.make(directory, f"{self._pool}/{layout.CURRENT}/{layout.FINALIZED}")

    def adopt(self, copy: tuple[str, str], replica: Replica) -> None:
        """Makes a block file and a meta file of this volume the files of a finalized replica, in
        place of any that an earlier copy has left. Raises OSError."""
        paths = self.paths_of(replica)
        with self.reporting_errors(replica.block_id):
            self._make_subdirs(os.path.dirname(paths[0]))
            if os.path.exists(paths[0]):
                for path in self.finalized_paths(
                    replica.block_id, self.finalized_files(replica.block_id)
                ):
                    os.unlink(path)
                sync_directory(os.path.dirname(paths[0]))
            _rename_together(zip(reversed(copy), reversed(paths), strict=True))
        self._failed_syncs.discard(key_of(replica))

    def keep_lazily(self, copy: tuple[str, str], replica: Replica) -> None:
        """Durably renames the copy of a replica in memory to its `lazy_paths`. Raises OSError."""
        paths = self.lazy_paths(replica)
        with self.reporting_errors(replica.block_id):
            self._syncs.make(os.path.dirname(paths[0]), self._pool)
            _rename_together(zip(reversed(copy), reversed(paths), strict=True))
            sync_directory(os.path.dirname(paths[0]))

    def has_failed_sync(self, replica: Replica) -> bool:
        return key_of(replica) in self._failed_syncs

    def sync_names(self, replica: Replica) -> None:
        """Makes the names of a replica's files durable, and those of the directories above them.
        Raises OSError."""
        with self.reporting_errors(replica.block_id):
            self._syncs.sync(self.directory_of(replica.block_id, replica.base_state))

    def sync(self, replica: Replica) -> None:
        """Makes a replica without a writer durable. Raises OSError and CorruptData."""
        with contextlib.closing(self.open_files(replica)) as files:
            files.sync()
        self.sync_names(replica)

    def keep_writable(self, replica: Replica, within_ms: int) -> None:
        """Lets the writer continue this replica if the DataNode starts again within that time.
        Raises OSError and CorruptData."""
        with contextlib.closing(self.open_files(replica)) as files:
            # Only the last DataNode of a pipeline verifies packets, and the next start will not.
            if not files.is_whole_from(replica.acked):
                raise CorruptData(files.path, replica.acked, "unacknowledged bytes are damaged")
        self.sync(replica)
        write_marker(
            self.directory_of(replica.block_id, replica.state), replica.block_id, within_ms
        )

    def delete(self, replica: Replica, kept: Sequence[str] = (), *, trash: bool = False) -> None:
        """Deletes the files, except those in `kept`. With `trash`, a rolling upgrade may keep them.
        Raises OSError. The call is not timed, because a large file takes long on any disk."""
        paths = self.paths_of(replica)
        if trash and self.trash and self.trash.collects:
            with self.reporting_errors(replica.block_id):
                if self.trash.collect(paths):
                    return
        for path in paths:
            try:
                if path not in kept:
                    os.unlink(path)
            except OSError as error:
                self.report_error(error, replica.block_id)
                if is_read_failure(error):
                    log.warning("%s stays on the disk: %s", path, error)
                elif not isinstance(error, FileNotFoundError):
                    raise

    # -- space

    def measure(self) -> None:
        """Asks the file system for its space, and reports an error. After the first success,
        `usage` and `free_bytes` use the latest answer, and so never wait for the disk (R8)."""
        self.calls.running[call := object()] = time.monotonic()
        try:
            self._measured = os.statvfs(self.path)
        except OSError as error:
            self.report_error(error)
        finally:
            del self.calls.running[call]

    def refresh_space(self) -> None:
        """Makes sure that `usage` and `free_bytes` are up to date."""
        if self._measured is not None:
            self.measure()

    def usage(self) -> StorageUsage:
        """Returns the space figures of the volume. Raises OSError if the file system is gone."""
        stat = self._measured or os.statvfs(self.path)
        used = self.used_bytes + (self.trash.used_bytes if self.trash else 0)
        other_pools_used, replicas = 0, self.replica_count
        for other in self.siblings:
            other_pools_used += other.used_bytes + (other.trash.used_bytes if other.trash else 0)
            replicas += other.replica_count
        used += other_pools_used
        blocks = (stat.f_blocks, stat.f_bfree, stat.f_bavail)
        disk = DiskSpace(*(count * stat.f_frsize for count in blocks))
        reserved = self.reserve.of(disk.total)
        for_replicas = sum(reservation.left for reservation in tuple(self.reservations))
        space = volume_space(disk, used=used, reserved=reserved, for_replicas=for_replicas)
        self.last_usage = usage = StorageUsage(
            storage_id=self.storage_id,
            storage_type=self.storage_type,
            path=self.path,
            capacity=space.capacity,
            used=used,
            remaining=space.remaining,
            non_dfs_used=space.non_dfs_used,
            reserved=reserved,
            reserved_for_replicas=for_replicas,
            replicas=replicas,
            other_pools_used=other_pools_used,
            hung_ms=round(1000 * max(one.calls.hung_s() for one in (self, *self.siblings))),
        )
        return usage

    def free_bytes(self) -> int:
        """Returns only the `remaining` of `usage`, which each new replica needs. Raises OSError."""
        stat, used = self._measured or os.statvfs(self.path), 0
        for one in (self, *self.siblings):
            used += one.used_bytes + (one.trash.used_bytes if one.trash else 0)
        unit, total = stat.f_frsize, stat.f_blocks * stat.f_frsize
        free = remaining_bytes(
            total, stat.f_bfree * unit, stat.f_bavail * unit, used, self.reserve.of(total)
        )
        for reservation in tuple(self.reservations):
            free -= reservation.left
        return max(0, free)

    def usage_or_last(self) -> StorageUsage | None:
        """Returns the usage, or the last known usage if the disk fails. A check will then decide
        about the volume, and until then no NameNode may treat it as failed. A new volume has
        no usage until it is formatted."""
        if self.identity is None:
            return None
        try:
            return self.usage()
        except OSError as error:
            self.report_error(error)
            return self.last_usage

    # -- loading

    def save_list(self, replicas: SavedList) -> None:
        """Saves the finalized replicas for the next start, unless the disk may have others. Raises
        OSError."""
        has_faults = self.unlisted or self._failed_syncs or self.calls.hung_s()
        if self.saved_list_expiry_ms and not (has_faults or self.is_transient or self.is_restoring):
            self._syncs.check()
            ListFile(self._pool, self.storage_id).save(replicas, lambda: self._lock is not None)

    def load(self) -> ReplicaListing:
        """Returns every replica in the directories; block files without a meta file are logged and
        left alone."""
        listing = self._load_finalized([*self._finish_moves(), *self._finalize_saved_copies()])
        rbw = os.path.join(self._pool, layout.CURRENT, layout.RBW)
        awaited = take_markers(rbw)
        # If a deleted marker reappeared after a crash, it would apply to later, unsynced data.
        # A killed process may also have left renames out of these directories unsynced.
        sync_directory(rbw)
        sync_directory(os.path.join(self._pool, layout.TMP))
        for replica in replicas_in(rbw, self.storage_id, ReplicaState.RWR, skims=True):
            if replica.block_id in awaited and self._is_whole(replica):
                replica = replace(replica, state=ReplicaState.RBW, is_unverified=False)
            listing.append(replica)
        return listing

    def _load_finalized(self, moved: Sequence[BlockId]) -> ReplicaListing:
        saved, self._saved = self._saved, None
        if saved is None or not are_unchanged(self.finalized_directories(), saved):
            every = self.finalized_directories()
            return load_finalized(self.path, every, self.storage_id, self.unlisted)
        log.info("%s: using the list of replicas that was saved at the last stop", self.path)
        saved, self.has_used_saved_list = saved.doubting(moved), True
        rest = [self.directory_of(BlockId(key), ReplicaState.FINALIZED) for key in saved.doubtful]
        listing = load_finalized(self.path, rest, self.storage_id, self.unlisted)
        listing.columns |= saved.columns
        return listing

    def _finalize_saved_copies(self) -> Iterator[BlockId]:
        """Moves the saved copies of replicas in memory to `finalized`, because the memory may have
        been lost. A file whose partner was moved before a crash follows it. Yields the blocks."""
        if not os.path.isdir(self._lazy_root):
            return
        for directory, _, names in os.walk(self._lazy_root, onerror=_raise):
            for block_id, files in blocks_in(directory).items() if names else ():
                target = self.directory_of(block_id, ReplicaState.FINALIZED)
                self._make_subdirs(target)
                has_replica = os.path.exists(f"{target}/{layout.block_name(block_id)}")
                for path in reversed(self.finalized_paths(block_id, files)):
                    saved = os.path.join(directory, os.path.basename(path))
                    with _skipping_bad_inode():
                        if has_replica:
                            os.unlink(saved)
                        else:
                            os.rename(saved, path)
                sync_directory(target)
                yield block_id

    def _is_whole(self, replica: Replica) -> bool:
        return not replica.corrupt and os.stat(self.paths_of(replica)[0]).st_size == replica.on_disk

    def _finish_moves(self) -> Iterator[BlockId]:
        """Completes a `move` that a crash interrupted, by moving the block file into the directory
        of its meta file. Yields the blocks."""
        for block_id, files in blocks_in(self.directory_of(BlockId(0), ReplicaState.RBW)).items():
            if (has_data := files.data_bytes is not None) is (files.gen_stamp is None):
                with _skipping_bad_inode():
                    self._finish_move(block_id, has_data=has_data)
                yield block_id

    def _finish_move(self, block_id: BlockId, *, has_data: bool) -> None:
        others = self.finalized_files(block_id)
        if (others.data_bytes is None, others.gen_stamp is None) != (has_data, not has_data):
            return
        states = (ReplicaState.RBW, ReplicaState.FINALIZED)
        source, target = (
            os.path.join(self.directory_of(block_id, state), layout.block_name(block_id))
            for state in (states if has_data else reversed(states))
        )
        log.warning("%s had no meta file beside it; moved to %s", source, target)
        os.rename(source, target)

    def finalized_directories(self) -> Iterator[str]:
        """Yields the directories of finalized replicas. Raises OSError for a directory that can't
        be read, because its blocks must not be treated as deleted."""
        top = os.path.join(self._pool, layout.CURRENT, layout.FINALIZED)
        yield top
        for first in sorted(layout.SUBDIRS.intersection(os.listdir(top))):
            yield (directory := f"{top}/{first}")
            names = layout.SUBDIRS  # Callers handle each unreadable or missing directory.
            with _skipping_bad_inode():
                names = names.intersection(os.listdir(directory))
            for second in sorted(names):
                yield f"{directory}/{second}"

    def finalized_names(self, directory: str, subdirectory: str) -> Sequence[str]:
        """Returns the names in a directory below `finalized`, sorted, for the block scanner's
        cursor. Raises OSError."""
        top = os.path.join(self._pool, layout.CURRENT, layout.FINALIZED)
        try:
            names = os.listdir(os.path.join(top, directory, subdirectory))
        except FileNotFoundError:
            return ()
        if subdirectory:
            return sorted(name for name in names if layout.parse_block_name(name) is not None)
        return sorted(layout.SUBDIRS.intersection(names))

    def load_cursor(self) -> ScanCursor | None:
        """Returns the saved position of the block scanner, or None if there is none that can be
        read."""
        path = os.path.join(self._pool, CURSOR)
        try:
            with open(path, encoding="utf-8", errors="replace") as file:
                return ScanCursor.parse(file.read(CURSOR_BYTES_MAX), path)
        except FileNotFoundError:
            return None
        except (OSError, CorruptData) as error:
            log.warning(
                "restarting the block scan, because its position can't be read: %s",
                error,
            )
            return None

    def save_cursor(self, cursor: ScanCursor) -> None:
        """Saves the position of the block scanner. Raises OSError."""
        path = os.path.join(self._pool, CURSOR)
        with open(f"{path}.tmp", "w", encoding="utf-8") as file:
            file.write(cursor.render())
        os.replace(f"{path}.tmp", path)

    def finalized_files(self, block_id: BlockId) -> BlockFiles:
        """Returns the files that the block has now, in the directory where they belong. Raises
        OSError."""
        directory = self.directory_of(block_id, ReplicaState.FINALIZED)
        with self.reporting_errors(block_id):
            return blocks_in(directory, layout.block_name(block_id)).get(block_id, BlockFiles())

    def finalized_paths(self, block_id: BlockId, files: BlockFiles) -> list[str]:
        """Returns the paths of these files."""
        directory, names = self.directory_of(block_id, ReplicaState.FINALIZED), []
        if files.data_bytes is not None:
            names.append(layout.block_name(block_id))
        if files.gen_stamp is not None:
            names.append(layout.meta_name(block_id, files.gen_stamp))
        return [os.path.join(directory, name) for name in names]

    def finalized_replica(self, block_id: BlockId, files: BlockFiles) -> Replica:
        """Returns the replica that these files form."""
        directory = self.directory_of(block_id, ReplicaState.FINALIZED)
        return load_replica(directory, block_id, files, self.storage_id, ReplicaState.FINALIZED)


class _NameOperation:
    """The context of `Volume.reporting_errors`. A generator would cost three times as much."""

    __slots__ = ("_began_s", "_block_id", "_volume")

    def __init__(self, volume: Volume, block_id: BlockId) -> None:
        self._volume, self._block_id = volume, block_id

    def __enter__(self) -> None:
        self._began_s = self._volume.calls.running[self] = time.monotonic()

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        volume = self._volume
        del volume.calls.running[self]
        if isinstance(error, OSError):
            volume.report_error(error, self._block_id)
        if (timed := volume.timer_of(volume.path)) is not None:
            timed("names", time.monotonic() - self._began_s)


@contextlib.contextmanager
def _skipping_bad_inode() -> Iterator[None]:
    """Logs a disk error of one entry, which must not fail the whole volume (R7)."""
    try:
        yield
    except OSError as error:
        if not is_read_failure(error):
            raise
        log.warning("skipping an entry that the disk can't read: %s", error)


def _raise(error: OSError) -> None:
    raise error


def _ignore(block_id: BlockId | None, error: OSError) -> None:
    """Does nothing. This is the error handler until a checker watches the volume."""


def _no_timer(path: str) -> Timer | None:
    return None


def _make_durably(directory: str) -> None:
    """Creates a directory and those above it, unless they exist."""
    if os.path.isdir(directory):
        return
    _make_durably(parent := os.path.dirname(directory))
    os.makedirs(directory, exist_ok=True)
    sync_directory(parent)


def _rename_together(renames: Iterable[tuple[str, str]]) -> None:
    """Renames all files or none. Raises OSError."""
    done: list[tuple[str, str]] = []
    try:
        for source, target in renames:
            if source != target:
                os.rename(source, target)
                done.append((source, target))
    except OSError:
        for source, target in reversed(done):
            try:
                os.rename(target, source)
            except OSError as error:
                log.error("%s can't be renamed back to %s: %s", target, source, error)
        raise


def _write_and_delete(path: str) -> None:
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600)
    try:
        os.write(descriptor, b"\0")
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
        os.unlink(path)

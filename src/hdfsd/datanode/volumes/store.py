"""Adapter. All replicas of one block pool: loads, serves, deletes and recovers them.

`volume_list` has the volumes, `replica_map` the replicas, and `open_replicas` those being written.
Each block pool of a DataNode has a store of its own, and all use the same directories.
"""

from __future__ import annotations

import asyncio
import functools
import logging
import os
import threading
import time
import uuid
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass

from hdfsd.base.config.replicas.space import PlacementSettings
from hdfsd.base.config.replicas.volumes import MemorySettings
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData, HdfsdError, IOFault, ReplicaNotFound, StorageError
from hdfsd.base.ids import Block, BlockId, GenStamp, NamespaceInfo
from hdfsd.base.twins import restated_in
from hdfsd.datanode.disk.disk_calls import DiskHangs
from hdfsd.datanode.disk.disk_hang import lock_or_exit
from hdfsd.datanode.disk.pool_deletion import delete_pool
from hdfsd.datanode.disk.pool_upgrade import PoolUpgrade
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.disk.trash import Trash
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.activity import Activity
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.columns import ReplicaListing
from hdfsd.datanode.replicas.dataset import ReplicaListener, StorageUsage
from hdfsd.datanode.replicas.reconcile import ReconcileAction, Reconciliation, compare
from hdfsd.datanode.replicas.replica import NOT_LOADED, Replica
from hdfsd.datanode.replicas.saved_list import SavedList
from hdfsd.datanode.replicas.space import Reservation
from hdfsd.datanode.replicas.volume_health import VolumeFailure
from hdfsd.datanode.volumes.corrupt_replicas import CorruptReplicas
from hdfsd.datanode.volumes.deletions import Deletions
from hdfsd.datanode.volumes.duplicates import DuplicateCleaner
from hdfsd.datanode.volumes.lazy_writer import LazyWriter
from hdfsd.datanode.volumes.local_recovery import LocalRecovery
from hdfsd.datanode.volumes.open_replicas import OpenReplicas, Writer
from hdfsd.datanode.volumes.replica_map import ReplicaMap
from hdfsd.datanode.volumes.replica_moves import ReplicaMoves
from hdfsd.datanode.volumes.volume_list import VolumeList
from hdfsd.protocol.transfer.threads import ThreadPool, start_thread
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)
NOTICE_S = 1.0
"""How long writers get to read the notice of a restart, which a reset connection might lose."""
RETIRE_S = 60.0
"""How long the interrupted writers of a block pool that is no longer served get to end."""


@dataclass(slots=True)
class ReplicaSnapshot:
    """A replica at one moment, for one reader, which closes the files."""

    replica: Replica
    files: ReplicaFiles
    last_crc: bytes


class Store:
    """Implements `dataset.Dataset` for the event loop; the other methods are for threads."""

    def __init__(
        self,
        volumes: Sequence[Volume],
        listener: ReplicaListener,
        *,
        rollback: bool = False,
        placement: PlacementSettings | None = None,
        failures: Sequence[VolumeFailure] = (),
        sync_on_close: bool = False,
        restart_ms: int = 50_000,
        memory: MemorySettings | None = None,
        sibling: Store | None = None,
        sizes: Sizes = ORDINARY,
    ) -> None:
        """Takes over open `volumes`, which the caller closes. With `rollback`, replicas that a
        rolling upgrade moved to the trash are restored. `failures` are the volumes that could not
        be opened. `restart_ms` is how long replicas stay writable when the DataNode restarts on
        request. `sibling` is the store of another block pool. Raises StorageError if the volumes do
        not belong together."""
        self._volumes: VolumeList = VolumeList(
            volumes,
            failures,
            placement or PlacementSettings(spare_bytes=0, block_bytes=0),
            sibling._volumes if sibling else None,
        )
        self._make_sibling = functools.partial(
            Store,
            rollback=rollback,
            placement=placement,
            sync_on_close=sync_on_close,
            restart_ms=restart_ms,
            memory=memory,
            sizes=sizes,
        )
        self._listener = listener
        self._rollback = rollback
        self._restart_ms = restart_ms
        self._namespace: NamespaceInfo | None = None
        self._is_retired = False
        self.all_pools: list[Store] = sibling.all_pools if sibling else [self]
        """The stores of all block pools that the DataNode serves now. They share this list."""
        self.changing: asyncio.Lock = sibling.changing if sibling else asyncio.Lock()
        """A lock that is held while block pools or volumes are loaded, added or removed."""
        self._membership: threading.Lock = sibling._membership if sibling else threading.Lock()
        """A lock that keeps `all_pools` unchanged while a volume fails in each of them."""
        self._replicas = ReplicaMap(listener, sibling.activity if sibling else None, sizes)
        self.activity: Activity = self._replicas.activity
        """The counters of the DataNode, to which the data port adds its own."""
        self.moves = ReplicaMoves(self._replicas, self._volumes, listener)
        self.lazy_writer = LazyWriter(
            self._replicas, self._volumes, self.moves, listener, memory or MemorySettings()
        )
        self.open_replicas = OpenReplicas(
            self._replicas,
            self._volumes,
            listener,
            sync_on_close=sync_on_close,
            reserve_memory=self._reserve_memory,
            make_room=self._make_room,
        )
        self.deletions: Deletions = Deletions(self._replicas, self.open_replicas, listener)
        self.corrupt_replicas = CorruptReplicas(self._replicas, listener)
        self.duplicates = DuplicateCleaner(self._replicas, listener, self._is_busy)
        self._recovery = LocalRecovery(
            self._replicas,
            self.open_replicas,
            self.corrupt_replicas,
            listener,
            sync_on_close=sync_on_close,
        )

    # -- block pools

    def for_another_pool(self, listener: ReplicaListener) -> Store:
        """Returns an empty store on the same volumes, and adds it to `all_pools`."""
        with self._membership:
            volumes = [volume.for_another_pool() for volume in self.volumes]
            store = self._make_sibling(volumes, listener, failures=self.failures(), sibling=self)
            self.all_pools.append(store)
        return store

    def retire(self) -> None:
        """Ends the writes of this block pool and forgets its replicas, whose files stay. Another
        pool must remain, because it keeps the volumes locked."""
        self._is_retired = True
        self.lazy_writer.stop()
        self.open_replicas.refuse_new_writers()
        writers = self.open_replicas.writers()
        with self._membership, self._replicas.lock:
            self.all_pools.remove(self)
            for volume in self.volumes:
                self._stop_using(volume, None)
                volume.leave()
        for writer in writers:
            writer.interrupt()
        end_s = time.monotonic() + RETIRE_S
        for writer in writers:
            writer.wait(max(0.0, end_s - time.monotonic()))

    def close(self) -> dict[Volume, SavedList]:
        """Ends all changes of replicas for good, and returns what the next start may rely on."""
        if self._namespace is None:
            return {}
        with self._replicas.lock:
            listings, unsettled = self._replicas.close()
            unsettled += self.moves.switching
            volumes = self.volumes
        return {one: SavedList.of(listings[one.storage_id], unsettled) for one in volumes}

    def _reserve_memory(self, reservation: Reservation) -> Volume | None:
        """Reserves space in memory. If this pool has nothing to evict, the others make room."""
        for store in (self, *(other for other in tuple(self.all_pools) if other is not self)):
            if (found := store.lazy_writer.reserve(reservation)) is not None:
                if (own := self._volume_at(found.path)) is None:
                    found.reservations.discard(reservation)
                return own
        return None

    def _make_room(self, block_id: BlockId) -> None:
        self.deletions.hasten(block_id)

    def _volume_at(self, path: str) -> Volume | None:
        return next((volume for volume in self.volumes if volume.path == path), None)

    # -- start

    @property
    def datanode_uuid(self) -> str:
        return self._volumes.datanode_uuid

    @property
    def namespace(self) -> NamespaceInfo | None:
        return self._namespace

    async def attach(self, namespace: NamespaceInfo) -> None:
        if self._namespace is None:
            async with self.changing:
                if self._namespace is None:
                    await asyncio.to_thread(self._attach, namespace)
        known = self._namespace
        assert known is not None
        if (known.block_pool_id, known.storage.cluster_id) != (
            namespace.block_pool_id,
            namespace.storage.cluster_id,
        ):
            raise StorageError(
                f"this DataNode serves block pool {known.block_pool_id} of cluster "
                f"{known.storage.cluster_id}, but the NameNode has {namespace.block_pool_id} "
                f"of {namespace.storage.cluster_id}"
            )
        if known.storage.ctime_ms < namespace.storage.ctime_ms:
            log.warning(
                "The NameNode was upgraded. Restart this DataNode soon: until then, it does not"
                " keep the blocks that a rollback of the NameNode would need"
            )

    def _attach(self, namespace: NamespaceInfo) -> None:
        for other in filter(None, (store.namespace for store in tuple(self.all_pools))):
            _check_beside(namespace, other)
        self._fail_foreign(namespace)
        volumes = self._volumes.in_use
        log.info("loading the replicas of %d volumes", len(volumes))
        with ThreadPool(max(1, len(volumes)), "load") as pool:
            loaded = pool.map(functools.partial(self._attach_volume, namespace), volumes)
            for volume, found in zip(volumes, loaded, strict=True):
                if isinstance(found, Exception):
                    self.fail_volume(volume, str(found))
                    continue
                self._replicas.verify_rivals(volume, found)
                if not volume.failed:
                    self._replicas.add_volume(volume, found)
        for volume in self._volumes.in_use:
            for replica in self.listing(volume.storage_id).objects:
                if replica.corrupt and replica.state is ReplicaState.FINALIZED:
                    self._notify_corrupt(replica)
        log.info(
            "loaded %d replicas from %d volumes", len(self._replicas), len(self._volumes.in_use)
        )
        self._namespace = namespace
        self.lazy_writer.start()
        self.duplicates.start()

    def _attach_volume(
        self, namespace: NamespaceInfo, volume: Volume
    ) -> ReplicaListing | Exception:
        """Returns the replicas of a volume, or the error that makes it unusable."""
        try:
            storage_id = f"DS-{uuid.uuid4()}"
            volume.attach(namespace, self.datanode_uuid, storage_id, rollback=self._rollback)
            if self._rollback and volume.trash is not None:
                volume.trash.restore()
            listing = volume.load()
            volume.check()
        except (StorageError, CorruptData, OSError) as error:
            return error
        log.info("%s has %d replicas", volume.path, len(listing))
        return listing

    def _fail_foreign(self, namespace: NamespaceInfo) -> None:
        """Removes the volumes that belong to another namespace. If no formatted volume belongs to
        this one, the NameNode may be the wrong one, so this raises StorageError and changes
        nothing."""
        foreign: list[tuple[Volume, StorageError]] = []
        ours = False
        for volume in self._volumes.in_use:
            try:
                volume.check_namespace(namespace, rollback=self._rollback)
                ours |= volume.identity is not None
            except StorageError as error:
                foreign.append((volume, error))
            except (CorruptData, OSError) as error:
                # Otherwise `attach` raises the error again, and then the volume fails.
                if len(self.all_pools) > 1:  # One damaged pool must not end the others.
                    foreign.append((volume, StorageError(str(error))))
        if foreign and not ours:
            raise foreign[0][1]
        for volume, reason in foreign:
            self.fail_volume(volume, str(reason))

    # -- volumes

    @property
    def volumes(self) -> Sequence[Volume]:
        """Returns the volumes in use. A new list replaces this one after each failure."""
        return self._volumes.in_use

    def usage(self) -> list[StorageUsage]:
        return self._volumes.usage()

    def storage_types(self) -> dict[str, str]:
        return {one.storage_id: one.storage_type for one in self.volumes if one.identity}

    def failures(self) -> Sequence[VolumeFailure]:
        return self._volumes.failures

    def fail_volume(self, volume: Volume, reason: str) -> None:
        """Removes the volume and its replicas from all block pools, interrupts their writers and
        notifies the listeners. This may end the process (see `lock_or_exit`)."""
        storage_id = volume.identity.storage_id if volume.identity else ""
        usage = volume.last_usage
        failure = VolumeFailure(
            volume.path,
            reason,
            time.time_ns() // 1_000_000,
            storage_id,
            usage.capacity if usage is not None else 0,
        )
        lost, writers, affected = 0, list[Writer](), []
        with lock_or_exit(self._membership, failure):
            if volume.failed:
                return
            for store in self.all_pools:
                with lock_or_exit(store._replicas.lock, failure):
                    if (own := store._volume_at(volume.path)) is not None:
                        count, interrupted = store._stop_using(own, failure)
                        lost += count
                        writers += interrupted
                        affected.append(store)
        log.error("%s has failed, its %d replicas are lost: %s", volume.path, lost, reason)
        for writer in writers:
            writer.interrupt()
        for store in affected:
            store._listener.volume_failed(failure)

    def _stop_using(
        self, volume: Volume, failure: VolumeFailure | None
    ) -> tuple[int, Sequence[Writer]]:
        """Removes a volume, and returns the number of its replicas and their writers. The caller
        holds the lock."""
        storage_id = volume.identity.storage_id if volume.identity else ""
        self._volumes.remove(volume, failure)
        lost = self._replicas.remove_storage(storage_id)
        return lost, self.open_replicas.writers_on(storage_id)

    def add_volume(self, volume: Volume) -> None:
        """Starts using a volume in all block pools, and blocks while its replicas are read. Raises
        StorageError, CorruptData or OSError."""
        if self._namespace is None:
            raise StorageError("no NameNode has been reached yet: try again later")
        others = [store for store in self.all_pools if store is not self]
        parts = [(self, volume), *((store, volume.for_another_pool()) for store in others)]
        loaded = [store._load(part) for store, part in parts]
        with self._membership:
            for (store, part), replicas in zip(parts, loaded, strict=True):
                with store._replicas.lock:
                    store._volumes.add(part)
                    store._replicas.add_volume(part, replicas)
                if store._namespace is not None:
                    store.lazy_writer.start()
                    store.duplicates.start()
        log.info("%s is now in use, with %d replicas", volume.path, sum(map(len, loaded)))

    def _load(self, volume: Volume) -> ReplicaListing:
        if self._namespace is None:
            return ReplicaListing()  # `attach` loads this volume with the others.
        volume.attach(self._namespace, self.datanode_uuid, f"DS-{uuid.uuid4()}")
        volume.check()
        self._replicas.verify_rivals(volume, listing := volume.load())
        return listing

    def remove_volume(self, path: str) -> None:
        """Stops using a volume in all block pools. Its replicas stay on the disk, but no longer
        count."""
        count, writers, volume = 0, list[Writer](), self._volume_at(path)
        with self._membership:
            for store in self.all_pools:
                store._volumes.forget_failure(path)
                with store._replicas.lock:
                    if (own := store._volume_at(path)) is not None:
                        lost, interrupted = store._stop_using(own, None)
                        count += lost
                        writers += interrupted
        for writer in writers:
            writer.interrupt()
        if volume is not None:
            if volume.calls.hung_s():
                start_thread(f"close {path}", volume.close)
            else:
                volume.close()
            log.info("%s is no longer in use; it held %d replicas", path, count)

    def reconcile(self, volume: Volume, block_id: BlockId) -> Reconciliation:
        """Makes the list of replicas agree with the finalized files of a volume, for the directory
        scanner. Raises OSError."""
        with self._replicas.lock:
            if self._is_busy(block_id) or volume.failed:
                return Reconciliation(ReconcileAction.NOTHING)
            with self._replicas.at_disk(block_id, volume):
                files = volume.finalized_files(block_id)
            known = self._replicas.get(block_id)
            finding = compare(files, known, volume.storage_id)
            if finding.action is ReconcileAction.DELETE_COPY:
                with self._replicas.at_disk(block_id, volume):
                    found = volume.finalized_replica(block_id, files)
                self._replicas.add_duplicate(found)
            elif finding.action is ReconcileAction.ADOPT:
                with self._replicas.at_disk(block_id, volume):
                    found = volume.finalized_replica(block_id, files)
                known = self._replicas.get(block_id)  # Its volume may have failed meanwhile.
                if known is not None and known.storage_id != volume.storage_id:
                    self._replicas.add_duplicate(known)
                was_corrupt = bool(
                    known and known.corrupt and known.storage_id == volume.storage_id
                )
                known = found
                self._replicas.forget_duplicate(known)
                self._replicas.set(known)
                change = BlockChange.of(known, BlockStatus.RECEIVED, was_corrupt=was_corrupt)
                self._listener.replica_changed(change)
                if known.corrupt:
                    self._notify_corrupt(known)
            elif finding.action is ReconcileAction.MARK_CORRUPT and known is not None:
                self._replicas.mark_corrupt(known, finding.reason)
            elif finding.action is ReconcileAction.FORGET and known is not None:
                self._replicas.remove(known)
                self._notify(known, BlockStatus.DELETED)
            elif finding.action is ReconcileAction.DELETE_META:
                with self._replicas.at_disk(block_id, volume):
                    for path in volume.finalized_paths(block_id, files):
                        os.unlink(path)
        self.duplicates.resolve(block_id)
        self.duplicates.start()
        return finding

    def _is_busy(self, block_id: BlockId) -> bool:
        return self.open_replicas.get(block_id) is not None or block_id in self.moves.switching

    # -- replicas

    def replicas(self, storage_id: str) -> list[Replica]:
        return list(self.listing(storage_id))

    def listing(self, storage_id: str) -> ReplicaListing:
        """Returns `replicas` in a form that takes next to no time or memory."""
        return self._replicas.of_storage(storage_id)

    def replicas_by_storage(self) -> dict[str, ReplicaListing]:
        return self._replicas.by_storage()

    def find(self, block_id: BlockId) -> Replica | None:
        return self._replicas.find(block_id)

    def watch_finalized(self, on_outdated: Callable[[BlockId], None]) -> None:
        """Has the function called whenever a finalized replica is changed, moved or removed. It
        runs under the lock of the replicas."""
        self._replicas.watchers.append(on_outdated)

    async def invalidate(self, blocks: Sequence[Block]) -> None:
        await self.deletions.order(blocks)

    async def evict_writers(self, *, for_restart: bool = False) -> None:
        await asyncio.to_thread(self._evict_writers, for_restart)

    def _evict_writers(self, for_restart: bool) -> None:
        if for_restart:
            self.open_replicas.refuse_new_writers()
        writers = self.open_replicas.writers()
        log.info("ending %d writes, as an administrator requested", len(writers))
        if for_restart:
            _announce_restart(writers)
        for writer in writers:
            writer.interrupt()
        if for_restart:
            volumes = [one for one in self.volumes if not one.calls.hung_s()]
            if volumes and self._namespace is not None:
                with ThreadPool(len(volumes), "restart") as pool:
                    list(pool.map(self._keep_writable, volumes))

    def _keep_writable(self, volume: Volume) -> None:
        for found in self.listing(volume.storage_id).objects:
            if found.state is not ReplicaState.RBW:
                continue
            try:
                self.open_replicas.stop_writer(found.block_id)
                replica = self.find(found.block_id)
                if replica is not None and replica.state is ReplicaState.RBW:
                    volume.keep_writable(replica, self._restart_ms)
            except (OSError, HdfsdError) as error:
                log.warning("%s can't be continued after the restart: %s", found.describe(), error)

    async def delete_pool(self, pool_id: str, *, force: bool) -> None:
        async with self.changing:
            served = [store.namespace for store in self.all_pools]
            if any(one is not None and one.block_pool_id == pool_id for one in served):
                raise IOFault(
                    "The block pool is still running. First do a refreshNamenodes to shutdown the"
                    " block pool service"
                )
            if None in served:
                which = " of one nameservice" if len(served) > 1 else ""
                raise IOFault(
                    f"no NameNode{which} has been reached yet, so every block pool may be in use"
                )
            volumes = [volume.path for volume in self.all_pools[0].volumes]
            await asyncio.to_thread(delete_pool, volumes, pool_id, force=force)

    async def rolling_upgrade(self, *, in_progress: bool) -> None:
        changed = self._trashes_unless(collects=in_progress)
        for _, trash in changed:
            trash.collects = in_progress
        for volume, trash in changed:
            if in_progress:
                with suppress(DiskHangs):  # The marker is written when the disk answers.
                    await volume.calls.unless_hanging(volume.calls.start(_begin, trash))
            else:
                start_thread("trash", _clear, trash)

    def _trashes_unless(self, *, collects: bool) -> list[tuple[Volume, Trash]]:
        return [
            (volume, trash)
            for volume in self._volumes.in_use
            if (trash := volume.trash) is not None and trash.collects is not collects
        ]

    async def finalize_upgrade(self) -> None:
        for volume in self._volumes.in_use:
            if volume.upgrade is not None:
                with suppress(DiskHangs):  # The NameNode repeats the command after each report.
                    await volume.calls.in_thread(_finalize, volume.upgrade)

    async def no_rolling_upgrade(self) -> None:
        for volume, trash in self._trashes_unless(collects=False):
            with suppress(DiskHangs):  # The next heartbeat leads here again.
                if not await volume.calls.in_thread(lambda one: one.has_previous, trash):
                    trash.finalize()
                    volume.is_restoring = True
                    start_thread("trash", self._restore, volume, trash)

    def _restore(self, volume: Volume, trash: Trash) -> None:
        try:
            if blocks := trash.blocks():
                log.warning(
                    "%s: restoring %d replicas that a rolling upgrade moved to the trash: the"
                    " NameNode was rolled back",
                    volume.path,
                    len(blocks),
                )
                trash.restore()
                trash.clear()
            for block_id in blocks:
                self.reconcile(volume, block_id)
            volume.is_restoring = False
        except (OSError, HdfsdError) as error:
            log.error("can't restore the trash of the rolling upgrade: %s", error)

    async def start_recovery(self, block: Block, recovery_id: GenStamp) -> Replica | None:
        if self._namespace is None:
            # The answer that there is no replica could make the primary delete the block.
            raise IOFault(f"{NOT_LOADED} yet")
        unlisted = [
            directory
            for volume in self.volumes
            if (directory := volume.directory_of(block.block_id, ReplicaState.FINALIZED))
            in volume.unlisted
        ]
        found = await self._recover(self._recovery.start, block, recovery_id)
        if found is None and unlisted:
            raise IOFault(f"a replica of {block} may be in {unlisted[0]}, which can't be listed")
        if self._is_retired:
            raise IOFault("this DataNode no longer serves the block pool")
        return found

    async def update_recovered(
        self, block: Block, recovery_id: GenStamp, new_length: int, new_block_id: BlockId
    ) -> Replica:
        return await self._recover(
            self._recovery.update, block, recovery_id, new_length, new_block_id
        )

    async def _recover[T](self, step: Callable[..., T], block: Block, *arguments: object) -> T:
        """Runs a step of a recovery. Raises DiskHangs, so that the other replicas go on (R8)."""
        with self._replicas.lock:
            volume = self._replicas.volume_needed_for(block.block_id)
        if volume is None:
            return await asyncio.to_thread(step, block, *arguments)
        if volume.calls.hung_s():
            raise volume.calls.refusal()
        work = asyncio.get_running_loop().run_in_executor(
            volume.recoverers, step, block, *arguments
        )
        return await volume.calls.unless_hanging(work)

    @restated_in("datanode::read_runs::open")
    def open_for_read(self, block: Block) -> ReplicaSnapshot:
        """Returns the replica with open files. Raises ReplicaNotFound, CorruptData (already
        reported) and OSError."""
        self.corrupt_replicas.read_again(block.block_id)
        if (snapshot := self._open_finalized(block)) is not None:
            return snapshot
        with self._replicas.lock:
            replica = self._replicas.require(block)
            if replica.gen_stamp < block.gen_stamp:
                raise IOFault(
                    "replica.getGenerationStamp() < block.getGenerationStamp(), "
                    f"block={block}, replica={replica.describe()}"
                )
            if replica.visible < 0:
                raise ReplicaNotFound(f"Replica is not readable: {replica.describe()}")
            if replica.corrupt:
                raise CorruptData(str(block), None, replica.corrupt)
            opened = self.open_replicas.get(block.block_id)
            if opened is not None and opened.beside is not None:
                opened = None  # The writer has other files.
            last_crc = opened.last_crc if opened else b""
            self._replicas.used(block.block_id)
            try:
                files = self._replicas.open_files(replica)
            except FileNotFoundError as error:
                missing = f"the file {error.filename} is missing"
                self._replicas.mark_corrupt(replica, missing)
                raise CorruptData(str(block), None, missing) from None
            except CorruptData as error:
                self._replicas.mark_corrupt(replica, str(error))
                raise
        if opened is None and (reason := _too_short(files, replica)):
            files.close()
            self.corrupt_replicas.mark(replica, reason)
            raise CorruptData(files.path, None, reason)
        # The meta file is also too long if an append has just begun, but then nothing is marked.
        if (reason := _too_many_checksums(files, replica)) and self.corrupt_replicas.mark(
            replica, reason
        ):
            files.close()
            raise CorruptData(files.path, None, reason)
        return ReplicaSnapshot(replica, files, last_crc)

    def finalized_files(self, block: Block) -> tuple[str, str, int] | None:
        """Returns the paths and the length of a good finalized replica on a disk, which hold until
        the watchers are called. Returns None for any other replica."""
        if (found := self._good_finalized(block)) is None:
            return None
        replica, volume = found
        return None if volume.is_transient else (*volume.paths_of(replica), replica.on_disk)

    def _good_finalized(self, block: Block) -> tuple[Replica, Volume] | None:
        with self._replicas.lock:
            replica = self._replicas.get(block.block_id)
            if replica is None or replica.state is not ReplicaState.FINALIZED:
                return None
            if replica.corrupt or replica.gen_stamp < block.gen_stamp:
                return None
            return replica, self._replicas.volume_of(replica)

    @restated_in("datanode::read_runs::open")
    def _open_finalized(self, block: Block) -> ReplicaSnapshot | None:
        """Opens a good finalized replica without holding the lock, which other readers would wait
        for. Returns None for any other replica, and for one that has changed meanwhile."""
        if (found := self._good_finalized(block)) is None:
            return None
        replica, volume = found
        if (files := volume.open_complete(replica)) is None:
            return None
        with self._replicas.lock:
            if self._replicas.get(block.block_id) is replica:
                self._replicas.used(block.block_id)
                return ReplicaSnapshot(replica, files, b"")
        files.close()
        return None

    def _notify(self, replica: Replica, status: BlockStatus) -> None:
        """Notifies the listener. The caller holds the lock, so that changes of one block are
        reported in order."""
        self._listener.replica_changed(BlockChange.of(replica, status))

    def _notify_corrupt(self, replica: Replica) -> None:
        self._listener.replica_corrupt(replica.block, replica.storage_id, replica.corrupt)


def _check_beside(namespace: NamespaceInfo, served: NamespaceInfo) -> None:
    """Raises StorageError if a DataNode that serves one namespace can't serve the other too.
    Source: Hadoop's DataNode.setClusterId."""
    if namespace.storage.cluster_id != served.storage.cluster_id:
        raise StorageError(
            f"Cluster IDs not matched: dn cid={served.storage.cluster_id} but ns"
            f" cid={namespace.storage.cluster_id}; bpid={namespace.block_pool_id}. All"
            " nameservices of a federation need the same -clusterid: take the other one out of this"
            " DataNode's dfs.internal.nameservices"
        )
    if namespace.block_pool_id == served.block_pool_id:
        raise StorageError(
            f"the block pool {served.block_pool_id} is served for another nameservice already:"
            " list each NameNode under one nameservice only"
        )


def _announce_restart(writers: Sequence[Writer]) -> None:
    """Sends the notice to all clients, and waits briefly until they have disconnected."""
    end_s = time.monotonic() + NOTICE_S
    notified = []
    for writer in writers:
        if writer.announce_restart is not None:
            writer.announce_restart()
            notified.append(writer)
    for writer in notified:
        writer.wait(max(0.0, end_s - time.monotonic()))


def _too_short(files: ReplicaFiles, replica: Replica) -> str:
    """Returns a description of what the files lack of the replica, or "" if they are complete."""
    data_bytes, wanted = files.data_bytes(), files.checksum.meta_bytes(replica.on_disk)
    if data_bytes < replica.on_disk:
        return f"the block file has {data_bytes} of {replica.on_disk} bytes"
    if files.meta_bytes() < wanted:
        return f"the meta file has {files.meta_bytes()} of {wanted} bytes"
    return ""


def _too_many_checksums(files: ReplicaFiles, replica: Replica) -> str:
    """Describes a finalized replica whose header has too large a chunk size, or returns ""."""
    wanted = files.checksum.meta_bytes(replica.on_disk)
    if replica.state is ReplicaState.FINALIZED and (found := files.meta_bytes()) > wanted:
        return f"the meta file has {found} bytes, but its header implies {wanted}"
    return ""


def _finalize(upgrade: PoolUpgrade) -> None:
    try:
        if upgrade.finalize():
            start_thread("finalize", _delete, upgrade)
    except OSError as error:
        log.error("can't finalize the upgrade of %s: %s", upgrade.pool, error)


def _delete(upgrade: PoolUpgrade) -> None:
    try:
        upgrade.delete_finalized()
    except OSError as error:
        log.error("Finalize upgrade for %s failed: %s", upgrade.pool, error)


def _begin(trash: Trash) -> None:
    try:
        trash.begin()
    except OSError as error:
        log.error("can't write the marker of the rolling upgrade: %s", error)


def _clear(trash: Trash) -> None:
    try:
        trash.clear()
    except OSError as error:
        log.error("can't delete the trash of the rolling upgrade: %s", error)

"""Adapter. Replicas on RAM_DISK volumes: saves them to a disk, and evicts them to make room.

A saved copy waits in the directory `lazypersist` of its disk. It becomes the replica at an eviction
or at the next start. Source: Hadoop's FsDatasetImpl.LazyWriter and RamDiskReplicaLruTracker.
"""

from __future__ import annotations

import contextlib
import logging
import threading
from dataclasses import dataclass, replace

from hdfsd.base.config.replicas.volumes import MemorySettings
from hdfsd.base.errors import DiskOutOfSpace, HdfsdError, IOFault
from hdfsd.base.ids import BlockId
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.dataset import ReplicaListener
from hdfsd.datanode.replicas.hang_rules import LATE_S
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.space import RAM_DISK, Reservation
from hdfsd.datanode.volumes.replica_map import ReplicaMap, bytes_of, delete_files
from hdfsd.datanode.volumes.replica_moves import ReplicaMoves
from hdfsd.datanode.volumes.volume_list import VolumeList
from hdfsd.protocol.transfer.threads import start_thread

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class _Saved:
    """A replica in memory, and the disk that has a copy of it."""

    replica: Replica
    disk: Volume


class LazyWriter:
    """The thread that saves replicas, and the evictions that writers cause."""

    def __init__(
        self,
        replicas: ReplicaMap,
        volumes: VolumeList,
        moves: ReplicaMoves,
        listener: ReplicaListener,
        settings: MemorySettings,
    ) -> None:
        self._replicas = replicas
        self._volumes = volumes
        self._moves = moves
        self._listener = listener
        self._settings = settings
        self._lock = threading.Lock()
        """The lock of `_saved`. It is taken before the lock of the replicas."""
        self._saved: dict[BlockId, _Saved] = {}
        self._is_started = self._is_stopped = False

    def start(self) -> None:
        """Starts the thread if there is a RAM_DISK volume, unless it runs already."""
        has_memory = any(volume.is_transient for volume in self._volumes.in_use)
        if has_memory and self._settings.retry_ms > 0 and not self._is_started:
            self._is_started = True
            start_thread("lazy writer", self._run)

    def stop(self) -> None:
        self._is_stopped = True
        self._replicas.memory_changed.set()

    def _run(self) -> None:
        while not self._is_stopped:
            self.save_all()
            self._replicas.memory_changed.wait(self._settings.retry_ms / 1000)
            self._replicas.memory_changed.clear()

    # -- saving

    def save_all(self) -> None:
        """Deletes the copies that are outdated, and makes those that are missing."""
        with self._lock:
            for saved in list(self._saved.values()):
                if saved.disk.failed or not self._is_current(saved.replica):
                    self._rescue(saved)
                    self._forget(saved)
            unsaved = [one for one in self._in_memory() if one.block_id not in self._saved]
        for replica in unsaved:
            try:
                self._save(replica)
            except (HdfsdError, OSError) as error:
                if self._is_stopped:
                    return
                if self._is_current(replica):
                    log.warning("can't save %s to a disk: %s", replica.describe(), error)

    def _in_memory(self) -> list[Replica]:
        with self._replicas.lock:
            return list(self._replicas.in_memory.values())

    def _is_current(self, replica: Replica) -> bool:
        with self._replicas.lock:
            return self._replicas.in_memory.get(replica.block_id) == replica

    def _save(self, replica: Replica) -> None:
        with self._moves.copied(replica, "", "", self._check_running) as (disk, draft):
            disk.keep_lazily(draft, replica)
        with self._lock, self._replicas.lock:
            self._saved[replica.block_id] = _Saved(replica, disk)
            disk.used_bytes += bytes_of(replica)
            self._replicas.memory_counts.saved(replica)

    def _check_running(self, count: int) -> None:
        if self._is_stopped:
            raise IOFault("this DataNode is stopping")

    def _rescue(self, saved: _Saved) -> None:
        """Uses the copy if the RAM_DISK volume of its replica has failed or was removed."""
        disk, new = saved.disk, replace(saved.replica, storage_id=saved.disk.storage_id)
        with self._replicas.lock:
            is_lost = self._replicas.volume_of(saved.replica).failed
            if not is_lost or self._replicas.get(new.block_id) is not None or disk.failed:
                return
            try:
                with self._replicas.at_disk(new.block_id, disk):
                    disk.adopt(disk.lazy_paths(new), new)
            except OSError as error:
                log.error("can't use the saved copy of %s: %s", new.block, error)
                return
            self._replicas.set(new)
            self._listener.replica_changed(BlockChange.of(new, BlockStatus.RECEIVED))

    def _forget(self, saved: _Saved) -> None:
        del self._saved[saved.replica.block_id]
        with self._replicas.lock:
            saved.disk.used_bytes -= bytes_of(saved.replica)
        if not saved.disk.failed:
            delete_files(saved.disk.lazy_paths(saved.replica))

    # -- evicting

    def reserve(self, reservation: Reservation) -> Volume | None:
        """Reserves space on a RAM_DISK volume, and evicts the saved replicas that were used least
        recently if necessary. Returns None if there is no room."""
        memory = [volume for volume in self._volumes.in_use if volume.is_transient]
        limit_bytes = self._settings.limit_bytes
        if not memory or self._settings.retry_ms <= 0 or 0 < limit_bytes < reservation.size_bytes:
            return None
        # The holder of the lock may be waiting for a disk that hangs (R8).
        while not self._lock.acquire(timeout=LATE_S):
            if any(volume.calls.hung_s() for volume in self._volumes.in_use):
                return None
        try:
            candidates = iter(self._in_memory())
            while True:
                if not limit_bytes or _taken(memory) + reservation.size_bytes <= limit_bytes:
                    with contextlib.suppress(DiskOutOfSpace):
                        return self._volumes.choose(RAM_DISK, reservation)
                if not any(map(self._evict, candidates)):
                    return None
        finally:
            self._lock.release()

    def _evict(self, replica: Replica) -> bool:
        saved = self._saved.get(replica.block_id)
        if saved is None or saved.replica != replica or saved.disk.calls.hung_s():
            return False
        try:
            self._moves.switch(replica, saved.disk, saved.disk.lazy_paths(replica))
        except (HdfsdError, OSError) as error:
            log.warning("can't evict %s: %s", replica.describe(), error)
            return False
        finally:
            self._forget(saved)
        with self._replicas.lock:
            self._replicas.memory_counts.evicted(replica.block_id)
        return True


def _taken(volumes: list[Volume]) -> int:
    """Returns the bytes that the replicas of all block pools use or have reserved."""
    used = sum(one.used_bytes for volume in volumes for one in (volume, *volume.siblings))
    return used + sum(one.left for volume in volumes for one in tuple(volume.reservations))

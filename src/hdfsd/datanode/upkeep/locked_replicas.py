"""Adapter. The replicas that a DataNode keeps locked in memory (Hadoop's FsDatasetCache).

A block is verified when it is cached, so that the memory holds the bytes that were written (P8).
"""

from __future__ import annotations

import ctypes
import logging
import mmap
import os
import resource
import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from hdfsd.base.config.replicas.caching import BlockCacheSettings
from hdfsd.base.errors import ConfigError, CorruptData, HdfsdError
from hdfsd.base.ids import BlockId
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.replica_cache import CacheUsage, NoCache
from hdfsd.datanode.volumes.store import Store
from hdfsd.protocol.transfer.threads import ThreadPool, start_thread
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)
CAPACITY_KEY = "dfs.datanode.max.locked.memory"


class Anchors(Protocol):
    """The short-circuit readers, which read a cached block without checksums."""

    def set_cached(self, block_id: BlockId, is_cached: bool) -> None: ...
    def is_anchored(self, block_id: BlockId) -> bool: ...


@dataclass(slots=True)
class _Entry:
    replica: Replica
    memory: LockedFile | None = None
    """The locked data; None while the block is being cached."""


@dataclass(slots=True)
class CacheTotals:
    """The counters that the caches of all block pools share, with their one lock."""

    # The simulator replaces `threading` after this class is defined.
    lock: threading.Lock = field(default_factory=lambda: threading.Lock())  # noqa: PLW0108
    used_bytes: int = 0
    blocks: int = 0
    failed_to_cache: int = 0
    failed_to_uncache: int = 0


class LockedReplicas:
    """Implements `replica_cache.ReplicaCache` for one block pool."""

    def __init__(
        self,
        store: Store,
        settings: BlockCacheSettings,
        anchors: Anchors | None = None,
        totals: CacheTotals | None = None,
    ) -> None:
        self._totals = totals or CacheTotals()
        self._anchors = anchors
        self._revoked: list[tuple[_Entry, float]] = []
        """The uncached blocks that clients have anchored, with the time when they are unlocked."""
        self._store = store
        self._settings = settings
        self._lock = self._totals.lock
        self._entries: dict[BlockId, _Entry] = {}
        self._readers: dict[str, ThreadPool] = {}
        """One thread pool per storage id, so that a slow volume does not keep the others
        waiting."""

    def usage(self) -> CacheUsage:
        with self._lock:
            return CacheUsage(
                self._settings.capacity_bytes,
                self._totals.used_bytes,
                self._totals.blocks,
                self._totals.failed_to_cache,
                self._totals.failed_to_uncache,
            )

    def cached_blocks(self) -> Sequence[BlockId]:
        with self._lock:
            return [each for each, entry in self._entries.items() if entry.memory is not None]

    def cache(self, block_ids: Sequence[BlockId]) -> None:
        types = {usage.storage_id: usage.storage_type for usage in self._store.usage()}
        for block_id in block_ids:
            replica = self._store.find(block_id)
            refusal = _refusal(replica, types)
            with self._lock:
                if block_id in self._entries:
                    continue  # The NameNode repeats a command until a report confirms it.
                if replica is None or refusal:
                    self._totals.failed_to_cache += 1
                    log.warning("can't cache block %d: %s", block_id, refusal)
                    continue
                entry = self._entries[block_id] = _Entry(replica)
                self._reader(replica.storage_id).submit(self._read, entry)

    def _reader(self, storage_id: str) -> ThreadPool:
        if storage_id not in self._readers:
            self._readers[storage_id] = ThreadPool(self._settings.threads_per_volume, "cache")
        return self._readers[storage_id]

    def _read(self, entry: _Entry) -> None:
        """Caches a block, unless it was released while it waited."""
        block_id, needed = entry.replica.block_id, whole_pages(entry.replica.on_disk)
        if not self._reserve(entry, needed):
            return
        try:
            memory = self._locked(entry.replica)
        except (OSError, HdfsdError) as error:
            log.warning("can't cache %s: %s", entry.replica.block, error)
            if isinstance(error, CorruptData):
                self._store.corrupt_replicas.mark(entry.replica, str(error))
            memory = None
        with self._lock:
            if memory is not None and self._entries.get(block_id) is entry:
                entry.memory = memory
                self._totals.blocks += 1
                if self._anchors is not None:
                    self._anchors.set_cached(block_id, True)
                return
            self._totals.used_bytes -= needed
            if memory is None:
                self._totals.failed_to_cache += 1
                self._forget(entry)
        if memory is not None:
            memory.close()

    def _reserve(self, entry: _Entry, needed: int) -> bool:
        with self._lock:
            if self._entries.get(entry.replica.block_id) is not entry:
                return False
            if self._totals.used_bytes + needed > self._settings.capacity_bytes:
                log.warning(
                    "can't cache %s: %s=%d, of which %d bytes are in use",
                    entry.replica.block,
                    CAPACITY_KEY,
                    self._settings.capacity_bytes,
                    self._totals.used_bytes,
                )
                self._totals.failed_to_cache += 1
                self._forget(entry)
                return False
            self._totals.used_bytes += needed
            return True

    def _locked(self, replica: Replica) -> LockedFile:
        """Locks a replica in memory and verifies it. Raises OSError, CorruptData or
        ReplicaNotFound."""
        snapshot = self._store.open_for_read(replica.block)
        try:
            memory = LockedFile(snapshot.files.data, replica.on_disk)
            try:
                snapshot.files.verify(replica.on_disk)
            except BaseException:
                memory.close()
                raise
            return memory
        finally:
            snapshot.files.close()

    def uncache(self, block_ids: Sequence[BlockId]) -> None:
        for block_id in block_ids:
            with self._lock:
                entry = self._entries.get(block_id)
                if entry is None:
                    self._totals.failed_to_uncache += 1
                    continue
                self._release(entry)

    def replica_changed(self, change: BlockChange) -> None:
        with self._lock:
            entry = self._entries.get(change.block.block_id)
            same = change.status is BlockStatus.RECEIVED and not change.moved_from
            if entry is not None and not (same and change.block == entry.replica.block):
                self._release(entry)

    def volume_failed(self, storage_id: str) -> None:
        with self._lock:
            for entry in list(self._entries.values()):
                if entry.replica.storage_id == storage_id:
                    self._release(entry)

    def _release(self, entry: _Entry) -> None:
        self._forget(entry)
        if self._anchors is not None:
            self._anchors.set_cached(entry.replica.block_id, False)
        if not self._is_anchored(entry):
            self._unlock(entry)
            return
        if not self._revoked:
            start_thread("uncache", self._await_readers)
        self._revoked.append((entry, time.monotonic() + self._settings.revocation_ms / 1000))

    def _is_anchored(self, entry: _Entry) -> bool:
        return self._anchors is not None and self._anchors.is_anchored(entry.replica.block_id)

    def _await_readers(self) -> None:
        """Unlocks the revoked blocks when their readers are done or out of time."""
        while True:
            time.sleep(self._settings.revocation_poll_ms / 1000)
            with self._lock:
                waiting, self._revoked = self._revoked, []
                for entry, end_s in waiting:
                    if self._is_anchored(entry) and time.monotonic() < end_s:
                        self._revoked.append((entry, end_s))
                    else:
                        self._unlock(entry)
                if not self._revoked:
                    return

    def _unlock(self, entry: _Entry) -> None:
        if entry.memory is not None:
            self._totals.used_bytes -= whole_pages(entry.memory.length)
            entry.memory.close()

    def _forget(self, entry: _Entry) -> None:
        if self._entries.get(entry.replica.block_id) is entry:
            del self._entries[entry.replica.block_id]
            self._totals.blocks -= entry.memory is not None

    def close(self) -> None:
        """Releases everything; blocks that are being read are released when the read has ended."""
        for reader in self._readers.values():
            reader.shutdown(wait=False, cancel_futures=True)
        with self._lock:
            for entry in list(self._entries.values()):
                self._release(entry)


def _refusal(replica: Replica | None, storage_types: Mapping[str, str]) -> str:
    """Returns the reason why a block can't be cached, or "" if it can."""
    if replica is None:
        return "there is no replica of it"
    if replica.state is not ReplicaState.FINALIZED:
        return f"its replica is not finalized, but {replica.state.name}"
    if storage_types.get(replica.storage_id) == "RAM_DISK":
        return "its replica is in memory already"
    return ""


def open_cache(
    store: Store,
    settings: BlockCacheSettings,
    anchors: Anchors | None = None,
    totals: CacheTotals | None = None,
) -> LockedReplicas | NoCache:
    """Returns the cache of a block pool. Raises ConfigError if it may not lock that much memory."""
    if not settings.capacity_bytes:
        return NoCache()
    limit = memory_limit()
    if limit is not None and settings.capacity_bytes > limit:
        raise ConfigError(
            f"Cannot start datanode because the configured max locked memory size ({CAPACITY_KEY})"
            f" of {settings.capacity_bytes} bytes is more than the datanode's available"
            f" RLIMIT_MEMLOCK ulimit of {limit} bytes."
        )
    return LockedReplicas(store, settings, anchors, totals)


# --- files in memory that the kernel may not page out (mmap, mlock) ---

PAGE_BYTES = mmap.PAGESIZE
_LIBC = ctypes.CDLL(None, use_errno=True)
_LIBC.mmap.restype = ctypes.c_void_p
_LIBC.mmap.argtypes = [
    ctypes.c_void_p,
    ctypes.c_size_t,
    ctypes.c_int,
    ctypes.c_int,
    ctypes.c_int,
    ctypes.c_long,
]
_LIBC.mlock.argtypes = _LIBC.munmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t]
_MAP_FAILED = ctypes.c_void_p(-1).value


class LockedFile:
    """The first bytes of a file. They stay in memory until `close`, even if the file is deleted."""

    def __init__(self, descriptor: int, length: int) -> None:
        """Reads the bytes, which takes a while. Raises OSError: ENOMEM or EPERM beyond the limit of
        the process."""
        self.length = length
        self._address: int | None = None
        if not length:
            return  # mmap refuses an empty range.
        address = _LIBC.mmap(None, length, mmap.PROT_READ, mmap.MAP_SHARED, descriptor, 0)
        if address == _MAP_FAILED:
            raise _error("mmap")
        if _LIBC.mlock(address, length):
            error = _error("mlock")
            _LIBC.munmap(address, length)
            raise error
        self._address = address

    def close(self) -> None:
        if self._address is not None:
            _LIBC.munmap(self._address, self.length)
            self._address = None


def _error(call: str) -> OSError:
    number = ctypes.get_errno()
    return OSError(number, f"{call}: {os.strerror(number)}")


def memory_limit() -> int | None:
    """Returns how many bytes this process may lock (`ulimit -l`), or None if there is no limit."""
    limit, _ = resource.getrlimit(resource.RLIMIT_MEMLOCK)
    return None if limit == resource.RLIM_INFINITY else limit


def whole_pages(length: int) -> int:
    """Returns the length, rounded up to pages."""
    return -(-length // PAGE_BYTES) * PAGE_BYTES

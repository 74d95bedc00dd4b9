"""Adapter. The replicas of all volumes by block id, and their totals for each volume.

The transfer threads share it. Its lock is never held during a call to a disk (R8): `at_disk`
releases the lock and claims one block instead. A thread that looks up a claimed block waits, also
without the lock, so a locked section must look up its block before it reads any other state.
"""

from __future__ import annotations

import errno
import itertools
import logging
import os
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData, IOFault, ReplicaNotFound
from hdfsd.base.ids import Block, BlockId
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.activity import Activity
from hdfsd.datanode.replicas.columns import ReplicaListing
from hdfsd.datanode.replicas.dataset import ReplicaListener
from hdfsd.datanode.replicas.replica import Replica, outlives_order, preference
from hdfsd.datanode.replicas.replica_table import ReplicaTable
from hdfsd.datanode.replicas.reread_schedule import RereadSchedule
from hdfsd.datanode.volumes.ram_disk_counts import RamDiskCounts
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)
_USUAL_CHECKSUM = ChunkChecksum()


class ReplicaMap:
    """The replicas by block id. The methods above the comment "called with the lock held" take
    `lock` themselves, and callers must hold it for all others."""

    def __init__(
        self, listener: ReplicaListener, activity: Activity | None = None, sizes: Sizes = ORDINARY
    ) -> None:
        self.lock = threading.Lock()
        self.rereads = RereadSchedule()
        """The schedule for reading corrupt replicas again."""
        self.lost_open: set[BlockId] = set()
        """The unfinished replicas of failed volumes that no recovery has asked for yet."""
        self.duplicates: dict[BlockId, tuple[Replica, ...]] = {}
        """The further copies of blocks, which are neither served nor reported."""
        self.doomed: dict[BlockId, Replica] = {}
        """The replicas that wait for their deletion, as they were when it was ordered. The table
        finds them faster while these objects exist."""
        self.in_memory: dict[BlockId, Replica] = {}
        """The good finalized replicas of RAM_DISK volumes, the least recently used first."""
        self.memory_changed = threading.Event()
        """An event that is set at each change of `in_memory`."""
        self.activity = activity or Activity()
        self.memory_counts = RamDiskCounts(self.activity)
        self.watchers: list[Callable[[BlockId], None]] = []
        """The functions that get each finalized replica that is changed or removed."""
        self.growing: dict[BlockId, Callable[[], None]] = {}
        """The replicas that the extension is writing, each with a function that brings its lengths
        up to date. Every look-up calls that function first."""
        self._listener = listener
        self._replicas = ReplicaTable(sizes)
        self._volumes: dict[str, Volume] = {}
        """The volumes by storage id. Failed volumes stay here, because writers that end later still
        refer to them."""
        self._is_closed = False
        self._claims: dict[BlockId, _Claim] = {}

    def find(self, block_id: BlockId) -> Replica | None:
        """Returns the replica as it was before any running disk call, and so never waits."""
        with self.lock:
            return self._current(block_id)

    def of_storage(self, storage_id: str) -> ReplicaListing:
        """Returns the replicas of a volume, without copies that are still being received. They are
        equal to those of `find`, but only the latter serve for `require_unchanged`."""
        with self.lock:
            self._update_growing()
            return _without_temporary(self._replicas.listing(storage_id))

    def by_storage(self) -> dict[str, ReplicaListing]:
        """Returns `of_storage` of all volumes at one moment, without the doomed replicas."""
        with self.lock:
            self._update_growing()
            listings, doomed = self._replicas.listings(), frozenset(self.doomed)
            storage_ids = list(self._volumes)
        return {one: _without_temporary(listings[one]).without(doomed) for one in storage_ids}

    def verify_rivals(self, volume: Volume, listing: ReplicaListing) -> None:
        """Verifies the unfinished replicas that `add_volume` will rank against another copy."""
        with self.lock:
            known = [r for one in self._replicas.listings().values() for r in one.objects]
        unverified = {r.block_id for r in (*known, *listing.objects) if r.is_unverified}
        copies = Counter(replica.block_id for replica in listing.select(unverified))
        with self.lock:
            rivals = {one for one in copies if self.get_verified(one) or copies[one] > 1}
        listing.objects = [
            volume.read_again(one) if one.is_unverified and one.block_id in rivals else one
            for one in listing.objects
        ]

    @staticmethod
    def now_ms() -> int:
        """Returns the time for `rereads`."""
        return time.monotonic_ns() // 1_000_000

    # -- called with the lock held

    def __len__(self) -> int:
        return len(self._replicas)

    def at_disk(self, block_id: BlockId, volume: Volume) -> AbstractContextManager[None]:
        """Returns a context for disk calls on a block that the caller has looked up. The lock is
        free inside it. Its end raises OSError if the volume has been removed, and after
        `close` this call does."""
        self.settle(block_id)
        if self._is_closed:
            raise OSError(errno.ESHUTDOWN, "this DataNode is stopping", volume.path)
        return _Claim(self.lock, self._claims, block_id, volume)

    def close(self) -> tuple[dict[str, ReplicaListing], list[BlockId]]:
        """Ends all changes of replicas. Returns the replicas by storage id, and the blocks that
        have further files or are still changing."""
        self._is_closed = True
        return self._replicas.listings(), [*self._claims, *self.duplicates]

    def get_verified(self, block_id: BlockId) -> Replica | None:
        """Works like `get`, but first reads a replica that the start has left unverified. Use it
        before any decision that depends on the length of an RWR replica (R1)."""
        replica = self.get(block_id)
        if replica is None or not replica.is_unverified:
            return replica
        volume = self.volume_of(replica)
        with _Claim(self.lock, self._claims, block_id, volume, checks=False):
            found = volume.read_again(replica)
        if self._replicas.get(block_id) is replica:
            self.set(found)
            if found.corrupt:
                self._listener.replica_corrupt(found.block, found.storage_id, found.corrupt)
        return self._current(block_id)

    def open_files(self, replica: Replica) -> ReplicaFiles:
        """Opens a replica that the caller has looked up, for reading. Its writer may extend it
        meanwhile. Raises OSError and CorruptData."""
        volume = self.volume_of(replica)
        with _Claim(self.lock, self._claims, replica.block_id, volume, checks=False):
            return volume.open_files(replica)

    def settle(self, block_id: BlockId) -> None:
        """Waits until no other thread has claimed the block."""
        while (claim := self._claims.get(block_id)) is not None:
            claim.wait()

    def settle_all(self) -> None:
        """Waits for the present claims, except those on volumes that hang."""
        for block_id, claim in list(self._claims.items()):
            if not claim.volume.calls.hung_s():
                self.settle(block_id)

    def volume_needed_for(self, block_id: BlockId) -> Volume | None:
        """Returns the volume that work on this block would wait for, without waiting itself."""
        if (claim := self._claims.get(block_id)) is not None:
            return claim.volume
        replica = self._replicas.get(block_id)
        return None if replica is None else self.volume_of(replica)

    def doom(self, block: Block) -> Volume | None:
        """Records the order to delete a replica, and returns its volume without waiting. Returns
        None if there is no replica with this stamp."""
        replica = self._replicas.get(block.block_id)
        if replica is None or replica.gen_stamp != block.gen_stamp:
            return None
        self.doomed[block.block_id] = replica
        return self.volume_needed_for(block.block_id)

    def get(self, block_id: BlockId) -> Replica | None:
        if block_id in self._claims:
            self.settle(block_id)
        return self._current(block_id)

    def _current(self, block_id: BlockId) -> Replica | None:
        if block_id in self.growing:
            self.growing[block_id]()
        return self._replicas.get(block_id)

    def _update_growing(self) -> None:
        for update in self.growing.values():
            update()

    def require(self, block: Block) -> Replica:
        """Returns the replica of a block, or raises ReplicaNotFound."""
        replica = self.get(block.block_id)
        if replica is None:
            raise ReplicaNotFound(f"Replica not found for {block}")
        return replica

    def require_unchanged(self, replica: Replica) -> None:
        """Raises IOFault if the replica was changed or removed while the lock was not held."""
        self.settle(replica.block_id)
        if self._replicas.get(replica.block_id) is not replica:
            raise IOFault(f"{replica.describe()} has changed meanwhile")

    def volume_of(self, replica: Replica) -> Volume:
        return self._volumes[replica.storage_id]

    def load(self, volume: Volume) -> None:
        """Adds a volume and the replicas in its directories. Raises OSError, CorruptData."""
        self.add_volume(volume, volume.load())

    def add_volume(self, volume: Volume, replicas: Iterable[Replica]) -> None:
        self._volumes[volume.storage_id] = volume
        listing = ReplicaListing.of(replicas)
        for columns in listing.columns.values():
            if not volume.is_transient and self._replicas.adopt(columns):
                volume.used_bytes += sum(map(_space_for, columns.lengths))
                volume.replica_count += len(columns)
            else:
                self._add_loaded(columns)
        self._add_loaded(listing.objects)

    def _add_loaded(self, replicas: Iterable[Replica]) -> None:
        for replica in replicas:
            known = self._replicas.get(replica.block_id)
            if known is None:
                self.set(replica)
                continue
            worse = known
            is_arriving = known.state is ReplicaState.TEMPORARY
            is_busy = is_arriving or replica.block_id in self._claims
            if not is_busy and self._rank(replica) > self._rank(known):
                self.set(replica)
            else:
                worse = replica
            if self.volume_of(worse).is_transient:
                self._delete_copy(worse, self._paths_in_use(worse.block_id))
            else:
                self.add_duplicate(worse)

    def add_duplicate(self, copy: Replica) -> None:
        self.forget_duplicate(copy)
        self.duplicates[copy.block_id] = (*self.duplicates.get(copy.block_id, ()), copy)

    def forget_duplicate(self, copy: Replica) -> None:
        """Forgets the block's duplicate in the directory of this copy, and leaves its files."""
        place, known = (copy.storage_id, copy.state), self.duplicates.pop(copy.block_id, ())
        if others := tuple(one for one in known if (one.storage_id, one.state) != place):
            self.duplicates[copy.block_id] = others

    def _rank(self, replica: Replica) -> tuple[object, ...]:
        return *preference(replica), not self.volume_of(replica).is_transient

    def used(self, block_id: BlockId) -> None:
        """Notes a read, which makes a replica in memory the last one to be evicted."""
        if block_id in self.in_memory:
            self.in_memory[block_id] = self.in_memory.pop(block_id)
            self.memory_counts.read(block_id)

    def set(self, replica: Replica) -> None:
        """Adds a replica or replaces the one of the same block."""
        before = self._replicas.get(replica.block_id)
        if before is not None:
            self._count(before, -1)
            if before.state is ReplicaState.FINALIZED:
                self.on_outdated(replica.block_id)
        self._count(replica, 1)
        self._replicas.put(replica)
        if (order := self.doomed.get(replica.block_id)) and outlives_order(replica, order.block):
            del self.doomed[replica.block_id]
        if replica.corrupt:
            self.rereads.add(replica.block_id, self.now_ms())
        else:
            self.rereads.discard(replica.block_id)

    def grow(self, old: Replica, new: Replica) -> None:
        """Works like `set` for an unfinished replica of which only the lengths have changed."""
        if not self._replicas.swap(old, new):
            self.set(new)
        elif new.on_disk != old.on_disk:
            added = _space_for(new.on_disk) - _space_for(old.on_disk)
            self._volumes[new.storage_id].used_bytes += added

    def on_outdated(self, block_id: BlockId) -> None:
        for watcher in self.watchers:
            watcher(block_id)

    def mark_corrupt(self, replica: Replica, reason: str) -> bool:
        """Stops serving the replica and notifies the listener; returns False if the replica has
        changed since it was read."""
        self.settle(replica.block_id)
        if self._replicas.get(replica.block_id) is not replica:
            return False
        self.set(replace(replica, corrupt=reason))
        self._listener.replica_corrupt(replica.block, replica.storage_id, reason)
        return True

    @contextmanager
    def marking_damage(self, replica: Replica) -> Iterator[None]:
        """Marks the replica as corrupt if this context raises CorruptData."""
        try:
            yield
        except CorruptData as error:
            self.mark_corrupt(replica, str(error))
            raise

    def remove(self, replica: Replica, *, trash: bool = False) -> None:
        """Removes a replica and deletes its files. With `trash`, a rolling upgrade may keep the
        files. Raises OSError."""
        volume = self.volume_of(replica)
        with self.at_disk(replica.block_id, volume):
            volume.delete(replica, trash=trash)
        self._count(replica, -1)
        self._replicas.discard(replica.block_id)
        self._forget(replica.block_id, volume)

    def remove_copy(self, copy: Replica) -> None:
        """Works like `remove` for the files of a second copy, which is not in this map. Files that
        belong to the block's replica by now are kept."""
        self.settle(copy.block_id)
        kept = self._paths_in_use(copy.block_id)
        with _Claim(self.lock, self._claims, copy.block_id, self.volume_of(copy), checks=False):
            self._delete_copy(copy, kept)

    def _paths_in_use(self, block_id: BlockId) -> Sequence[str]:
        current = self._current(block_id)
        return self.volume_of(current).paths_of(current) if current is not None else ()

    def _delete_copy(self, copy: Replica, kept: Sequence[str]) -> None:
        try:
            self.volume_of(copy).delete(copy, kept)
        except OSError as error:
            log.warning("can't delete the second copy %s: %s", copy.describe(), error)

    def remove_storage(self, storage_id: str) -> int:
        """Removes the replicas of a failed volume; returns their number."""
        lost = self._replicas.remove_storage(storage_id)
        self.lost_open |= {
            r.block_id for r in lost.objects if r.state is not ReplicaState.FINALIZED
        }
        for copy in list(itertools.chain.from_iterable(self.duplicates.values())):
            if copy.storage_id == storage_id:
                self.forget_duplicate(copy)
        for block_id, *_ in lost.entries():
            self._forget(block_id, self._volumes[storage_id])
        return len(lost)

    def _forget(self, block_id: BlockId, volume: Volume) -> None:
        self.on_outdated(block_id)
        self.rereads.discard(block_id)
        self.doomed.pop(block_id, None)
        self.memory_counts.removed(block_id, is_from_memory=volume.is_transient)
        if self.in_memory.pop(block_id, None) is not None:
            self.memory_changed.set()

    def _count(self, replica: Replica, sign: int) -> None:
        volume = self._volumes[replica.storage_id]
        volume.used_bytes += sign * bytes_of(replica)
        if replica.state is not ReplicaState.TEMPORARY:
            volume.replica_count += sign
        if volume.is_transient and replica.state is ReplicaState.FINALIZED and not replica.corrupt:
            if sign > 0:
                self.in_memory[replica.block_id] = replica
                self.memory_counts.arrived(replica.block_id)
            else:
                del self.in_memory[replica.block_id]
            self.memory_changed.set()


class _Claim:
    """The context of `ReplicaMap.at_disk`."""

    def __init__(
        self,
        lock: threading.Lock,
        claims: dict[BlockId, _Claim],
        block_id: BlockId,
        volume: Volume,
        *,
        checks: bool = True,
    ) -> None:
        self._lock, self._claims, self._block_id = lock, claims, block_id
        self.volume, self._checks = volume, checks
        self._ended: threading.Event | None = None

    def __enter__(self) -> None:
        self._claims[self._block_id] = self
        self.volume.calls.running[self] = time.monotonic()
        self._lock.release()

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        del self.volume.calls.running[self]
        self._lock.acquire()
        del self._claims[self._block_id]
        if self._ended is not None:
            self._ended.set()
        if kind is None and self._checks and self.volume.failed:
            raise OSError(errno.EIO, "the volume has failed", self.volume.path)

    def wait(self) -> None:
        """Releases the lock until the claim has ended."""
        ended = self._ended = self._ended or threading.Event()
        self._lock.release()
        try:
            ended.wait()
        finally:
            self._lock.acquire()


def _without_temporary(listing: ReplicaListing) -> ReplicaListing:
    listing.objects = [r for r in listing.objects if r.base_state is not ReplicaState.TEMPORARY]
    return listing


def delete_files(paths: Sequence[str]) -> None:
    """Deletes the files of a draft or of a saved copy, as far as they exist."""
    for path in filter(os.path.exists, paths):
        try:
            os.unlink(path)
        except OSError as error:
            log.warning("%s can't be deleted; it stays until the next start: %s", path, error)


def bytes_of(replica: Replica) -> int:
    """Returns the space that a replica counts for on its volume."""
    return _space_for(replica.on_disk)


def _space_for(data_bytes: int) -> int:
    return data_bytes + _USUAL_CHECKSUM.meta_bytes(data_bytes)

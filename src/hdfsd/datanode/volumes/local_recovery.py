"""Adapter. Block recovery of the replica on this DataNode: stops its writer, then updates it.

`recoverer` calls this on all DataNodes of a block, and `recovery` decides on the new length.
A replica offers only the bytes that it has just verified (R1). A damaged replica answers with an
error, which every primary, also Hadoop's, takes for no answer at all (R2).
Source: Hadoop's FsDatasetImpl (initReplicaRecovery, updateReplicaUnderRecovery).
"""

from __future__ import annotations

import threading
from contextlib import closing
from dataclasses import replace
from weakref import WeakValueDictionary

from hdfsd.base.errors import CorruptData, IOFault
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.datanode.disk.replica_files import examine
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.dataset import ReplicaListener
from hdfsd.datanode.replicas.replica import (
    IS_CORRUPT,
    NO_RECOVERY,
    Replica,
    check_start_recovery,
    check_update,
)
from hdfsd.datanode.replicas.torn_writes import VerifiedPrefix, damage_of, is_cut_short, shortened
from hdfsd.datanode.volumes.corrupt_replicas import CorruptReplicas
from hdfsd.datanode.volumes.open_replicas import OpenReplicas
from hdfsd.datanode.volumes.replica_map import ReplicaMap, delete_files
from hdfsd.protocol.wire.replica_state import ReplicaState


class LocalRecovery:
    """The local steps of a block recovery. Methods wait for writers and disks, and raise
    RemoteFault."""

    def __init__(
        self,
        replicas: ReplicaMap,
        open_replicas: OpenReplicas,
        corrupt: CorruptReplicas,
        listener: ReplicaListener,
        *,
        sync_on_close: bool = False,
    ) -> None:
        self._sync_on_close = sync_on_close
        self._replicas = replicas
        self._open = open_replicas
        self._corrupt = corrupt
        self._listener = listener
        self._block_locks: WeakValueDictionary[BlockId, threading.Lock] = WeakValueDictionary()
        """Locks that keep the steps of two recoveries of one block apart. The lock of all replicas
        is not held while a disk syncs or copies."""

    def _lock_of(self, block: Block) -> threading.Lock:
        with self._replicas.lock:
            return self._block_locks.setdefault(block.block_id, threading.Lock())

    def start(self, block: Block, recovery_id: GenStamp) -> Replica | None:
        """Stops the writer and verifies the replica; returns None if there is no replica."""
        self._corrupt.read_again(block.block_id)
        while True:
            with self._lock_of(block):
                with self._replicas.lock:
                    replica = self._replicas.get_verified(block.block_id)
                    if replica is None and block.block_id in self._replicas.lost_open:
                        # The NameNode did not know of the failure when it chose the DataNodes.
                        self._replicas.lost_open.remove(block.block_id)
                        raise IOFault(f"the replica of {block} was lost with its volume")
                    if replica is None:
                        return None
                    recovering = check_start_recovery(replica, block, recovery_id)
                    if is_idle := self._open.get(block.block_id) is None:
                        self._replicas.set(recovering)
                if is_idle:
                    self._open.drop_waiting(block.block_id)
                    return self._verify(replica, recovering, block)
            self._open.stop_writer(block.block_id)

    def _verify(self, before: Replica, replica: Replica, block: Block) -> Replica:
        """Returns the replica under recovery with its verified length, or raises IOFault."""
        volume = self._replicas.volume_of(replica)
        paths = volume.paths_of(replica)
        try:
            prefix = examine(*paths)
            damage = damage_of(
                replica,
                prefix,
                block.num_bytes,
                sync_on_close=self._sync_on_close,
                has_failed_sync=volume.has_failed_sync(replica),
            )
            if not damage and is_cut_short(replica, block):
                damage = f"{replica.on_disk} bytes, the NameNode has {block.num_bytes}"
            if not damage:
                return self._offer(volume, replica, prefix)
        except (OSError, CorruptData) as error:
            self._withdraw(before, replica, "")
            if isinstance(error, OSError):
                volume.report_error(error, replica.block_id)
            raise IOFault(f"{before.describe()} can't be verified: {error}") from error
        self._withdraw(before, replica, damage)
        raise IOFault(
            f"{before.describe()}{IS_CORRUPT}{damage}. The recovery needs another replica;"
            f" the first {prefix.length} bytes of {paths[0]} are good"
        )

    def _withdraw(self, before: Replica, replica: Replica, damage: str) -> None:
        """Takes a replica out of the recovery. One that a writer could reopen stays fenced."""
        with self._replicas.lock:
            self._replicas.require_unchanged(replica)
            if before.state in (ReplicaState.FINALIZED, ReplicaState.RWR):
                self._replicas.set(replica := before)
            if damage and not replica.corrupt:
                self._replicas.mark_corrupt(replica, damage)

    def _offer(self, volume: Volume, replica: Replica, prefix: VerifiedPrefix) -> Replica:
        if prefix.length < replica.on_disk or replica.corrupt:
            replica = self._move(volume, replica, shortened(replica, prefix.length))
        if prefix.split_chunks:
            with closing(volume.open_files(replica, writable=True)) as files:
                files.mend(prefix)
        return replica

    def update(
        self, block: Block, recovery_id: GenStamp, new_length: int, new_block_id: BlockId
    ) -> Replica:
        """Finalizes the replica, or a copy of it under `new_block_id`, with the agreed length. The
        result is durable, because the NameNode accepts only the new stamp from then on."""
        with self._lock_of(block):
            with self._replicas.lock:
                old = self._replicas.require(block)
                final = check_update(old, block, recovery_id, new_length)
                if old.corrupt:
                    raise IOFault(f"{old.describe()} is corrupt: {old.corrupt}")
                volume = self._replicas.volume_of(old)
            try:
                if new_block_id not in (0, block.block_id):
                    final = replace(final, block_id=new_block_id)
                    self._copy(volume, old, final)
                else:
                    self._cut(volume, old, final)
                volume.sync_names(final)
            except (OSError, CorruptData) as error:
                found = self._replicas.find(block.block_id)
                if isinstance(error, CorruptData) and found is not None:
                    self._corrupt.mark(found, str(error))
                raise IOFault(f"recovery of {block}: {error}") from error
        self._listener.replica_changed(BlockChange.of(final, BlockStatus.RECEIVED))
        return final

    def _cut(self, volume: Volume, old: Replica, new: Replica) -> None:
        is_finalized = old.original is ReplicaState.FINALIZED
        if is_finalized and new.on_disk < old.on_disk:
            # After a crash, only the files of an unfinished replica may differ in their lengths.
            old = self._move(volume, old, replace(old, original=ReplicaState.RWR))
            volume.sync_names(old)
        with closing(volume.open_files(old, writable=True)) as files:
            if (length := files.data_bytes()) < new.on_disk:
                raise CorruptData(files.path, length, f"{new.on_disk} bytes should be there")
            if old.original is not ReplicaState.FINALIZED:
                files.truncate(old.on_disk, new.on_disk)
            files.sync()
        self._move(volume, old, new)

    def _move(self, volume: Volume, old: Replica, new: Replica) -> Replica:
        with self._replicas.lock:
            self._replicas.require_unchanged(old)
            with self._replicas.at_disk(old.block_id, volume):
                volume.move(old, new)
            self._replicas.set(new)
        return new

    def _copy(self, volume: Volume, old: Replica, new: Replica) -> None:
        """Makes the copy for a truncation. A second primary may repeat this after the NameNode has
        counted the copy, so a sound one with this stamp or a newer one is never replaced (P5)."""
        draft = replace(new, state=ReplicaState.TEMPORARY)
        try:
            with (
                closing(volume.open_files(old)) as source,
                closing(volume.create_files(draft, source.checksum)) as target,
            ):
                source.copy_to(target, new.on_disk)
                target.sync()
            with self._replicas.lock:
                self._replicas.require_unchanged(old)
                kept = self._replicas.get(new.block_id)
                if kept is None or kept.corrupt or kept.gen_stamp < new.gen_stamp:
                    if kept is not None:  # An interrupted recovery left this copy.
                        self._replicas.remove(kept)
                    with self._replicas.at_disk(new.block_id, volume):
                        volume.move(draft, new)
                    self._replicas.set(kept := new)
                self._replicas.require_unchanged(old)
                restored = replace(
                    old, state=old.base_state, original=None, recovery_id=NO_RECOVERY
                )
                self._replicas.set(restored)
            if kept != new:
                raise IOFault(f"{kept.describe()} has changed since this recovery first made it")
        finally:
            delete_files(volume.paths_of(draft))

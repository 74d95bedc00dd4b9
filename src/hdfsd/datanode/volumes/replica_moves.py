"""Adapter. Moves finalized replicas between the volumes of one DataNode.

A move takes no replica away from its readers and writers. It makes a verified and durable copy,
and switches to it only if the replica is still unchanged. A crash leaves one complete copy or two,
and `duplicates` deletes the second. Source: Hadoop's FsDatasetImpl.moveBlock.
"""

from __future__ import annotations

import contextlib
import itertools
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import replace

from hdfsd.base.errors import CorruptData, IOFault
from hdfsd.base.ids import Block, BlockId
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.dataset import ReplicaListener
from hdfsd.datanode.replicas.replica import Replica, ReplicaAlreadyExists, check_movable
from hdfsd.datanode.replicas.space import Reservation
from hdfsd.datanode.volumes.replica_map import ReplicaMap, delete_files
from hdfsd.datanode.volumes.volume_list import VolumeList

Pace = Callable[[int], None]
"""A function that gets the size of each piece before it is copied. It may wait, or raise an error
to end the move."""


class ReplicaMoves:
    """The moves of one DataNode. Methods block, and raise RemoteFault, CorruptData and OSError."""

    def __init__(
        self, replicas: ReplicaMap, volumes: VolumeList, listener: ReplicaListener
    ) -> None:
        self._replicas = replicas
        self._volumes = volumes
        self._listener = listener
        self._drafts = itertools.count()
        self.switching: set[BlockId] = set()
        """The blocks that have finalized files on two volumes for the moment. The lock of the
        replicas protects this set."""

    def move(self, block: Block, storage_type: str, storage_id: str, pace: Pace) -> None:
        """Moves a replica to a volume of this type, or to the volume `storage_id` if that is not
        empty."""
        with self._replicas.lock:
            old = self._replicas.require(block)
            source = self._replicas.volume_of(old)
        check_movable(old, block)
        # A move to the replica's own volume would delete the only copy before it renames the new.
        if storage_id == old.storage_id or (source.storage_type == storage_type and not storage_id):
            raise ReplicaAlreadyExists(
                f"Replica {block} already exists on storage {source.storage_type}"
            )
        if source.is_transient:
            raise IOFault(
                f"Replica {block} cannot be moved from storageType : {source.storage_type}"
            )
        with self.copied(old, storage_type, storage_id, pace) as (target, draft):
            self.switch(old, target, draft)

    @contextlib.contextmanager
    def copied(
        self, replica: Replica, storage_type: str, storage_id: str, pace: Pace
    ) -> Iterator[tuple[Volume, tuple[str, str]]]:
        """Yields a volume and the paths of a verified, durable copy in its temporary directory.
        Files that the caller leaves there are deleted."""
        reservation = Reservation(replica.on_disk)
        target = self._volumes.choose(storage_type, reservation, storage_id)
        if target.calls.hung_s():
            target.reservations.discard(reservation)
            raise target.calls.refusal()
        draft = target.draft_paths(replica, next(self._drafts))
        try:
            self._copy(replica, target, draft, pace)
            yield target, draft
        finally:
            target.reservations.discard(reservation)
            delete_files(draft)

    def _copy(self, replica: Replica, target: Volume, draft: tuple[str, str], pace: Pace) -> None:
        with self._replicas.lock, self._replicas.marking_damage(replica):
            self._replicas.require_unchanged(replica)
            source = self._replicas.open_files(replica)
        with closing(source):
            with target.reporting_errors(replica.block_id):
                files = ReplicaFiles.create(*draft, source.checksum)
            with closing(files):
                files.on_error, files.expects_sync = target.report_error, True
                try:
                    source.copy_to(files, replica.on_disk, pace)
                except CorruptData as error:
                    with self._replicas.lock:
                        self._replicas.mark_corrupt(replica, str(error))
                    raise
                if source.is_pinned():
                    files.pin()
                files.sync()
                files.verify(replica.on_disk)

    def switch(self, old: Replica, target: Volume, copy: tuple[str, str]) -> None:
        """Replaces a replica by its durable copy on `target`, and deletes the old files."""
        new = replace(old, storage_id=target.storage_id)
        with self._replicas.lock:
            self._replicas.require_unchanged(old)
            if old.block_id in self.switching:
                raise IOFault(f"{old.describe()} is being moved already")
            with self._replicas.at_disk(old.block_id, target):
                target.adopt(copy, new)
            self.switching.add(old.block_id)
        surplus = new
        try:
            target.sync_names(new)
            with self._replicas.lock:
                self._replicas.require_unchanged(old)
                if target.failed:
                    raise IOFault(f"{target.path} is no longer in use")
                self._replicas.set(new)
                surplus = old
                # No deletion is reported, because Hadoop's NameNode would apply it to the new copy.
                change = BlockChange.of(new, BlockStatus.RECEIVED)
                self._listener.replica_changed(replace(change, moved_from=old.storage_id))
        finally:
            self._discard(surplus)

    def _discard(self, copy: Replica) -> None:
        with self._replicas.lock:
            self._replicas.remove_copy(copy)
            self.switching.discard(copy.block_id)

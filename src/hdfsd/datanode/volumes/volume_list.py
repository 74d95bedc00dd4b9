"""Adapter. The volumes of a DataNode: which are in use, which have failed, which gets a replica.

A volume that hangs gets a replica only if all volumes of its storage type hang (R8).
Source: Hadoop's FsVolumeList.
"""

from __future__ import annotations

import logging
import random
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Sequence

from hdfsd.base.config.replicas.space import PlacementSettings
from hdfsd.base.config.settings.datanode import DataDirectory
from hdfsd.base.errors import DiskOutOfSpace, StorageError
from hdfsd.base.ids import Block
from hdfsd.base.storage.expected_mounts import record_mounts, refuse_unmounted
from hdfsd.datanode.disk.volume import LockDirectory, Volume
from hdfsd.datanode.replicas.dataset import StorageUsage
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.space import (
    RAM_DISK,
    Reservation,
    choose_volume,
    has_room,
    preferred_volumes,
)
from hdfsd.datanode.replicas.volume_health import VolumeFailure, too_many_failed

log = logging.getLogger(__name__)
DISK = "DISK"


def open_volumes(
    directories: Sequence[DataDirectory],
    *,
    mode: int,
    failures_max: int,
    lock: LockDirectory,
) -> tuple[list[Volume], list[VolumeFailure]]:
    """Opens all volumes; returns those that can be used, and the failures. Raises StorageError if
    no volume can be used, or if more than `failures_max` failed (ALL_BUT_ONE: no such limit)."""
    volumes: list[Volume] = []
    failures: list[VolumeFailure] = []
    for directory in directories:
        try:
            refuse_unmounted(directory.path, (one.path for one in directories))
            volumes.append(
                Volume.open(
                    directory.path,
                    directory.storage_type,
                    mode=mode,
                    lock=lock,
                    reserve=directory.reserve,
                )
            )
        except StorageError as error:
            log.error("%s", error)
            failures.append(VolumeFailure(directory.path, str(error), time.time_ns() // 1_000_000))
    if reason := too_many_failed(len(directories), failures, failures_max):
        for volume in volumes:
            volume.close()
        raise StorageError(reason)
    record_mounts([volume.path for volume in volumes])
    return volumes, failures


class VolumeList:
    """The volumes in use and the failed volumes. All threads of a block pool share this list."""

    def __init__(
        self,
        volumes: Sequence[Volume],
        failures: Sequence[VolumeFailure],
        placement: PlacementSettings,
        sibling: VolumeList | None = None,
    ) -> None:
        """Starts with the open volumes and the `failures` of those that could not be opened.
        `sibling` is the list of another block pool. Raises StorageError if the volumes belong to
        several DataNodes, or if one is a copy of another."""
        uuids = {v.identity.datanode_uuid for v in volumes if v.identity is not None}
        if len(uuids) > 1:
            raise StorageError(
                f"the data directories belong to different DataNodes: {sorted(uuids)}"
            )
        _refuse_copies(volumes)
        if sibling is not None:
            uuids = {sibling.datanode_uuid}
        self.datanode_uuid: str = uuids.pop() if uuids else str(uuid.uuid4())
        self.in_use: Sequence[Volume] = tuple(volumes)
        self.failures: Sequence[VolumeFailure] = tuple(failures)
        self._placement = placement
        self.choosing: threading.Lock = sibling.choosing if sibling else threading.Lock()
        """A lock that is held from the check of the volumes' free space until some of it is
        reserved."""
        self._next: dict[tuple[str, str, int], int] = {}
        """The index of the volume that gets the next replica in each group that takes turns, by the
        group's storage type, first path and size."""

    def add(self, volume: Volume) -> None:
        """Starts using a volume. The caller holds the lock of the replicas. Raises StorageError for
        a volume of another DataNode, and for a copy."""
        assert volume.identity is not None
        if volume.identity.datanode_uuid != self.datanode_uuid:
            raise StorageError(f"{volume.path} belongs to another DataNode")
        volumes = (*self.in_use, volume)
        _refuse_copies(volumes)
        self.in_use = volumes
        self.forget_failure(volume.path)

    def remove(self, volume: Volume, failure: VolumeFailure | None) -> None:
        """Stops using a volume; without a `failure`, an administrator has taken it out. The caller
        holds the lock of the replicas."""
        volume.failed = True
        self.in_use = tuple(one for one in self.in_use if one is not volume)
        if failure is not None:
            self.failures = (*self.failures, failure)

    def forget_failure(self, path: str) -> None:
        """Forgets the failure of a volume that is no longer configured or works again."""
        self.failures = tuple(failure for failure in self.failures if failure.path != path)

    def usage(self) -> list[StorageUsage]:
        return [usage for volume in self.in_use if (usage := volume.usage_or_last())]

    def reservation(self, block: Block, written: int = 0) -> Reservation:
        """Returns the space for a replica of which `written` bytes exist already."""
        return Reservation(block.num_bytes or self._placement.block_bytes, written)

    def choose(
        self,
        storage_type: str,
        reservation: Reservation,
        storage_id: str = "",
        *,
        on_asked: Callable[[Volume], None] = lambda volume: None,
    ) -> Volume:
        """Chooses a volume that has space by the configured policy, and reserves the space. Without
        a `storage_type`, any type but RAM_DISK will do, and DISK is preferred. A `storage_id`
        allows only that volume. `on_asked` gets each volume before a call that may hang on it.
        Raises DiskOutOfSpace."""
        fitting, wanted = self._fitting(storage_type, storage_id), reservation.size_bytes
        preference = self._placement.preference
        is_round_robin = preference is None and storage_type != RAM_DISK
        spare_bytes = self._placement.spare_bytes if is_round_robin else 0
        group = fitting
        if preference is not None:
            free = list(map(_free_bytes, fitting))
            indexes = preferred_volumes(free, wanted, preference, random.random())
            group = [fitting[index] for index in indexes]
        turn = (storage_type or DISK, group[0].path, len(group))
        with self.choosing:
            first = self._next.get(turn, 0) % len(group)
            self._next[turn] = first + 1
        in_turn = [*group[first:], *group[:first]]
        spaces = self._offer(in_turn, reservation, spare_bytes, on_asked)
        if skipped := choose_volume(spaces, wanted, spare_bytes):
            self._next[turn] = first + skipped + 1
        return in_turn[skipped]

    def _offer(
        self,
        volumes: Sequence[Volume],
        reservation: Reservation,
        spare_bytes: int,
        on_asked: Callable[[Volume], None],
    ) -> Iterator[int]:
        """Yields the free space of each volume, after reserving the space if it is enough."""
        for volume in volumes:
            if not volume.calls.hung_s():
                on_asked(volume)
                volume.refresh_space()
            with self.choosing:
                free_bytes = _free_bytes(volume)
                if has_room(free_bytes, reservation.size_bytes, spare_bytes):
                    volume.reservations.add(reservation)
            yield free_bytes

    def has_sound_disk(self) -> bool:
        return any(not (one.is_transient or one.calls.hung_s()) for one in self.in_use)

    def _fitting(self, storage_type: str, storage_id: str) -> list[Volume]:
        volumes = self.in_use
        if storage_id:
            volumes = [v for v in volumes if v.storage_id == storage_id]
        fitting = [v for v in volumes if v.storage_type == (storage_type or DISK)]
        if not storage_type:
            fitting = fitting or [volume for volume in volumes if not volume.is_transient]
        if not fitting:
            wanted = f"{storage_type or DISK} {storage_id}".strip()
            raise DiskOutOfSpace(
                f"No more available volumes: this DataNode has no storage {wanted}"
            )
        return [volume for volume in fitting if not volume.calls.hung_s()] or fitting

    def reserve(self, volume: Volume, replica: Replica, reservation: Reservation) -> None:
        """Reserves space for an append, which can't use another volume. Raises DiskOutOfSpace."""
        volume.refresh_space()
        with self.choosing:
            if volume.usage().remaining < reservation.left:
                raise DiskOutOfSpace(f"Insufficient space for appending to {replica.describe()}")
            volume.reservations.add(reservation)


def _free_bytes(volume: Volume) -> int:
    if volume.last_usage is not None:
        try:
            return volume.free_bytes()
        except OSError as error:
            volume.report_error(error)
            return volume.last_usage.remaining
    usage = volume.usage_or_last()
    return usage.remaining if usage is not None else 0


def _refuse_copies(volumes: Sequence[Volume]) -> None:
    """Raises StorageError if two volumes have the same storage id: what is deleted on one
    would be deleted on the other."""
    paths: dict[str, str] = {}
    for volume in volumes:
        if volume.identity is None:
            continue
        first = paths.setdefault(volume.storage_id, volume.path)
        if first != volume.path:
            raise StorageError(
                f"{first} and {volume.path} have the same storage id {volume.storage_id}: one is a "
                "copy of the other; take one of them out of dfs.datanode.data.dir"
            )

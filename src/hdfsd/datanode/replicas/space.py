"""Core. The space of a volume: what is reported to NameNodes, and whether a replica still fits.

Source: Hadoop's FsVolumeImpl (getCapacity, getAvailable, getNonDfsUsed),
RoundRobinVolumeChoosingPolicy and AvailableSpaceVolumeChoosingPolicy.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from hdfsd.base.config.replicas.space import SpacePreference
from hdfsd.base.errors import DiskOutOfSpace

RAM_DISK = "RAM_DISK"


@dataclass(frozen=True, slots=True)
class DiskSpace:
    """The size of a file system in bytes, as the operating system reports it."""

    total: int
    free: int
    available: int
    """The usable space, which is less than `free` if some is reserved for root."""


@dataclass(eq=False, slots=True)
class Reservation:
    """Space that is reserved for a replica while it is being written."""

    size_bytes: int
    written: int = 0

    @property
    def left(self) -> int:
        return max(0, self.size_bytes - self.written)


@dataclass(frozen=True, slots=True)
class VolumeSpace:
    capacity: int
    remaining: int
    non_dfs_used: int
    """The space that other users take beyond what is reserved for them."""


def volume_space(disk: DiskSpace, *, used: int, reserved: int, for_replicas: int) -> VolumeSpace:
    """Computes the space of a volume. `used` is taken by blocks, `reserved` is kept for other
    users, and `for_replicas` is kept for replicas that are being written."""
    free = remaining_bytes(disk.total, disk.free, disk.available, used, reserved) - for_replicas
    non_dfs_used = disk.total - disk.free - used - reserved
    return VolumeSpace(max(0, disk.total - reserved), max(0, free), max(0, non_dfs_used))


def remaining_bytes(total: int, free: int, available: int, used: int, reserved: int) -> int:
    """Returns the space for further blocks, which may be negative. The first three arguments are
    the fields of a DiskSpace."""
    # The part of the reserve that others already use need not be kept free as well.
    still_reserved = max(0, reserved - (total - free - used))
    return min(total - reserved - used, available - still_reserved)


def preferred_volumes(
    free: Sequence[int], wanted: int, preference: SpacePreference, draw: float
) -> list[int]:
    """Returns the indexes of the volumes that take turns for the next replica: those with much free
    space or, less often, the others. `draw` is a random number from 0 up to 1."""
    limit = min(free, default=0) + preference.threshold_bytes
    high = [index for index, free_bytes in enumerate(free) if free_bytes > limit]
    low = [index for index, free_bytes in enumerate(free) if free_bytes <= limit]
    if not high:
        return low
    weight = len(high) * preference.fraction
    total = weight + len(low) * (1 - preference.fraction)
    return high if draw * total < weight or max(free[index] for index in low) <= wanted else low


def has_room(free: int, wanted: int, spare: int) -> bool:
    return free > wanted + spare


def choose_volume(free: Iterable[int], wanted: int, spare: int) -> int:
    """Returns the index of the first volume with space for `wanted` and `spare` bytes. Raises
    DiskOutOfSpace. `free` is read only up to that volume."""
    too_small = []
    for index, free_bytes in enumerate(free):
        if has_room(free_bytes, wanted, spare):
            return index
        too_small.append(free_bytes)
    if not too_small:
        raise DiskOutOfSpace("No more available volumes")
    message = (
        f"Out of space: The volume with the most available space (={max(too_small)} B) "
        f"is less than the block size (={wanted} B)."
    )
    if max(too_small) > wanted:
        message += (
            f" {spare} B more must stay free "
            "(dfs.datanode.round-robin-volume-choosing-policy.additional-available-space)."
        )
    raise DiskOutOfSpace(message)

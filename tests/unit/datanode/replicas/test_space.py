"""Free space of volumes as reported to NameNodes, and the choice of a volume for a replica."""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Any

import pytest

from hdfsd.base.config.replicas.space import Reserve, SpacePreference
from hdfsd.base.errors import DiskOutOfSpace
from hdfsd.base.ids import BlockId
from hdfsd.datanode.replicas.space import (
    DiskSpace,
    Reservation,
    VolumeSpace,
    choose_volume,
    preferred_volumes,
    volume_space,
)
from hdfsd.protocol.wire.packets import Stage, Status

DISK = DiskSpace(total=1000, free=600, available=550)
"""50 of the free bytes are reserved for root."""
MIB = 1 << 20


@pytest.mark.parametrize(
    ("used", "reserved", "for_replicas", "expected"),
    [
        # Other programs use 300 bytes.
        (100, 0, 0, VolumeSpace(capacity=1000, remaining=550, non_dfs_used=300)),
        (100, 200, 0, VolumeSpace(capacity=800, remaining=550, non_dfs_used=100)),
        (100, 300, 0, VolumeSpace(capacity=700, remaining=550, non_dfs_used=0)),
        (100, 500, 0, VolumeSpace(capacity=500, remaining=350, non_dfs_used=0)),
        (100, 500, 40, VolumeSpace(capacity=500, remaining=310, non_dfs_used=0)),
        (100, 500, 400, VolumeSpace(capacity=500, remaining=0, non_dfs_used=0)),
        (100, 2000, 0, VolumeSpace(capacity=0, remaining=0, non_dfs_used=0)),
    ],
)
def test_space_is_computed_as_in_hadoop(
    used: int, reserved: int, for_replicas: int, expected: VolumeSpace
) -> None:
    assert volume_space(DISK, used=used, reserved=reserved, for_replicas=for_replicas) == expected


def test_full_volumes_are_skipped() -> None:
    assert choose_volume([100, 300, 300], 200, 0) == 1
    assert choose_volume([250, 300, 301], 200, 100) == 2


def test_full_volumes_cause_hadoops_error() -> None:
    with pytest.raises(DiskOutOfSpace) as caught:
        choose_volume([100, 150], 200, 0)
    assert caught.value.message == (
        "Out of space: The volume with the most available space (=150 B) "
        "is less than the block size (=200 B)."
    )
    with pytest.raises(DiskOutOfSpace, match=r"100 B more must stay free .*available-space"):
        choose_volume([250], 200, 100)
    with pytest.raises(DiskOutOfSpace, match="No more available volumes"):
        choose_volume([], 0, 0)


@pytest.fixture
def disks(monkeypatch: pytest.MonkeyPatch) -> Callable[..., None]:
    """Makes each volume look like an empty disk of its own with the given number of MiB."""
    real = os.statvfs

    def give(node: Any, *free_mib: int) -> None:
        sizes = {v.path: mib * MIB for v, mib in zip(node.volumes, free_mib, strict=True)}

        def statvfs(path: Any) -> os.statvfs_result:
            if path not in sizes:
                return real(path)
            count = sizes[path] // 4096
            return os.statvfs_result((4096, 4096, count, count, count, 0, 0, 0, 0, 255))

        monkeypatch.setattr(os, "statvfs", statvfs)

    return give


def numbers(node: Any) -> list[int]:
    return [len(node.store.replicas(usage.storage_id)) for usage in node.store.usage()]


def test_a_block_that_would_use_reserved_space_goes_to_another_volume(
    lab: Any, disks: Callable[..., None]
) -> None:
    node = lab.start("DISK", "DISK", "DISK")
    disks(node, 100, 100, 100)
    node.volumes[0].reserve = Reserve(95 * MIB)
    for number in range(4):
        lab.write([node], lab.block(number, size=8 * MIB), b"x" * 100)
    assert numbers(node) == [0, 2, 2]


def test_a_write_into_reserved_space_fails_with_hadoops_error(
    lab: Any, disks: Callable[..., None]
) -> None:
    node = lab.start()
    disks(node, 100)
    node.volumes[0].reserve = Reserve(95 * MIB)
    reply = lab.Writing([node], lab.block(size=8 * MIB)).reply
    assert reply.status == Status.ERROR
    assert "DiskChecker$DiskOutOfSpaceException: Out of space: The volume with" in reply.message


def test_space_is_reserved_for_replicas_being_written(lab: Any, disks: Callable[..., None]) -> None:
    node = lab.start()
    disks(node, 20)
    first = lab.Writing([node], lab.block(1, size=8 * MIB))
    first.send(0, b"x" * MIB)
    first.ack()
    (usage,) = node.store.usage()
    assert usage.reserved_for_replicas == 7 * MIB
    assert usage.remaining == 13 * MIB - usage.used
    second = lab.Writing([node], lab.block(2, size=8 * MIB))
    assert second.reply.status == Status.SUCCESS
    assert lab.Writing([node], lab.block(3, size=8 * MIB)).reply.status == Status.ERROR
    first.finish(MIB)
    second.finish(0)
    assert node.store.usage()[0].reserved_for_replicas == 0
    assert lab.Writing([node], lab.block(3, size=8 * MIB)).reply.status == Status.SUCCESS


def test_a_refused_replica_releases_its_space(lab: Any, disks: Callable[..., None]) -> None:
    node = lab.start()
    lab.write([node], lab.block(1), b"x")
    disks(node, 20)
    assert lab.Writing([node], lab.block(1, size=8 * MIB)).reply.status == Status.ERROR
    assert node.store.usage()[0].reserved_for_replicas == 0


def test_an_append_needs_space_for_the_rest_of_the_block(
    lab: Any, disks: Callable[..., None]
) -> None:
    node = lab.start()
    lab.write([node], lab.block(1), b"x" * 1000)

    def append(size: int) -> Any:
        stage = Stage.PIPELINE_SETUP_APPEND
        wanted = lab.block(1, size=size)
        return lab.Writing([node], wanted, stage=stage, new_stamp=1002, bytes_min=1000)

    disks(node, 8)
    reply = append(9 * MIB).reply
    assert reply.status == Status.ERROR
    assert "Insufficient space for appending to " in reply.message
    assert node.store.find(BlockId(1)).gen_stamp == 1001
    assert append(7 * MIB).reply.status == Status.SUCCESS


@pytest.mark.parametrize(
    ("free", "draw", "expected"),
    [
        ([500, 600, 550], 0.0, [0, 1, 2]),
        ([500, 900, 550], 0.59, [1]),
        ([500, 900, 550], 0.61, [0, 2]),
        ([10, 900, 50], 0.99, [1]),
    ],
)
def test_emptier_volumes_are_preferred(free: list[int], draw: float, expected: list[int]) -> None:
    assert preferred_volumes(free, 50, SpacePreference(100, 0.75), draw) == expected


def test_the_choice_of_a_volume_sees_the_reported_space(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    (volume,) = lab.start().volumes
    disk = os.statvfs_result((10, 10, 100, 50, 50, 0, 0, 0, 0, 0))
    monkeypatch.setattr(os, "statvfs", lambda path: disk)
    volume.used_bytes, volume.for_another_pool().used_bytes = 300, 200
    volume.reservations.add(Reservation(100, written=30))
    assert volume.free_bytes() == volume.usage().remaining == 430

"""Replicas on RAM_DISK volumes."""

from __future__ import annotations

import asyncio
import random
import shutil
from typing import Any

import pytest

from hdfsd.base.config.replicas.volumes import MemorySettings
from hdfsd.daemons.web.daemons.datanode_activity import COUNTED, TIMED
from hdfsd.datanode.replicas.block_change import BlockStatus
from tests.support.waiting import wait_for

DATA = random.Random(3).randbytes(4096)
ID = 1073741825


@pytest.fixture
def node(lab: Any) -> Any:
    """A DataNode with memory for two blocks."""
    return lab.start("RAM_DISK", "DISK", memory=MemorySettings(limit_bytes=10_000))


def write_lazily(lab: Any, node: Any, *numbers: int) -> None:
    for number in numbers:
        lab.write([node], lab.block(ID + number, size=len(DATA)), DATA, allowLazyPersist=True)
        wait_for(
            "the copies",
            lambda: all(one in node.store.lazy_writer._saved for one in ids(node, 0, ID)),
        )


def ids(node: Any, volume: int, first: int = 0) -> list[int]:
    replicas = node.store.replicas(node.volumes[volume].storage_id)
    return sorted(replica.block_id - ID + first for replica in replicas)


def test_only_lazy_writes_that_fit_go_to_memory(lab: Any, node: Any) -> None:
    write_lazily(lab, node, 0)
    lab.write([node], lab.block(ID + 1), DATA)
    lab.write([node], lab.block(ID + 2, size=20_000), DATA, allowLazyPersist=True)
    assert (ids(node, 0), ids(node, 1)) == ([0], [1, 2])
    (saved,) = node.files(f"current/lazypersist/subdir0/subdir0/blk_{ID}")
    assert saved.read_bytes() == DATA


def test_the_replica_that_was_used_least_recently_is_evicted(lab: Any, node: Any) -> None:
    write_lazily(lab, node, 0, 1)
    lab.read(node, lab.block(), 0, 1)
    write_lazily(lab, node, 2)
    assert (ids(node, 0), ids(node, 1)) == ([0, 2], [1])
    assert len(node.files(f"**/blk_{ID + 1}")) == 1
    assert lab.read(node, lab.block(ID + 1), 0, len(DATA)).data == DATA
    (moved,) = [change for change in node.listener.changes if change.moved_from]
    assert (moved.status, moved.storage_id) == (BlockStatus.RECEIVED, node.volumes[1].storage_id)
    memory, disk = node.store.usage()
    assert disk.used == memory.used * 3 // 2


def test_an_unsaved_replica_is_never_evicted(lab: Any, node: Any) -> None:
    node.store.lazy_writer.stop()
    for number in range(3):
        lab.write([node], lab.block(ID + number, size=len(DATA)), DATA, allowLazyPersist=True)
    assert (ids(node, 0), ids(node, 1)) == ([0, 1], [2])


@pytest.mark.parametrize("is_memory_lost", [False, True])
def test_a_saved_replica_is_found_after_a_restart(
    lab: Any, node: Any, is_memory_lost: bool
) -> None:
    write_lazily(lab, node, 0)
    if is_memory_lost:
        shutil.rmtree(node.root / "volume0" / "current")
    node = lab.restart(node)
    assert (ids(node, 0), ids(node, 1)) == ([], [0])
    assert lab.read(node, lab.block(), 0, len(DATA)).data == DATA
    assert len(node.files("**/blk_*")) == 2


def test_the_saved_copy_is_used_when_the_memory_fails(lab: Any, node: Any) -> None:
    write_lazily(lab, node, 0)
    node.store.fail_volume(node.volumes[0], "unmounted")
    wait_for("the rescue", lambda: ids(node, 1))
    assert lab.read(node, lab.block(), 0, len(DATA)).data == DATA


def test_the_saved_copy_is_deleted_with_its_replica(lab: Any, node: Any) -> None:
    write_lazily(lab, node, 0)
    asyncio.run(node.store.invalidate([lab.block()]))
    wait_for("the deletion", lambda: not node.files("**/blk_*"))
    assert [usage.used for usage in node.store.usage()] == [0, 0]


def test_the_counts_of_hadoops_ram_disk_metrics(lab: Any, node: Any) -> None:
    write_lazily(lab, node, 0, 1)
    lab.read(node, lab.block(), 0, 1)
    write_lazily(lab, node, 2, 3)
    node.store.lazy_writer.stop()
    for number, size in ((4, len(DATA)), (5, 20_000)):
        lab.write([node], lab.block(ID + number, size=size), DATA, allowLazyPersist=True)
    asyncio.run(node.store.invalidate([lab.block(ID + number) for number in (0, 3, 4)]))
    expected = {
        "RamDiskBlocksWrite": 5,
        "RamDiskBlocksWriteFallback": 1,
        "RamDiskBytesWrite": 5 * len(DATA),
        "RamDiskBlocksReadHits": 1,
        "RamDiskBlocksEvicted": 3,
        "RamDiskBlocksEvictedWithoutRead": 2,
        "RamDiskBlocksEvictionWindowMs": 3,
        "RamDiskBlocksLazyPersisted": 4,
        "RamDiskBlocksLazyPersistWindowMs": 4,
        "RamDiskBytesLazyPersisted": 4 * len(DATA),
        "RamDiskBlocksDeletedBeforeLazyPersisted": 1,
    }
    assert {name: node.store.activity.count(name) for name in expected} == expected
    assert expected.keys() <= {*COUNTED, *TIMED}

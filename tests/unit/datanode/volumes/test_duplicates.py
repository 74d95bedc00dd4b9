"""A volume returns to a running DataNode with a block that another volume has too."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.datanode.volumes.duplicates import DuplicateCleaner
from hdfsd.io.files.disk import RealDisk
from hdfsd.protocol.wire.checksum import ChunkChecksum

ID, DATA, CRC = BlockId(5), bytes(600), ChunkChecksum()
FINALIZED = "finalized/subdir0/subdir0"


def lay(node: Any, volume: int, directory: str, stamp: int) -> Path:
    (current,) = node.root.glob(f"volume{volume}/current/*/current")
    data: Path = current / directory / f"blk_{ID}"
    data.parent.mkdir(parents=True, exist_ok=True)
    data.write_bytes(DATA)
    data.with_name(f"blk_{ID}_{stamp}.meta").write_bytes(CRC.meta_header() + CRC.crcs(DATA))
    return data


@pytest.fixture
def node(lab: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    """A DataNode whose duplicates are resolved only when the test asks for it."""
    monkeypatch.setattr(DuplicateCleaner, "start", lambda cleaner: None)
    return lab.start("DISK", "DISK")


def load_and_resolve(node: Any) -> None:
    for index, old in enumerate(list(node.volumes)):
        node.store.remove_volume(old.path)
        node.volumes[index] = Volume.open(old.path, "DISK", mode=0o700, lock=RealDisk().lock)
        node.store.add_volume(node.volumes[index])
    for _ in range(2):
        node.store.duplicates.resolve(ID)


@pytest.mark.parametrize(
    ("directory", "stamp", "stays"),
    [(FINALIZED, 7, 0), (FINALIZED, 6, 0), ("rbw", 6, 0), ("rbw", 7, 0), (FINALIZED, 8, 1)],
)
def test_only_the_better_copy_stays(node: Any, directory: str, stamp: int, stays: int) -> None:
    copies = lay(node, 0, FINALIZED, 7), lay(node, 1, directory, stamp)
    load_and_resolve(node)
    assert list(node.root.rglob(f"blk_{ID}")) == [copies[stays]]
    assert len(list(node.root.rglob("*.meta"))) == 1


def test_a_duplicate_replaces_a_replica_with_unnoticed_damage(node: Any) -> None:
    lay(node, 0, FINALIZED, 7).write_bytes(b"x" * len(DATA))
    good = lay(node, 1, FINALIZED, 7)
    load_and_resolve(node)
    assert list(node.root.rglob(f"blk_{ID}")) == [good]
    node.listener.wait_for(BlockStatus.RECEIVED, ID)
    assert node.listener.changes[-1].was_corrupt


@pytest.mark.parametrize("directory", ["rbw", FINALIZED])
def test_an_old_copy_stays_beside_a_bad_replica_until_that_is_deleted(
    node: Any, directory: str
) -> None:
    lay(node, 0, directory, 8).write_bytes(b"x" * len(DATA))
    old = lay(node, 1, FINALIZED, 7)
    load_and_resolve(node)
    assert old.exists()
    asyncio.run(node.store.invalidate([Block(ID, 0, GenStamp(8))]))
    assert not list(node.root.rglob("blk_*"))


def test_a_duplicate_is_used_when_the_other_volume_fails(node: Any) -> None:
    lay(node, 0, "rbw", 8)
    lay(node, 1, FINALIZED, 7)
    load_and_resolve(node)
    node.store.fail_volume(node.volumes[0], "from the test")
    node.store.duplicates.resolve(ID)
    assert node.store.find(ID).gen_stamp == 7
    node.listener.wait_for(BlockStatus.RECEIVED, ID)


def test_a_damaged_copy_stays_beside_a_shorter_replica(node: Any) -> None:
    short, longer = lay(node, 0, FINALIZED, 7), lay(node, 1, FINALIZED, 7)
    short.write_bytes(DATA[:512])
    short.with_name(f"blk_{ID}_7.meta").write_bytes(CRC.meta_header() + CRC.crcs(DATA[:512]))
    longer.write_bytes(b"x" + DATA[1:])
    load_and_resolve(node)
    assert set(node.root.rglob(f"blk_{ID}")) == {short, longer}
    asyncio.run(node.store.invalidate([Block(ID, 0, GenStamp(7))]))
    assert not list(node.root.rglob("blk_*"))

"""Volumes and their replicas: formatting, restarts, deletion, recovery; Hadoop's own directory."""

from __future__ import annotations

import asyncio
import errno
import itertools
import os
import random
import shutil
import threading
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.config.settings.datanode import DataDirectory
from hdfsd.base.errors import IOFault, StorageError
from hdfsd.base.ids import Block, BlockId, GenStamp, NamespaceInfo, StorageInfo
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.datanode.replicas.reread_schedule import PAUSE_MS_MIN
from hdfsd.datanode.replicas.volume_health import VolumeFailure
from hdfsd.datanode.volumes import replica_map
from hdfsd.datanode.volumes.open_replicas import Writer
from hdfsd.datanode.volumes.replica_map import ReplicaMap
from hdfsd.datanode.volumes.store import Store
from hdfsd.datanode.volumes.volume_list import open_volumes
from hdfsd.io.files.disk import RealDisk
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.packets import Status
from hdfsd.protocol.wire.replica_state import ReplicaState

CRC = ChunkChecksum()
DATA = random.Random(2).randbytes(5000)
ID = BlockId(1073741825)
S = ReplicaState


def open_volume(path: Path, kind: str = "DISK") -> Volume:
    return Volume.open(str(path), kind, mode=0o700, lock=RealDisk().lock)


def namespace(
    cluster: str = "CID-1", pool: str = "BP-1-127.0.0.1-1", number: int = 42
) -> NamespaceInfo:
    return NamespaceInfo(StorageInfo(-67, number, 1_700_000_000_000, cluster), pool)


# -- directories


def test_a_new_directory_gets_hadoops_layout(lab: Any) -> None:
    node = lab.start("DISK", "SSD")
    for index in range(2):
        root = node.root / f"volume{index}"
        assert root.stat().st_mode & 0o777 == 0o700
        text = (root / "current/VERSION").read_text()
        for line in ("clusterID=CID-1", "cTime=0", "storageType=DATA_NODE", "layoutVersion=-57"):
            assert line in text.splitlines()
        pool = root / "current/BP-1-127.0.0.1-1"
        assert {p.name for p in pool.iterdir()} == {"current", "tmp"}
        assert {p.name for p in (pool / "current").iterdir()} == {"VERSION", "finalized", "rbw"}
        assert "namespaceID=42" in (pool / "current/VERSION").read_text()
    used = node.store.usage()
    assert [u.storage_type for u in used] == ["DISK", "SSD"]
    assert len({u.storage_id for u in used}) == 2
    assert all(u.capacity > 0 and u.remaining > 0 and u.used == 0 for u in used)


def test_identity_survives_a_restart(lab: Any) -> None:
    node = lab.start()
    before = (node.store.datanode_uuid, node.store.usage()[0].storage_id)
    node = lab.restart(node)
    assert (node.store.datanode_uuid, node.store.usage()[0].storage_id) == before


def test_a_directory_is_used_by_one_process(tmp_path: Path) -> None:
    disk = RealDisk()
    volume = Volume.open(str(tmp_path), "DISK", mode=0o700, lock=disk.lock)
    with pytest.raises(StorageError, match="in use"):
        Volume.open(str(tmp_path), "DISK", mode=0o700, lock=disk.lock)
    volume.close()
    Volume.open(str(tmp_path), "DISK", mode=0o700, lock=disk.lock).close()


@pytest.mark.parametrize(
    ("other", "cause"),
    [
        (namespace(cluster="CID-2"), "Incompatible clusterIDs"),
        (namespace(number=43), "Incompatible namespaceIDs"),
    ],
)
def test_foreign_directories_are_left_alone(lab: Any, other: NamespaceInfo, cause: str) -> None:
    node = lab.start()
    node.stop()
    before = sorted(node.root.rglob("*"))
    volume = open_volume(node.root / "volume0")
    try:
        store = Store([volume], node.listener)
        with pytest.raises(StorageError, match=cause):
            asyncio.run(store.attach(other))
    finally:
        volume.close()
    assert [p for p in before if p.name != "in_use.lock" and not p.exists()] == []


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        ("namespaceID=42", "namespaceID=43", "Incompatible namespaceIDs"),
        ("namespaceID=42", "\0\0\0", "is not key=value"),
        ("namespaceID=42", "", "namespaceID is missing"),
    ],
)
def test_a_volume_whose_block_pool_is_foreign_or_damaged_has_failed(
    lab: Any, old: str, new: str, cause: str
) -> None:
    node = lab.start("DISK", "DISK")
    for number in range(2):
        lab.write([node], lab.block(ID + number), DATA)
    (version, _) = node.files("current/VERSION")
    version.write_text(version.read_text().replace(old, new))
    node = lab.restart(node)
    (failure,) = node.store.failures()
    assert (failure.path, cause in failure.reason) == (node.volumes[0].path, True)
    assert [usage.path for usage in node.store.usage()] == [node.volumes[1].path]
    assert len(node.store.replicas(node.volumes[1].storage_id)) == 1


def test_a_volume_of_another_cluster_beside_good_ones_has_failed(lab: Any) -> None:
    node = lab.start("DISK", "DISK", "DISK")
    version = node.root / "volume1/current/VERSION"
    version.write_text(version.read_text().replace("CID-1", "CID-2"))
    node = lab.restart(node)
    (failure,) = node.store.failures()
    assert (failure.path, "CID-2" in failure.reason) == (node.volumes[1].path, True)


def test_a_wrong_namenode_formats_no_new_volume(lab: Any) -> None:
    node = lab.start("DISK", "DISK")
    shutil.rmtree(node.root / "volume1/current")
    node = lab.restart(node, attached=False)
    with pytest.raises(StorageError, match="Incompatible clusterIDs"):
        asyncio.run(node.store.attach(namespace(cluster="CID-2")))
    assert not (node.root / "volume1/current").exists()
    assert node.store.failures() == ()


def test_a_second_namenode_of_another_cluster_is_refused(lab: Any) -> None:
    node = lab.start()
    with pytest.raises(StorageError, match="serves block pool BP-1"):
        asyncio.run(node.store.attach(namespace(pool="BP-2-x-1")))


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("storageID=a\ndatanodeUuid=b\nclusterID=c\nlayoutVersion=-55\n", "layout version -55"),
        ("storageID=a\ndatanodeUuid=b\nclusterID=c\nlayoutVersion=x\n", "not a number"),
        ("datanodeUuid=b\nclusterID=c\nlayoutVersion=-57\n", "storageID is missing"),
        ("storageType=NAME_NODE\nlayoutVersion=-57\n", "not to a DataNode"),
        ("\x00\xff garbage", "not key=value"),
    ],
)
def test_a_bad_version_file_is_named(tmp_path: Path, text: str, cause: str) -> None:
    (tmp_path / "current").mkdir()
    (tmp_path / "current/VERSION").write_text(text)
    with pytest.raises(StorageError, match=cause):
        open_volume(tmp_path)


def test_directories_of_two_datanodes_are_refused(lab: Any, tmp_path: Path) -> None:
    first, second = lab.start(), lab.start()
    first.stop()
    second.stop()
    volumes = [open_volume(node.root / "volume0") for node in (first, second)]
    try:
        with pytest.raises(StorageError, match="different DataNodes"):
            Store(volumes, first.listener)
    finally:
        for volume in volumes:
            volume.close()


def test_a_copy_of_a_volume_beside_it_is_refused(lab: Any) -> None:
    node = lab.start()
    for volume in node.volumes:
        volume.close()
    shutil.copytree(node.root / "volume0", node.root / "copy")
    volumes = [open_volume(node.root / name) for name in ("volume0", "copy")]
    try:
        with pytest.raises(StorageError, match=r"volume0 and .*copy have the same storage id"):
            Store(volumes, node.listener)
    finally:
        for volume in volumes:
            volume.close()


@pytest.mark.parametrize(("failures_max", "usable"), [(0, False), (1, True), (-1, True)])
def test_failed_directories_are_tolerated_as_configured(
    tmp_path: Path, failures_max: int, usable: bool
) -> None:
    (tmp_path / "file").touch()
    directories = [
        DataDirectory(str(tmp_path / "good"), "DISK"),
        DataDirectory(str(tmp_path / "file"), "DISK"),
    ]

    def start() -> tuple[list[Volume], list[VolumeFailure]]:
        return open_volumes(
            directories,
            mode=0o700,
            failures_max=failures_max,
            lock=RealDisk().lock,
        )

    if usable:
        (volume,), (failure,) = start()
        volume.close()
        assert failure.path == str(tmp_path / "file")
    else:
        with pytest.raises(StorageError, match=r"failed\.volumes\.tolerated.*/file"):
            start()


def test_replicas_go_to_volumes_of_the_requested_type_in_turn(lab: Any) -> None:
    node = lab.start("DISK", "DISK", "SSD")
    for number in range(4):
        lab.write([node], lab.block(ID + number), b"x" * 100)
    counts = [len(node.store.replicas(u.storage_id)) for u in node.store.usage()]
    assert counts == [2, 2, 0]


def test_the_storage_requested_by_a_namenode_is_ignored(lab: Any) -> None:
    """Hadoop's NameNode names the first storage of a DataNode for every block."""
    node = lab.start("DISK", "DISK")
    first = node.store.usage()[0].storage_id
    for number in range(4):
        lab.Writing([node], lab.block(ID + number), storage_id=first).finish(0)
    assert [len(node.store.replicas(u.storage_id)) for u in node.store.usage()] == [2, 2]


def test_used_space_follows_the_replicas(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    assert node.store.usage()[0].used == 5000 + CRC.meta_bytes(5000)
    node = lab.restart(node)
    assert node.store.usage()[0].used == 5000 + CRC.meta_bytes(5000)
    asyncio.run(node.store.invalidate([lab.block()]))
    assert node.store.usage()[0].used == 0


@pytest.mark.parametrize("on_close", [False, True])
def test_finished_replicas_are_synced_if_configured(
    lab: Any, monkeypatch: pytest.MonkeyPatch, on_close: bool
) -> None:
    synced: list[str] = []

    def sync(files: ReplicaFiles) -> None:
        synced.append(files.path)

    monkeypatch.setattr(ReplicaFiles, "sync", sync)
    lab.write([lab.start(sync_on_close=on_close)], lab.block(), DATA)
    assert len(synced) == on_close


# -- restarts


def test_finalized_replicas_are_loaded(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    node = lab.restart(node)
    replica = node.store.find(ID)
    assert (replica.state, replica.on_disk, replica.corrupt) == (S.FINALIZED, 5000, "")
    assert lab.read(node, lab.block(), 0, 5000).data == DATA


def broken_off(lab: Any) -> Any:
    """A node with a replica of 5000 bytes whose writer disconnected."""
    node = lab.start()
    writing = lab.Writing([node], lab.block())
    writing.send(0, DATA)
    writing.ack()
    writing.stream.close()
    return node


@pytest.mark.parametrize(
    ("data_bytes", "crc_bytes", "length"),
    [
        (5000, 40, 5000),
        (4999, 40, 4608),
        (4608, 40, 4608),
        (5000, 39, 4608),
        (5000, 36, 4608),
        (100, 40, 0),
        (0, 40, 0),
        (5000, 0, 0),
        (6000, 40, 5000),  # The checksum is that of an earlier flush within the chunk.
        (5100, 40, 5000),
    ],
)
def test_unfinished_replicas_are_truncated_to_their_last_valid_chunk(
    lab: Any, data_bytes: int, crc_bytes: int, length: int
) -> None:
    node = broken_off(lab)
    os.truncate(node.files("current/rbw/blk_1073741825")[0], data_bytes)
    os.truncate(node.files("current/rbw/*.meta")[0], 7 + crc_bytes)
    node = lab.restart(node)
    replica = node.store.find(ID)
    assert (replica.state, replica.on_disk) == (S.RWR, length)
    assert "not readable" in lab.read(node, lab.block(), 0, 0).reply.message


def test_a_replica_with_a_torn_meta_header_has_no_valid_data(lab: Any) -> None:
    node = broken_off(lab)
    os.truncate(node.files("current/rbw/*.meta")[0], 3)
    assert lab.restart(node).store.find(ID).on_disk == 0


@pytest.mark.parametrize("victim", ["blk_1073741825", "blk_1073741825_1001.meta"])
@pytest.mark.parametrize("change", [-1, 1])
def test_replicas_whose_files_do_not_match_are_reported_at_start(
    lab: Any, victim: str, change: int
) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA[:1024])
    (path,) = node.files(f"current/finalized/**/{victim}")
    os.truncate(path, path.stat().st_size + (change if victim.endswith("meta") else change * 512))
    node = lab.restart(node)
    assert [b.block_id for b, _ in node.listener.corrupted] == [ID]
    assert lab.read(node, lab.block(), 0, 10).reply.status == Status.ERROR
    assert [r.block_id for u in node.store.usage() for r in node.store.replicas(u.storage_id)] == [
        ID
    ]


def test_other_files_are_ignored(lab: Any) -> None:
    node = lab.start()
    (subdir := node.files("current/finalized")[0] / "subdir0/subdir0").mkdir(parents=True)
    (subdir / "blk_5").write_bytes(b"no meta file")
    (subdir / "blk_6_1001.meta").write_bytes(b"no block file")
    (subdir / "notes.txt").touch()
    node = lab.restart(node)
    assert node.store.find(BlockId(5)) is None
    assert len(list(subdir.iterdir())) == 3


def stop_at_second_rename(patch: pytest.MonkeyPatch, error: BaseException) -> None:
    rename, count = os.rename, itertools.count()

    def stop(source: str, target: str) -> None:
        if next(count) == 1:
            raise error
        rename(source, target)

    patch.setattr(native, "AVAILABLE", False)  # The extension does not call `os.rename`.
    patch.setattr("hdfsd.datanode.disk.volume.os.rename", stop)


class Crash(BaseException):
    """The process ends here."""


@pytest.mark.parametrize(("finalizes", "state"), [(True, S.FINALIZED), (False, S.RWR)])
def test_a_crash_between_two_renames_loses_no_replica(
    lab: Any, monkeypatch: pytest.MonkeyPatch, finalizes: bool, state: ReplicaState
) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    finalized = node.store.find(ID)
    written = replace(finalized, state=S.RBW, gen_stamp=GenStamp(1002))
    if finalizes:
        node.volumes[0].move(finalized, written)
        finalized, written = written, replace(finalized, gen_stamp=GenStamp(1003))
    with monkeypatch.context() as patch:
        stop_at_second_rename(patch, Crash())
        with pytest.raises(Crash):
            node.volumes[0].move(finalized, written)
    replica = lab.restart(node).store.find(ID)
    assert (replica.state, replica.gen_stamp) == (state, written.gen_stamp)
    assert (replica.on_disk, replica.corrupt) == (len(DATA), "")


def test_a_failed_rename_leaves_both_files_where_they_were(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    replica, before = node.store.find(ID), node.files("current/**/blk_*")
    with monkeypatch.context() as patch:
        stop_at_second_rename(patch, OSError(errno.EIO, "from the test"))
        with pytest.raises(OSError, match="from the test"):
            node.volumes[0].move(replica, replace(replica, state=S.RBW, gen_stamp=GenStamp(1002)))
    assert node.files("current/**/blk_*") == before
    assert lab.read(node, lab.block(), 0, len(DATA)).data == DATA


def test_incomplete_copies_are_removed_at_start(lab: Any) -> None:
    node = lab.start()
    (node.files("tmp")[0] / "blk_9").write_bytes(b"half")
    assert lab.restart(node).files("tmp/*") == []


def test_a_directory_among_incomplete_copies_is_removed(lab: Any) -> None:
    node = lab.start()
    (pool,) = node.root.glob("volume0/current/BP-*")
    (pool / "tmp/by-hand/below").mkdir(parents=True)
    node = lab.restart(node)
    assert node.store.failures() == ()
    assert not list((pool / "tmp").iterdir())


def test_a_directory_that_hadoop_wrote(lab: Any, tmp_path: Path, pytestconfig: Any) -> None:
    golden = pytestconfig.rootpath / "tests/golden/data/datanode"
    shutil.copytree(golden, tmp_path / "golden")
    volume = open_volume(tmp_path / "golden")
    try:
        info = NamespaceInfo(
            StorageInfo(-67, 1578880876, 1795309862956, "CID-bf94e1e0-c07e-4c3c-8004-04513bcef872"),
            "BP-1472208749-127.0.0.1-1795309862956",
        )
        listener = lab.start().listener
        store = Store([volume], listener)
        asyncio.run(store.attach(info))
        replicas = store.replicas(volume.storage_id)
        assert store.datanode_uuid == "1f0091e0-b71f-402a-8de8-93438fba06f7"
        assert listener.corrupted == []
        states = [r.state for r in replicas]
        assert (states.count(S.FINALIZED), states.count(S.RWR)) == (18, 1)
        for replica in replicas:
            if replica.state is not S.FINALIZED:
                continue
            snapshot = store.open_for_read(replica.block)
            snapshot.files.verify(replica.on_disk)
            snapshot.files.close()
    finally:
        volume.close()


# -- deletion


def test_a_deletion_removes_the_files_and_is_reported(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    asyncio.run(node.store.invalidate([lab.block(), lab.block(99)]))
    assert node.store.find(ID) is None
    assert not node.files("**/blk_*")
    assert node.listener.seen()[-1] == (BlockStatus.DELETED, ID)


def test_a_deletion_is_reported_before_a_new_replica_of_the_block(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Only the last change of a block is sent to a NameNode."""
    node, unlink = lab.start(), os.unlink
    lab.write([node], lab.block(), DATA)
    writer = threading.Thread(target=lab.write, args=([node], lab.block(stamp=1002), DATA))
    has_to_wait, wait = threading.Event(), replica_map._Claim.wait

    def note_waiting(claim: Any) -> None:
        has_to_wait.set()
        wait(claim)

    def unlink_during_a_write(path: str) -> None:
        if writer.ident is None:
            writer.start()
            assert has_to_wait.wait(30)
        unlink(path)

    monkeypatch.setattr(replica_map._Claim, "wait", note_waiting)
    monkeypatch.setattr(os, "unlink", unlink_during_a_write)
    asyncio.run(node.store.invalidate([lab.block()]))
    writer.join()
    assert (BlockStatus.DELETED, ID) in node.listener.seen()
    assert node.listener.seen()[-1] == (BlockStatus.RECEIVED, ID)
    assert lab.read(node, lab.block(stamp=1002), 0, 5000).data == DATA


def test_a_replica_stays_listed_until_its_files_can_be_deleted(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)

    def refuse(path: str) -> None:
        raise PermissionError(errno.EPERM, "Operation not permitted", path)

    with monkeypatch.context() as patch:
        patch.setattr(os, "unlink", refuse)
        asyncio.run(node.store.invalidate([lab.block()]))
    assert node.listener.seen()[-1] == (BlockStatus.RECEIVED, ID)
    assert lab.read(node, lab.block(), 0, 5000).data == DATA
    asyncio.run(node.store.invalidate([lab.block()]))
    assert node.listener.seen()[-1] == (BlockStatus.DELETED, ID)
    assert not node.files("**/blk_*")


@pytest.mark.parametrize("stamp", [1000, 1002])
def test_another_generation_is_not_deleted(lab: Any, stamp: int) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    asyncio.run(node.store.invalidate([lab.block(stamp=stamp)]))
    assert lab.read(node, lab.block(), 0, 5000).data == DATA


def test_deletion_stops_the_writer(lab: Any) -> None:
    node = lab.start()
    writing = lab.Writing([node], lab.block())
    writing.send(0, DATA)
    writing.ack()
    asyncio.run(node.store.invalidate([lab.block()]))
    assert node.store.find(ID) is None
    assert not node.files("**/blk_*")
    writing.stream.close()


def test_a_writer_that_does_not_stop_blocks_only_its_own_replica(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(5), b"x")
    stuck = Writer(lambda: None, stop_ms=1)
    opened = node.store.open_replicas.create_rbw(lab.block(), CRC, stuck, storage_type="DISK")
    asyncio.run(node.store.invalidate([lab.block(), lab.block(5)]))
    assert node.store.find(ID) is not None
    assert node.store.find(BlockId(5)) is None
    node.store.open_replicas.close(opened)


@pytest.mark.parametrize("damage", ["descriptors", "checksums"])
def test_an_append_that_fails_leaves_the_replica_as_it_was(
    lab: Any, monkeypatch: pytest.MonkeyPatch, damage: str
) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)

    def fail(*_: Any, **__: Any) -> None:
        raise OSError(errno.EMFILE, "Too many open files")

    with monkeypatch.context() as patch:
        name = {"descriptors": "open", "checksums": "crcs"}[damage]
        patch.setattr(ReplicaFiles, name, fail)
        with pytest.raises(OSError, match="Too many"):
            node.store.open_replicas.append(
                lab.block(), GenStamp(1002), len(DATA), Writer(lambda: None)
            )
    assert lab.read(node, lab.block(), 0, len(DATA)).data == DATA
    assert node.volumes[0].reservations == set()
    asyncio.run(node.store.invalidate([lab.block()]))
    assert not node.files("**/blk_*")


def test_a_new_generation_replaces_an_old_replica(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    lab.write([node], lab.block(stamp=1002), DATA[:100])
    assert lab.read(node, lab.block(stamp=1002), 0, 100).data == DATA[:100]
    assert len(node.files("**/blk_*")) == 2


def test_a_copy_replaces_an_unfinished_replica_after_a_restart(lab: Any) -> None:
    node = lab.restart(broken_off(lab))
    copying = lab.Writing([node], lab.block(stamp=1002), client="")
    copying.send(0, DATA[:100])
    copying.send(100, b"", last=True)
    node.listener.wait_for(BlockStatus.RECEIVED, lab.block().block_id)
    assert lab.read(node, lab.block(stamp=1002), 0, 100).data == DATA[:100]
    assert len(node.files("**/blk_*")) == 2


# -- recovery


def recover(node: Any, block: Block, recovery_id: int) -> Any:
    return asyncio.run(node.store.start_recovery(block, GenStamp(recovery_id)))


def update(node: Any, block: Block, recovery_id: int, length: int, new_id: int = 0) -> Any:
    return asyncio.run(
        node.store.update_recovered(block, GenStamp(recovery_id), length, BlockId(new_id))
    )


def test_a_replica_that_can_not_be_read_at_start_is_corrupt_not_empty(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*args: object) -> None:
        raise OSError(errno.EIO, "from the test")

    node = broken_off(lab)
    with monkeypatch.context() as patch:
        patch.setattr("hdfsd.datanode.disk.replica_files.os.pread", fail)
        node = lab.restart(node)
    assert node.listener.corrupted == []
    with pytest.raises(IOFault, match="from the test"):
        recover(node, lab.block(), 1003)
    now_ms = ReplicaMap.now_ms() + PAUSE_MS_MIN
    monkeypatch.setattr(ReplicaMap, "now_ms", staticmethod(lambda: now_ms))
    under = recover(node, lab.block(), 1003)
    assert (under.original, under.on_disk) == (S.RWR, len(DATA))


def test_copies_being_received_are_not_reported(lab: Any) -> None:
    node = lab.start()
    copying = lab.Writing([node], lab.block(), client="")
    lab.write([node], lab.block(5), b"x")
    reported = node.store.replicas(node.store.usage()[0].storage_id)
    assert [r.block_id for r in reported] == [5]
    copying.stream.close()


# -- rolling upgrades


def test_replicas_deleted_during_a_rolling_upgrade_return_with_a_rollback(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    node.listener.wait_for(BlockStatus.RECEIVED, ID)
    used = node.store.usage()[0].used
    asyncio.run(node.store.rolling_upgrade(in_progress=True))
    asyncio.run(node.store.invalidate([lab.block()]))
    assert node.listener.seen()[-1] == (BlockStatus.DELETED, ID)
    assert node.store.find(ID) is None
    assert len(node.files("trash/finalized/subdir0/subdir0/blk_*")) == 2
    assert node.store.usage()[0].used == used
    node = lab.restart(node, rollback=True)
    assert node.store.usage()[0].used == used
    assert lab.read(node, lab.block(), 0, 5000).data == DATA


def test_the_trash_comes_back_when_the_namenode_knows_of_no_upgrade(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    asyncio.run(node.store.rolling_upgrade(in_progress=True))
    asyncio.run(node.store.invalidate([lab.block()]))
    node = lab.restart(node)
    assert node.store.find(ID) is None
    asyncio.run(node.store.no_rolling_upgrade())
    node.listener.wait_for(BlockStatus.RECEIVED, ID)
    assert lab.read(node, lab.block(), 0, 5000).data == DATA
    assert node.files("trash") == node.files("RollingUpgradeInProgress") == []


def test_the_trash_is_deleted_when_the_upgrade_is_finalized(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    asyncio.run(node.store.rolling_upgrade(in_progress=True))
    asyncio.run(node.store.invalidate([lab.block()]))
    asyncio.run(node.store.rolling_upgrade(in_progress=False))
    for thread in threading.enumerate():
        if thread.name == "trash":
            thread.join()
    assert node.files("trash") == node.files("RollingUpgradeInProgress") == []
    assert node.store.usage()[0].used == 0

"""A recovery stops a replica's writer, and then cuts or copies the replica."""

from __future__ import annotations

import os
from typing import Any

import pytest

from hdfsd.base.errors import IOFault, RecoveryInProgress, ReplicaNotFound
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.unit.datanode.volumes.test_store import DATA, ID, S, broken_off, recover, update


@pytest.mark.parametrize("length", [0, 1, 511, 512, 700, 4608, 5000])
@pytest.mark.parametrize("finished", [True, False])
def test_a_recovery_truncates_the_replica(lab: Any, length: int, finished: bool) -> None:
    node = lab.start() if finished else broken_off(lab)
    if finished:
        lab.write([node], lab.block(), DATA)
    under = recover(node, lab.block(), 1003)
    assert (under.state, under.on_disk) == (S.RUR, 5000)
    assert under.original is (S.FINALIZED if finished else S.RBW)
    update(node, lab.block(size=5000), 1003, length)
    block = lab.block(stamp=1003)
    assert lab.read(node, block, 0, length).data == DATA[:length]
    assert node.listener.seen()[-1] == (BlockStatus.RECEIVED, ID)
    replica = lab.restart(node).store.find(ID)
    assert (replica.state, replica.on_disk, replica.corrupt) == (S.FINALIZED, length, "")


def test_a_recovery_stops_the_writer(lab: Any) -> None:
    node = lab.start()
    writing = lab.Writing([node], lab.block())
    writing.send(0, DATA)
    writing.ack()
    assert recover(node, lab.block(), 1003).on_disk == 5000
    update(node, lab.block(size=5000), 1003, 5000)
    assert lab.read(node, lab.block(stamp=1003), 0, 5000).data == DATA
    writing.stream.close()


def test_a_newer_recovery_preempts_an_older_one(lab: Any) -> None:
    node = broken_off(lab)
    assert recover(node, lab.block(77), 1003) is None
    recover(node, lab.block(), 1003)
    with pytest.raises(RecoveryInProgress):
        recover(node, lab.block(), 1003)
    recover(node, lab.block(), 1004)
    with pytest.raises(IOFault, match="getRecoveryID"):
        update(node, lab.block(size=5000), 1003, 5000)
    with pytest.raises(ReplicaNotFound):
        update(node, lab.block(77), 1003, 0)


def test_a_chunk_that_is_corrupt_is_not_given_a_new_checksum(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    recover(node, lab.block(), 1003)
    node.files("current/finalized/**/blk_1073741825")[0].write_bytes(bytes(5000))
    with pytest.raises(IOFault, match="checksum of the chunk is wrong"):
        update(node, lab.block(size=5000), 1003, 700)


@pytest.mark.parametrize("length", [1, 512, 700, 5000])
def test_truncate_with_snapshots_makes_a_copy(lab: Any, length: int) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    recover(node, lab.block(), 1003)
    copy = update(node, lab.block(size=5000), 1003, length, new_id=ID + 9)
    assert (copy.block_id, copy.on_disk) == (ID + 9, length)
    assert lab.read(node, lab.block(ID + 9, 1003), 0, length).data == DATA[:length]
    assert lab.read(node, lab.block(), 0, 5000).data == DATA


def test_a_repeated_truncation_replaces_only_an_older_copy(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)

    def truncate(recovery_id: int) -> int:
        recover(node, lab.block(), recovery_id)
        update(node, lab.block(size=5000), recovery_id, 700, new_id=ID + 9)
        (meta,) = node.files(f"current/finalized/**/blk_{ID + 9}_*.meta")
        return int(meta.stat().st_ino)

    assert truncate(1003) == truncate(1003) != truncate(1004)
    with pytest.raises(IOFault, match="has changed since this recovery"):
        truncate(1003)
    assert lab.read(node, lab.block(ID + 9, 1004), 0, 700).data == DATA[:700]
    assert node.store.find(ID).state is ReplicaState.FINALIZED


def test_half_a_finalized_replica_takes_no_part_in_a_recovery(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA[:512])
    with pytest.raises(IOFault, match="is corrupt: 512 bytes, the NameNode has 2521"):
        recover(node, lab.block(size=2521), 1003)


def test_a_corrupt_replica_takes_no_part_in_a_recovery(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    node.store.corrupt_replicas.mark(node.store.find(ID), "test")
    with pytest.raises(IOFault, match="is corrupt: test"):
        recover(node, lab.block(), 1003)


@pytest.mark.parametrize(("new_id", "left"), [(ID, 4000), (ID + 9, 100)])
def test_a_replica_that_shrinks_during_its_recovery_is_not_finalized(
    lab: Any, new_id: int, left: int
) -> None:
    lab.write([node := lab.start()], lab.block(), DATA)
    offered = recover(node, lab.block(), 1003)
    os.truncate(node.files(f"**/blk_{ID}")[0], left)
    for cause in ("recovery of", "is corrupt"):
        with pytest.raises(IOFault, match=cause):
            update(node, offered.block, 1003, 5000, new_id)
    assert [path.name for path in node.files("**/blk_*.meta")] == [f"blk_{ID}_1001.meta"]


@pytest.mark.parametrize(("length", "state"), [(700, S.RWR), (5000, S.FINALIZED)])
def test_an_interrupted_cut_leaves_a_sound_replica(
    lab: Any, monkeypatch: pytest.MonkeyPatch, length: int, state: ReplicaState
) -> None:
    def fail(files: object) -> None:
        raise OSError("from the test")

    lab.write([node := lab.start()], lab.block(), DATA)
    offered = recover(node, lab.block(), 1003)
    with monkeypatch.context() as patch:
        patch.setattr("hdfsd.datanode.disk.replica_files.ReplicaFiles.sync", fail)
        with pytest.raises(IOFault, match="from the test"):
            update(node, offered.block, 1003, length)
    assert not node.store.find(ID).corrupt
    again = recover(lab.restart(node), lab.block(), 1004)
    assert (again.original, again.on_disk) == (state, length)


@pytest.mark.parametrize("is_finished", [False, True])
@pytest.mark.parametrize("is_damaged", [False, True])
def test_a_replica_that_fails_its_check_stays_fenced_if_a_writer_could_reopen_it(
    lab: Any, monkeypatch: pytest.MonkeyPatch, is_finished: bool, is_damaged: bool
) -> None:
    def fail(*paths: str) -> None:
        raise OSError("from the test")

    node = lab.start() if is_finished else broken_off(lab)
    if is_finished:
        lab.write([node], lab.block(), DATA)
    reports: list[object] = []
    monkeypatch.setattr(node.listener, "replica_corrupt", lambda *report: reports.append(report))
    if is_damaged:
        node.files(f"**/blk_{ID}")[0].write_bytes(b"x" * 5000)
    else:
        monkeypatch.setattr("hdfsd.datanode.volumes.local_recovery.examine", fail)
    with pytest.raises(IOFault, match="is corrupt" if is_damaged else "can't be verified"):
        recover(node, lab.block(), 1003)
    assert bool(reports) == is_damaged
    left = node.store.find(ID)
    assert (left.state, bool(left.corrupt)) == (S.FINALIZED if is_finished else S.RUR, is_damaged)

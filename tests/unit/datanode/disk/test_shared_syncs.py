"""Adapter. The durable end of a block: its syncs overlap, and nothing is reported before them."""

from __future__ import annotations

import errno
import os
import select
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.datanode.disk import shared_syncs
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.protocol.wire.packets import Stage, Status
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.support.held_calls import PATIENCE_S, HeldCalls

DATA = bytes(range(250)) * 20


@pytest.mark.parametrize("is_native", sorted({False, native.AVAILABLE}))
def test_all_nodes_sync_at_once_and_before_any_report(
    lab: Any, monkeypatch: pytest.MonkeyPatch, is_native: bool
) -> None:
    monkeypatch.setattr(native, "AVAILABLE", is_native)
    nodes = [lab.start(sync_on_close=True) for _ in range(3)]
    with HeldCalls(monkeypatch).hold(Volume, "sync_names") as disks:
        writing = lab.Writing(nodes, lab.block())
        writing.send(0, DATA)
        writing.ack()
        last = writing.send(len(DATA), b"", last=True)
        disks.await_calls(3)
        assert not select.select([writing.stream], [], [], 0)[0]
        for node in nodes:
            (listed,) = node.store.replicas(node.volumes[0].storage_id)
            assert listed.state is ReplicaState.RBW
            assert [status for status, _ in node.listener.seen()] == [BlockStatus.RECEIVING]
    assert writing.ack() == (last, [Status.SUCCESS] * 3)


@pytest.mark.parametrize("is_native", sorted({False, native.AVAILABLE}))
def test_the_first_node_syncs_the_names_of_a_new_block(
    lab: Any, monkeypatch: pytest.MonkeyPatch, is_native: bool
) -> None:
    monkeypatch.setattr(native, "AVAILABLE", is_native)
    nodes, synced = [lab.start(sync_on_close=True) for _ in range(3)], []
    monkeypatch.setattr(Volume, "sync_names", lambda volume, replica: synced.append(volume))
    lab.Writing(nodes, lab.block(), client="DFSClient_1")
    assert synced == nodes[0].volumes


def test_a_close_is_recovered_after_the_last_node_has_failed_to_sync(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    nodes = [lab.start(sync_on_close=True) for _ in range(3)]
    monkeypatch.setattr(nodes[2].volumes[0], "sync_names", fail)
    writing = lab.Writing(nodes, lab.block())
    writing.send(0, DATA)
    writing.ack()
    writing.send(len(DATA), b"", last=True)
    assert writing.ack()[1] == [Status.SUCCESS, Status.SUCCESS, Status.ERROR]
    assert len(nodes[2].files("current/rbw/*")) == 2
    stage = Stage.PIPELINE_CLOSE_RECOVERY
    again = lab.Writing(nodes[:2], lab.block(), stage=stage, new_stamp=1002, bytes_min=len(DATA))
    assert again.reply.status == Status.SUCCESS


def test_a_full_report_lacks_a_copy_until_its_names_are_durable(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    source, target = lab.start(), lab.start()
    lab.write([source], lab.block(), DATA)
    with HeldCalls(monkeypatch).hold(Volume, "sync_names") as disk:
        source.server.copy(lab.block(size=len(DATA)), [target.target], [], [])
        disk.await_calls()
        assert target.store.replicas(target.volumes[0].storage_id) == []
    target.listener.wait_for(BlockStatus.RECEIVED, lab.block().block_id)


@pytest.mark.parametrize("is_left_over", [False, True], ids=["new", "made before a kill"])
@pytest.mark.usefixtures("both_twins")
def test_a_directory_is_durable_before_a_replica_moves_into_it(
    lab: Any, monkeypatch: pytest.MonkeyPatch, is_left_over: bool
) -> None:
    node, block = lab.start(), lab.block()
    target = Path(node.volumes[0].directory_of(block.block_id, ReplicaState.FINALIZED))
    if is_left_over:
        target.mkdir(parents=True)
    durable: set[Path] = set()

    def sync(directory: str) -> None:
        if not any(target.glob("blk_*")):
            durable.update(Path(directory).iterdir())

    monkeypatch.setattr(shared_syncs, "sync_directory", sync)
    lab.write([node], block, DATA)
    assert len(list(target.glob("blk_*"))) == 2
    assert {target, target.parent} <= durable


def test_a_directory_that_was_deleted_is_made_durable_again(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    synced: list[str] = []
    monkeypatch.setattr(shared_syncs, "sync_directory", synced.append)
    syncs = shared_syncs.DirectorySyncs(top := str(tmp_path))
    for _ in range(2):
        syncs.make(f"{top}/trash", top)
    assert synced == [top]
    os.rmdir(f"{top}/trash")
    syncs.make(f"{top}/trash", top)
    assert synced == [top, top]


def test_writers_that_arrive_during_a_sync_share_the_next_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    synced: list[str] = []
    monkeypatch.setattr(shared_syncs, "sync_directory", synced.append)
    syncs, lock, arrivals = (
        shared_syncs.DirectorySyncs("/v"),
        threading.Lock(),
        threading.Semaphore(0),
    )
    syncs.sync("/v/a/b")
    assert synced == ["/v/a/b", "/v/a", "/v"]

    class CountingLock:
        def __enter__(self) -> None:
            arrivals.release()
            lock.acquire()

        def __exit__(self, *error: object) -> None:
            lock.release()

    monkeypatch.setattr(syncs._directories["/v/a/b"], "lock", CountingLock())
    disk = HeldCalls(monkeypatch).hold(shared_syncs, "sync_directory")
    with ThreadPoolExecutor(5) as writers, disk:
        writers.submit(syncs.sync, "/v/a/b")
        disk.await_calls()
        writers.map(syncs.sync, ["/v/a/b"] * 4)
        assert all(arrivals.acquire(timeout=PATIENCE_S) for _ in range(5))
    assert synced[3:] == ["/v/a/b"] * 2


def test_a_failed_sync_of_a_directory_fails_the_volume(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    volume, replica = node.volumes[0], node.store.find(lab.block().block_id)
    with monkeypatch.context() as patch, suppress(OSError):
        patch.setattr(os, "fsync", fail)
        volume.sync_names(replica)
    with pytest.raises(OSError, match="a sync has failed"):
        volume.sync_names(replica)
    with pytest.raises(OSError, match="a sync has failed"):
        volume.check()


def fail(*arguments: object) -> None:
    raise OSError(errno.EIO, "from the test")

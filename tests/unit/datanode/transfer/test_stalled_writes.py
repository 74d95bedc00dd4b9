"""Adapter. A disk that hangs holds up only the work that needs it, and gets the blame (R8)."""

from __future__ import annotations

import asyncio
import os
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.config.client_timeouts import RECOMMENDED
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.data_port import PER_NODE_MS
from hdfsd.base.config.settings.client import DataTransferSettings
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.errors import LinkError
from hdfsd.datanode.disk.disk_calls import CHECK_GAP_S, DiskHangs
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.datanode.replicas.hang_rules import LATE_S, LONG_HANG_FACTOR
from hdfsd.datanode.transfer import waiting_writers
from hdfsd.datanode.transfer.stalled_writes import REVIEW_S
from hdfsd.datanode.upkeep.volume_checker import VolumeChecker
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import Op, Stage, Status, operation
from tests.support.held_calls import PATIENCE_S, HeldCalls

DATA = bytes(range(250)) * 20
HOUR_MS = 3_600_000


@contextmanager
def watching(node: Any, *, checks: bool = True) -> Iterator[None]:
    """Runs the background work of a DataNode. Only its first volume can hang."""
    checker = VolumeChecker(node.store, period_ms=HOUR_MS, timeout_ms=HOUR_MS, hang_ms=200)
    if checks:
        checker.watch(node.volumes[0])
    ended, peers = threading.Event(), node.peers

    async def watch() -> None:
        work = peers.stalls.watch(lambda: node.volumes), peers.writers.watch(HOUR_MS)
        tasks = list(map(asyncio.create_task, work))
        await asyncio.to_thread(ended.wait)
        assert all(task.cancel() for task in tasks)

    with ThreadPoolExecutor(1) as thread:
        running = thread.submit(asyncio.run, watch())
        try:
            yield
        finally:
            ended.set()
            checker.stop()
        running.result()


def hang(node: Any, patch: pytest.MonkeyPatch) -> HeldCalls:
    volume = node.volumes[0]
    patch.setattr(volume, "check", lambda: None)  # A real check may be slow on a busy machine.
    names = ("check", "create_files", "open_files", "move", "delete")
    return (
        HeldCalls(patch)
        .hold(volume, *names, "finalized_files", "adopt")
        .hold(ReplicaFiles, "open_complete", when=lambda path, *_: path.startswith(volume.path))
        .hold(ReplicaFiles, "sync", when=lambda files: files.path.startswith(volume.path))
    )


def until(holds: Callable[[], object]) -> None:
    end_s = time.monotonic() + PATIENCE_S
    while not holds():
        assert time.monotonic() < end_s
        threading.Event().wait(0.01)


def patient_nodes(lab: Any, count: int = 3) -> list[Any]:
    settings = {"timeout_ms": HOUR_MS, "leaves_hanging_writes": True}
    return [lab.start("DISK", "DISK", **settings) for _ in range(count)]


def blamed_in(nodes: list[Any], step: Callable[[], Any]) -> int:
    """Returns the DataNode that a client would exclude after a reply or an acknowledgement."""
    try:
        answer = step()
    except LinkError:
        return 0
    if isinstance(answer, tuple):
        return int(answer[1].index(Status.ERROR))
    return [node.peers.own_link for node in nodes].index(answer.reply.firstBadLink)


@pytest.mark.parametrize("place", range(3))
def test_the_hanging_datanode_is_blamed_at_every_stage(
    lab: Any, monkeypatch: pytest.MonkeyPatch, place: int
) -> None:
    nodes = patient_nodes(lab)
    streams = [lab.Writing(nodes, lab.block(number)) for number in range(1, 7)]
    with hang(nodes[place], monkeypatch), watching(nodes[place]):
        assert blamed_in(nodes, lambda: lab.Writing(nodes, lab.block(7))) == place
        streams[0].send(0, DATA, sync=True)
        streams[2].send(0, b"", last=True)
        assert [blamed_in(nodes, streams[index].ack) for index in (0, 2)] == [place] * 2
        again = {"stage": Stage.PIPELINE_SETUP_STREAMING_RECOVERY, "new_stamp": 1002}
        assert blamed_in(nodes, lambda: lab.Writing(nodes, lab.block(5), **again)) == place
        streams[1].finish(0)
        for number in (8, 9):
            lab.write(nodes, lab.block(number), DATA)


WORK: dict[str, Callable[[Any, Any], object]] = {
    "create": lambda lab, node: lab.write([node], lab.block(3), DATA),
    "read": lambda lab, node: lab.read(node, lab.block(1), 0, 10),
    "append": lambda lab, node: lab.Writing(
        [node], lab.block(1), stage=Stage.PIPELINE_SETUP_APPEND, new_stamp=1002, bytes_min=len(DATA)
    ),
    "delete": lambda lab, node: asyncio.run(node.store.invalidate([lab.block(1)])),
    "scan": lambda lab, node: node.store.reconcile(node.volumes[0], 1),
    "move": lambda lab, node: node.store.moves.move(
        lab.block(1, size=len(DATA)), "DISK", node.volumes[1].storage_id, int
    ),
}


@pytest.mark.parametrize("work", WORK)
def test_the_other_volume_works_and_the_hanging_one_returns(
    lab: Any, monkeypatch: pytest.MonkeyPatch, work: str
) -> None:
    monkeypatch.setattr(native, "AVAILABLE", False)
    (node,) = patient_nodes(lab, 1)
    for number in (1, 2):
        lab.write([node], lab.block(number), DATA)
    with watching(node), ThreadPoolExecutor(1) as thread:
        with hang(node, monkeypatch):
            stuck = thread.submit(WORK[work], lab, node)
            until(lambda: node.store.usage()[0].hung_ms)
            for number in (4, 5):
                lab.write([node], lab.block(number), DATA)
            assert lab.read(node, lab.block(2), 0, len(DATA)).data == DATA
            assert len(node.store.replicas_by_storage()[node.volumes[1].storage_id]) == 3
            with pytest.raises(DiskHangs):
                asyncio.run(node.store.start_recovery(lab.block(1), 1003))
        stuck.result()
        until(lambda: not node.store.usage()[0].hung_ms)
    for number in (6, 7):
        lab.write([node], lab.block(number), DATA)
    assert node.store.find(6).storage_id != node.store.find(7).storage_id
    assert node.listener.failures == []


def test_commands_and_heartbeats_pass_a_deletion_that_hangs(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    (node,) = patient_nodes(lab, 1)
    for number in (1, 2):
        lab.write([node], lab.block(number), DATA)
    node.volumes[0].measure()
    disk = hang(node, monkeypatch).hold(os, "statvfs", when=node.volumes[0].path.__eq__)
    with disk, watching(node):
        asyncio.run(node.store.invalidate([lab.block(1), lab.block(2)]))
        assert [usage.replicas for usage in node.store.usage()] == [1, 0]
        assert not any(node.store.replicas_by_storage().values())
    node.listener.wait_for(BlockStatus.DELETED, 1)


def flood(writing: Any) -> None:
    """Asks for a sync, and then sends more data than all buffers hold."""
    packet = bytes(1 << 20)
    for offset in range(0, 64 << 20, len(packet)):
        writing.send(offset, packet, sync=not offset)


def test_a_sender_with_full_buffers_notices_that_the_datanode_has_left(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    nodes = patient_nodes(lab)
    writing, ended = lab.Writing(nodes, lab.block()), "reset by peer|Broken pipe"
    with hang(nodes[0], monkeypatch), watching(nodes[0]), pytest.raises(LinkError, match=ended):
        flood(writing)


def test_a_successor_that_accepts_no_data_is_reported_like_a_silent_one(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    first = lab.start(timeout_ms=HOUR_MS, write_timeout_ms=HOUR_MS)
    nodes = [first, *patient_nodes(lab, 1)]
    writing = lab.Writing(nodes, lab.block())
    with (
        ThreadPoolExecutor(1) as thread,
        hang(nodes[1], monkeypatch),
        watching(first, checks=False),
    ):
        thread.submit(flood, writing)
        (write,) = first.peers.stalls.running
        until(lambda: write._blocked_since_s and write._blocked_since_s())
        write.mirror.receive_ms = 1
        assert blamed_in(nodes, writing.ack) == 1


@pytest.mark.parametrize("place", range(2))
def test_java_gets_pieces_of_the_reply_while_a_pipeline_is_set_up(
    lab: Any, monkeypatch: pytest.MonkeyPatch, place: int
) -> None:
    monkeypatch.setattr(waiting_writers, "INTERVAL_S", 0.02)
    nodes = patient_nodes(lab, 2)
    replies = nodes[0].peers.writers.replies
    with ThreadPoolExecutor(1) as thread:
        with hang(nodes[place], monkeypatch), watching(nodes[0]):
            connecting = thread.submit(lab.Writing, nodes, lab.block(), client="DFSClient_1")
            until(lambda: any(reply.encoding.has_begun for reply in replies.copy()))
        assert connecting.result().reply.status == Status.SUCCESS
    connecting.result().finish(0)


def test_a_client_gets_pieces_of_the_reply_while_a_replica_is_copied(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(waiting_writers, "INTERVAL_S", 0.02)
    source, target = patient_nodes(lab, 2)
    lab.write([source], lab.block(), DATA)
    request = data_transfer.OpTransferBlockProto(targets=[target.target])
    request.header.baseHeader.CopyFrom(lab.base_header(lab.block()))
    request.header.clientName = "DFSClient_1"
    stream = source.connect()
    with hang(target, monkeypatch), watching(source, checks=False):
        stream.send(operation(Op.TRANSFER_BLOCK, request))
        stream.fill()
    assert stream.message(data_transfer.BlockOpResponseProto).status == Status.SUCCESS


@pytest.mark.parametrize("nodes", range(1, 6))
@pytest.mark.parametrize("values", [{}, RECOMMENDED], ids=["defaults", "init"])
def test_each_wait_of_a_pipeline_ends_before_the_wait_that_contains_it(
    values: dict[str, str], nodes: int
) -> None:
    """Set-ups, acknowledgements and recoveries share these time-outs. A copy of a block has those
    of a pipeline with two nodes."""
    conf = Configuration.defaults().with_overrides({"fs.defaultFS": "hdfs://nn", **values})
    settings = DataNodeSettings.from_configuration(conf)
    transfer, interval_ms = settings.transfer, 1000 * waiting_writers.INTERVAL_S
    noticed_ms = 1000 * (max(LATE_S, CHECK_GAP_S) + 2 * REVIEW_S)
    inner_ms = [
        2_000,  # A disk that is busy for this long does not hang.
        settings.volumes.hang_ms,
        noticed_ms + LONG_HANG_FACTOR * settings.volumes.hang_ms,
        transfer.stop_writer_ms,
        *(transfer.extended(transfer.timeout_ms, later) for later in range(1, nodes)),
    ]
    java_read_ms = conf.get_duration_ms("dfs.client.socket-timeout") + 5_000 * nodes
    assert 2 * interval_ms < java_read_ms
    java_ms = java_read_ms + max(0, settings.writer_hold_ms - interval_ms)
    own_ms = DataTransferSettings.from_configuration(conf).socket_timeout_ms + PER_NODE_MS * nodes
    for client_ms in (java_ms, own_ms):
        order = [*inner_ms, client_ms - noticed_ms, settings.volumes.disk_check_timeout_ms]
        assert order == sorted(set(order))
    assert transfer.leaves_hanging_writes == bool(values)

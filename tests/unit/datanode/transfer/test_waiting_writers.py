"""Pipelines of real data ports in which one node's sync waits until the test releases it."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from time import monotonic
from typing import Any

import pytest

from hdfsd.datanode.transfer import waiting_writers
from hdfsd.datanode.volumes.open_replicas import OpenReplicas
from hdfsd.datanode.writes import native_relay
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import HEARTBEAT_SEQNO, Status
from tests.support.waiting import wait_for

PATIENT_MS = 120_000
FINE = [Status.SUCCESS] * 3


@contextmanager
def watching(nodes: list[Any], extension_ms: int) -> Iterator[None]:
    async def watch_all() -> None:
        await asyncio.gather(*(node.peers.writers.watch(extension_ms) for node in nodes))

    def run() -> None:
        with suppress(asyncio.CancelledError):
            loop.run_until_complete(task)
        loop.run_until_complete(loop.shutdown_default_executor())
        loop.close()

    loop = asyncio.new_event_loop()
    task = loop.create_task(watch_all())
    with ExitStack() as stack:
        (thread := threading.Thread(target=run)).start()
        stack.callback(thread.join)
        stack.callback(loop.call_soon_threadsafe, task.cancel)
        yield


@pytest.mark.parametrize("slow", [0, 1, 2])
def test_javas_client_gets_heartbeats_until_a_slow_sync_is_done(
    lab: Any, monkeypatch: pytest.MonkeyPatch, slow: int
) -> None:
    nodes = [lab.start(timeout_ms=PATIENT_MS) for _ in range(3)]
    sync, released = OpenReplicas.sync, threading.Event()

    def slow_sync(replicas: OpenReplicas, opened: Any) -> None:
        if replicas is nodes[slow].store.open_replicas:
            released.wait(PATIENT_MS / 1000)
        sync(replicas, opened)

    monkeypatch.setattr(OpenReplicas, "sync", slow_sync)
    monkeypatch.setattr(waiting_writers, "INTERVAL_S", 0.01)
    with watching(nodes, PATIENT_MS):
        writing = lab.Writing(nodes, lab.block(), client="DFSClient_1")
        writing.stream.set_timeouts(PATIENT_MS, PATIENT_MS)
        writing.send(0, bytes(512), sync=True)
        assert [writing.ack() for _ in range(3)] == [(HEARTBEAT_SEQNO, FINE)] * 3
        released.set()
        while (ack := writing.ack())[0] == HEARTBEAT_SEQNO:
            pass
        assert ack == (0, FINE)


def test_heartbeats_are_sent_while_a_small_block_is_finalized(
    lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    nodes, released = [lab.start(timeout_ms=PATIENT_MS) for _ in range(3)], threading.Event()
    monkeypatch.setattr(OpenReplicas, "finalize", lambda *_: released.wait(PATIENT_MS / 1000))
    monkeypatch.setattr(native_relay, "RUN_MS_MAX", PATIENT_MS)
    monkeypatch.setattr(waiting_writers, "INTERVAL_S", 0.01)
    with watching(nodes, PATIENT_MS):
        for count in (1, 3):
            writing = lab.Writing(nodes[:count], lab.block(count), client="DFSClient_1")
            writing.send(0, b"", last=True)
            assert writing.ack() == (HEARTBEAT_SEQNO, FINE[:count])
        released.set()


def test_a_writer_is_held_only_for_the_extension(lab: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    node, request = lab.start(), data_transfer.OpWriteBlockProto(pipelineSize=1)
    request.header.clientName = "DFSClient_1"
    overdue, waiting, sent = object(), object(), []
    monkeypatch.setattr(waiting_writers, "_send_heartbeat", lambda stream, _: sent.append(stream))
    monkeypatch.setattr(waiting_writers, "INTERVAL_S", 0.01)
    with (
        node.peers.writers.serving(overdue, request, lambda: monotonic() - 601),
        node.peers.writers.serving(waiting, request, lambda: monotonic() - 1),
        watching([node], 600_000),
    ):
        wait_for("two rounds of heartbeats", lambda: len(sent) >= 2)
    assert set(sent) == {waiting}


@pytest.mark.parametrize(
    ("client", "size", "targets", "expected"),
    [
        ("DFSClient_1", 3, 2, True),
        ("DFSClient_1", 3, 1, False),
        ("DFSClient_1", 0, 0, False),
        ("go-hdfs-1", 2, 1, False),
    ],
    ids=["the first node", "the second node", "a transfer", "the second node of Go's client"],
)
def test_only_the_first_node_of_javas_client_sends_heartbeats(
    client: str, size: int, targets: int, expected: bool
) -> None:
    request = data_transfer.OpWriteBlockProto(
        pipelineSize=size, targets=[hdfs.DatanodeInfoProto()] * targets
    )
    request.header.clientName = client
    assert waiting_writers.is_from_java_client(request) is expected

"""Timeouts of a DataNode for its peers, and the settings behind them."""

from __future__ import annotations

import asyncio
import contextlib
import socket
import threading
from collections.abc import Iterator
from typing import Any

import pytest

from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.errors import LinkError
from hdfsd.base.ids import GenStamp
from hdfsd.datanode.replicas.block_change import BlockStatus
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.open_replicas import Writer
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import OP_PREFIX_BYTES, Status, delimited
from tests.support.ha_settings import parse

DATA = b"x" * 1000


def test_timeouts_are_those_of_hadoop() -> None:
    settings = DataNodeSettings.from_configuration(
        parse(
            {
                "dfs.client.socket-timeout": "70000",
                "dfs.datanode.socket.write.timeout": "8m",
                "dfs.datanode.socket.reuse.keepalive": "0",
                "dfs.datanode.bp-ready.timeout": "3",
                "dfs.datanode.xceiver.stop.timeout.millis": "5000",
                "ipc.client.rpc-timeout.ms": "90000",
            }
        )
    )
    transfer = settings.transfer
    assert (transfer.timeout_ms, transfer.write_timeout_ms) == (70_000, 480_000)
    assert (transfer.keepalive_ms, transfer.ready_ms, transfer.stop_writer_ms) == (0, 3000, 5000)
    assert transfer.extended(transfer.timeout_ms, 2) == 80_000
    assert transfer.extended(0, 2) == 0
    assert settings.actor.rpc_timeout_ms == 90_000


class SilentNode:
    """Joins a pipeline, reads all packets and never acknowledges any."""

    def __init__(self) -> None:
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.target = hdfs.DatanodeInfoProto()
        self.target.id.ipAddr, self.target.id.hostName = "127.0.0.1", "localhost"
        self.target.id.datanodeUuid = "silent"
        self.target.id.xferPort = self._listener.getsockname()[1]
        self.target.id.infoPort = self.target.id.ipcPort = 0
        self._thread = threading.Thread(target=self._serve)
        self._thread.start()

    def _serve(self) -> None:
        sock, _ = self._listener.accept()
        stream = ReplicaStream(sock, "the node before", 30_000)
        stream.take(OP_PREFIX_BYTES)
        stream.message(data_transfer.OpWriteBlockProto)
        reply = data_transfer.BlockOpResponseProto(status=Status.SUCCESS, firstBadLink="")  # type: ignore[arg-type]
        stream.send(delimited(reply))
        with contextlib.suppress(LinkError):
            while True:
                stream.start = stream.end = 0
                stream.fill()
        stream.close()

    def close(self) -> None:
        self._thread.join()
        self._listener.close()


@pytest.fixture
def silent() -> Iterator[SilentNode]:
    node = SilentNode()
    yield node
    node.close()


def test_a_silent_next_node_is_reported_before_the_client_times_out(
    lab: Any, silent: SilentNode
) -> None:
    # A real client would send heartbeats. This one is silent, so the timeout for the node behind
    # is shorter than the one for the client.
    node = lab.start(timeout_ms=10_000, per_node_ms=-9_000)
    writing = lab.Writing([node], lab.block(), targets=[silent.target])
    assert writing.reply.status == Status.SUCCESS
    writing.send(0, DATA)
    assert writing.ack() == (0, [Status.SUCCESS, Status.ERROR])
    writing.stream.close()


def test_a_silent_client_loses_its_pipeline_after_the_configured_time(lab: Any) -> None:
    nodes = [lab.start(timeout_ms=1000), lab.start()]
    writing = lab.Writing(nodes, lab.block())
    writing.send(0, DATA)
    writing.ack()
    with pytest.raises(LinkError, match="closed"):
        writing.ack()


def test_a_recovery_does_not_wait_for_a_writer_that_connects_to_a_dead_node(lab: Any) -> None:
    node = lab.start(stop_writer_ms=1000)
    with socket.create_server(("127.0.0.1", 0), backlog=0) as deaf, contextlib.ExitStack() as stack:
        # When the queue is full, the kernel leaves further connection attempts unanswered.
        for _ in range(2):
            attempt = stack.enter_context(socket.socket())
            attempt.setblocking(False)
            attempt.connect_ex(deaf.getsockname())
        target = hdfs.DatanodeInfoProto()
        target.CopyFrom(node.target)
        target.id.xferPort = deaf.getsockname()[1]
        client = threading.Thread(target=_write_in_vain, args=(lab, node, target))
        client.start()
        node.listener.wait_for(BlockStatus.RECEIVING, lab.block().block_id)
        assert asyncio.run(node.store.start_recovery(lab.block(), GenStamp(1002))) is not None
        client.join()


def _write_in_vain(lab: Any, node: Any, target: hdfs.DatanodeInfoProto) -> None:
    # The client gets an error reply, or its connection just ends.
    with contextlib.suppress(LinkError):
        assert lab.Writing([node], lab.block(), targets=[target]).reply.status == Status.ERROR


def test_without_keepalive_a_connection_serves_one_operation(lab: Any) -> None:
    node = lab.start(keepalive_ms=0)
    lab.write([node], lab.block(), DATA)
    stream = node.connect()
    assert lab.read(node, lab.block(), 0, 1000, stream=stream).data == DATA
    with pytest.raises(LinkError):
        lab.read(node, lab.block(), 0, 1000, stream=stream)


def test_a_reader_waits_for_a_node_that_has_just_started(lab: Any) -> None:
    node = lab.start()
    lab.write([node], lab.block(), DATA)
    node = lab.restart(node, attached=False)
    timer = threading.Timer(0.2, node.attach)
    timer.start()
    assert lab.read(node, lab.block(), 0, 1000).data == DATA
    timer.join()


def test_the_wait_for_a_writer_ends_after_the_configured_time() -> None:
    assert not Writer(lambda: None, stop_ms=1).stop()

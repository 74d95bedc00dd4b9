"""Pipelines of real data ports with a frozen or slow node, and the probes that tell them apart."""

from __future__ import annotations

import asyncio
import itertools
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from typing import Any

import pytest

from hdfsd.datanode.transfer import successors
from hdfsd.datanode.volumes.open_replicas import OpenReplicas
from hdfsd.io.network import TcpNetwork
from hdfsd.protocol.transfer import probes
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import Status, ack_message, delimited
from tests.support.waiting import wait_for

PATIENT_MS = 120_000


class Frozen:
    """A port whose process does nothing but what the test tells it to."""

    def __init__(self, stack: ExitStack) -> None:
        self._stack = stack
        self._listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.port = self._listener.getsockname()[1]
        self.target = hdfs.DatanodeInfoProto()
        identity = self.target.id
        identity.ipAddr = identity.hostName = identity.datanodeUuid = "127.0.0.1"
        identity.xferPort, identity.infoPort, identity.ipcPort = self.port, 0, 0

    def accept_write(self, packets: int) -> None:
        """Accepts a write in the background, and acknowledges its first packets."""

        def serve() -> None:
            sock = self._stack.enter_context(self._listener.accept()[0])
            sock.recv(4096)
            reply = data_transfer.BlockOpResponseProto(status=Status.SUCCESS, firstBadLink="")
            sock.sendall(delimited(reply))
            for seqno in range(packets):
                sock.recv(4096)
                sock.sendall(ack_message(seqno, [Status.SUCCESS]))

        (thread := threading.Thread(target=serve)).start()
        self._stack.callback(thread.join)


@pytest.fixture
def frozen() -> Iterator[Frozen]:
    with ExitStack() as stack:
        yield Frozen(stack)


@pytest.fixture
def probed(monkeypatch: pytest.MonkeyPatch, frozen: Frozen) -> list[int]:
    """The ports that have answered a probe. Only the frozen one must do so quickly."""
    ports = []

    async def answers(network: Any, address: Any, within_ms: int, **options: Any) -> bool:
        within_ms = within_ms if address.port == frozen.port else PATIENT_MS
        if has_answered := await probes.answers(network, address, within_ms, **options):
            ports.append(address.port)
        return has_answered

    monkeypatch.setattr(successors, "answers", answers)
    return ports


@pytest.fixture
def start(lab: Any, probed: list[int]) -> Iterator[Callable[[], Any]]:
    """A function that starts a DataNode which watches its successors."""
    with ExitStack() as stack:

        def start_node() -> Any:
            node, loop = (
                lab.start(timeout_ms=PATIENT_MS, write_timeout_ms=0),
                asyncio.new_event_loop(),
            )
            task = loop.create_task(node.peers.successors.watch(TcpNetwork(), 400))

            def run() -> None:
                with suppress(asyncio.CancelledError):
                    loop.run_until_complete(task)
                loop.run_until_complete(asyncio.sleep(0))
                loop.close()

            (thread := threading.Thread(target=run)).start()
            stack.callback(thread.join)
            stack.callback(loop.call_soon_threadsafe, task.cancel)
            return node

        yield start_node


def test_a_node_that_does_not_answer_the_request_is_named(
    lab: Any, start: Any, frozen: Frozen
) -> None:
    first, second = start(), start()
    reply = lab.Writing([first], lab.block(), targets=[second.target, frozen.target]).reply
    assert (reply.status, reply.firstBadLink) == (Status.ERROR, f"127.0.0.1:{frozen.port}")


@pytest.mark.parametrize("size", [512, 15 << 20], ids=["a small packet", "more than the buffers"])
def test_the_second_node_reports_the_third(lab: Any, start: Any, frozen: Frozen, size: int) -> None:
    first, second = start(), start()
    frozen.accept_write(packets=3)
    writing = lab.Writing([first], lab.block(), targets=[second.target, frozen.target])
    for seqno in range(3):
        writing.send(512 * seqno, bytes(512))
        assert writing.ack() == (seqno, [Status.SUCCESS] * 3)
    writing.send(3 * 512, bytes(size))
    assert writing.ack() == (3, [Status.SUCCESS, Status.SUCCESS, Status.ERROR])


def test_a_node_whose_own_link_is_bad_leaves_instead_of_naming_the_next(
    lab: Any, start: Any, frozen: Frozen, monkeypatch: pytest.MonkeyPatch
) -> None:
    first, second, repeats = start(), start(), itertools.count(10, 10)

    def sent_segments(sock: socket.socket) -> tuple[int, int]:
        with suppress(OSError):
            if sock.getsockname()[1] == second.address.port:
                return 2 * (repeated := next(repeats)), repeated
        return 0, 0

    monkeypatch.setattr(successors, "sent_segments", sent_segments)
    frozen.accept_write(packets=1)
    writing = lab.Writing([first], lab.block(), targets=[second.target, frozen.target])
    writing.send(0, bytes(512))
    assert writing.ack() == (0, [Status.SUCCESS] * 3)
    writing.send(512, bytes(512))
    assert writing.ack() == (1, [Status.SUCCESS, Status.ERROR])


def test_a_node_with_a_slow_disk_stays(
    lab: Any, start: Any, probed: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    first, second = start(), start()
    sync = OpenReplicas.sync

    def slow_sync(replicas: OpenReplicas, opened: Any) -> None:
        if replicas is second.store.open_replicas:
            wait_for("ten answered probes", lambda: probed.count(second.address.port) >= 10)
        sync(replicas, opened)

    monkeypatch.setattr(OpenReplicas, "sync", slow_sync)
    writing = lab.Writing([first, second], lab.block())
    writing.stream.set_timeouts(PATIENT_MS, PATIENT_MS)
    writing.send(0, bytes(512), sync=True)
    assert writing.ack() == (0, [Status.SUCCESS] * 2)
    writing.finish(512)

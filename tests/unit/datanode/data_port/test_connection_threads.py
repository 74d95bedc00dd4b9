from __future__ import annotations

import socket
import threading
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from hdfsd.datanode.data_port import connection_threads
from hdfsd.datanode.data_port.connection_threads import IDLE_THREADS_MAX, ConnectionThreads
from tests.support.waiting import wait_for


class Greeter:
    """Sends one byte, and holds the connection until the peer closes it."""

    def __init__(self) -> None:
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.served_by: list[threading.Thread] = []

    def serve(self, sock: socket.socket, peer: str) -> None:
        self.served_by.append(threading.current_thread())
        sock.sendall(b"!")
        sock.recv(1)

    def connect(self) -> socket.socket:
        return socket.create_connection(self.listener.getsockname(), 60)

    def greeting(self) -> bytes:
        with self.connect() as sock:
            return sock.recv(1)

    def threads_alive(self) -> int:
        return sum(thread.is_alive() for thread in set(self.served_by))


@pytest.fixture
def greeter() -> Iterator[Greeter]:
    made = Greeter()
    threads = ConnectionThreads(made.listener, made.serve)
    threads.start()
    yield made
    threads.stop()
    wait_for("all threads end", lambda: made.threads_alive() == 0)


def test_a_thread_serves_several_connections(greeter: Greeter) -> None:
    def is_reused() -> bool:
        assert greeter.greeting() == b"!"
        return len(set(greeter.served_by)) < len(greeter.served_by)

    wait_for("a thread is used again", is_reused)


def test_connections_are_served_at_once_and_leave_few_threads(greeter: Greeter) -> None:
    with ExitStack() as connections:
        for _ in range(4 * IDLE_THREADS_MAX):
            assert connections.enter_context(greeter.connect()).recv(1) == b"!"
    wait_for("the other threads end", lambda: greeter.threads_alive() <= IDLE_THREADS_MAX)
    assert greeter.greeting() == b"!"


def test_a_lack_of_threads_costs_one_connection(
    greeter: Greeter, monkeypatch: pytest.MonkeyPatch
) -> None:
    def start(thread: threading.Thread) -> None:
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(connection_threads, "ACCEPT_PAUSE_MS", 1)
    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", start)
        assert greeter.greeting() == b""
    assert greeter.greeting() == b"!"

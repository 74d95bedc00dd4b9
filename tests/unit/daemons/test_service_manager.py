"""The messages that a daemon sends to systemd."""

from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import Iterator
from contextlib import suppress

import pytest

from hdfsd.daemons.run_daemon import run_daemon
from hdfsd.daemons.service_manager import BLOCKED_US, ServiceManager, report_status

ADDRESS = f"@hdfsd-test-{os.getpid()}"


@pytest.fixture
def systemd() -> Iterator[socket.socket]:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as receiver:
        receiver.bind(ADDRESS.replace("@", "\0"))
        receiver.setblocking(False)
        yield receiver


def waiting_messages(receiver: socket.socket) -> list[str]:
    found = []
    with suppress(BlockingIOError):
        while True:
            found.append(receiver.recv(4096).decode())
    return found


def test_a_daemon_extends_its_start_then_is_ready_and_stops(
    systemd: socket.socket, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("NOTIFY_SOCKET", ADDRESS)
    monkeypatch.setenv("WATCHDOG_USEC", "200000")
    received: list[str] = []

    async def until(message: str) -> None:
        start = len(received)
        while message not in received[start:]:
            received.extend(waiting_messages(systemd))
            await asyncio.sleep(0.01)

    async def serve() -> None:
        assert "NOTIFY_SOCKET" not in os.environ
        report_status("a peer said:\nREADY=1", is_ready=False)
        await until("STATUS=a peer said: READY=1")
        await until("EXTEND_TIMEOUT_USEC=300000000")
        assert {"READY=1", "WATCHDOG=1"}.isdisjoint(received)
        report_status("serving", is_ready=True)
        await until("READY=1")
        await until("WATCHDOG=1")

    assert run_daemon(serve) == 0
    received += waiting_messages(systemd)
    after = received[received.index("READY=1") + 1 :]
    assert set(after[:-1]) == {"WATCHDOG=1"}
    assert after[-1] == "STOPPING=1\nSTATUS=stopping"


def test_blocking_work_suspends_the_watchdog(systemd: socket.socket) -> None:
    manager = ServiceManager({"NOTIFY_SOCKET": ADDRESS, "WATCHDOG_USEC": "7"})
    with manager.blocked():
        assert waiting_messages(systemd) == [f"EXTEND_TIMEOUT_USEC={BLOCKED_US}"]
    manager.is_ready = True
    with manager.blocked():
        assert waiting_messages(systemd) == [f"WATCHDOG_USEC={BLOCKED_US}"]
    assert waiting_messages(systemd) == ["WATCHDOG_USEC=7"]


def test_a_missing_socket_is_logged_once(caplog: pytest.LogCaptureFixture) -> None:
    manager = ServiceManager({"NOTIFY_SOCKET": ADDRESS})
    manager.stopping()
    manager.stopping()
    assert caplog.text.count("can't notify") == 1

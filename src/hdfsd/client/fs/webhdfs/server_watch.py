"""Adapter. Ends the shell's wait for a WebHDFS server that is lost, if another can take its place.

A thread probes the server that keeps a request waiting, and shuts the request's socket down if
there is no answer. The request then fails as after any broken connection.
"""

from __future__ import annotations

import asyncio
import math
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from enum import Enum

from hdfsd.base.ids import Address
from hdfsd.io.network import TcpNetwork
from hdfsd.protocol.transfer.hosts import connect_to
from hdfsd.protocol.transfer.probes import answers

CHECKS_PER_TIMEOUT = 4
LOST_S = 10
"""How long a lost server is the last choice."""


class Evidence(Enum):
    """What must be silent before a request is given up."""

    PROCESS = "the server's process"
    MACHINE = "the server's machine"
    """Changes need this evidence, because a process that only pauses would carry them out."""


@dataclass(slots=True)
class _Wait:
    address: Address
    sock: socket.socket
    evidence: Evidence
    is_ended: bool = False


class ServerWatch:
    """The watch of one thread's requests."""

    def __init__(self, silence_ms: int) -> None:
        self._silence_ms = silence_ms
        self._wait: _Wait | None = None
        self._lost_s: dict[tuple[str, int], float] = {}
        self._closed = threading.Event()
        self._lock = threading.Lock()
        self._thread: threading.Thread | None = None

    def is_lost(self, address: Address) -> bool:
        return time.monotonic() < self._lost_s.get((address.host, address.port), -math.inf) + LOST_S

    def connect(
        self, setup: ExitStack, place: tuple[str, int], timeout_s: float | None
    ) -> socket.socket:
        """Works like socket.create_connection, but gives a machine only half of the time-out to
        answer. The time doubles for a machine that has missed it before. The TLS handshake is
        watched until `setup` ends."""
        limit_s = self._silence_ms / (1000 if place in self._lost_s else 2000)
        try:
            sock = connect_to(place, min(limit_s, timeout_s or math.inf))
        except TimeoutError:
            self._lost_s[place] = time.monotonic()
            raise
        sock.settimeout(timeout_s)
        twin = setup.enter_context(sock.dup())  # TLS takes the descriptor away from `sock`.
        setup.enter_context(self.waiting(Address(*place), twin, Evidence.PROCESS))
        return sock

    @contextmanager
    def waiting(self, address: Address, sock: socket.socket, evidence: Evidence) -> Iterator[None]:
        """Watches one wait on the socket. Raises TimeoutError if the watch has ended it."""
        self._wait = wait = _Wait(address, sock, evidence)
        if self._thread is None:
            self._thread = threading.Thread(target=self._run, name="server watch", daemon=True)
            self._thread.start()
        try:
            yield
        finally:
            with self._lock:
                self._wait = None
            if wait.is_ended:
                raise TimeoutError(f"{evidence.value} is silent (hdfsd.client.silence.timeout)")

    def _run(self) -> None:
        interval_ms, seen = self._silence_ms // CHECKS_PER_TIMEOUT, None
        while not self._closed.wait(interval_ms / 2000):
            if (wait := self._wait) is not None and wait is seen:
                in_process = wait.evidence is Evidence.PROCESS
                within_ms = self._silence_ms - interval_ms
                if asyncio.run(
                    answers(TcpNetwork(), wait.address, within_ms, in_process=in_process)
                ):
                    self._closed.wait(interval_ms / 1000)
                else:
                    self._end(wait)
            seen = wait

    def _end(self, wait: _Wait) -> None:
        with self._lock:
            if wait is self._wait:
                wait.is_ended = True
                self._lost_s[wait.address.host, wait.address.port] = time.monotonic()
                with suppress(OSError):
                    # The method of a TLS socket would take the state away from the reading thread.
                    socket.socket.shutdown(wait.sock, socket.SHUT_RDWR)

    def close(self) -> None:
        self._closed.set()

"""Adapter. A blocking socket that asks a watch, whenever it has waited a little, whether to go on.

The kernel's time-outs of the socket are the watch's short interval, and this class enforces the
long ones. While data flows, that costs no further system call.
"""

from __future__ import annotations

import math
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass

from hdfsd.base.errors import DeadlineExceeded
from hdfsd.protocol.wire.packets import BytesLike


@dataclass(frozen=True, slots=True)
class Watch:
    interval_ms: int
    check: Callable[[], None]
    """A function that raises DeadlineExceeded to end the connection."""


class WatchedSocket:
    """The methods of a socket that channels use. Like a socket's, they raise BlockingIOError after
    the time-out. Once the watch has raised an error, all calls raise it, because a send may be
    half done."""

    def __init__(self, sock: socket.socket, watch: Watch) -> None:
        self.receive_ms = self.send_ms = 0
        self.watch = watch
        self._sock = sock
        self._error: DeadlineExceeded | None = None

    def recv_into(self, buffer: memoryview, /) -> int:
        began_s = time.monotonic()
        while self._error is None:
            try:
                return self._sock.recv_into(buffer)
            except BlockingIOError:
                self._check(began_s, self.receive_ms)
        raise self._error

    def recv(self, size: int, /) -> bytes:
        buffer = memoryview(bytearray(size))
        return bytes(buffer[: self.recv_into(buffer)])

    def sendall(self, data: BytesLike, flags: int = 0, /) -> None:
        began_s = time.monotonic()
        while self._error is None:
            try:
                count = self._sock.send(data, flags)
            except BlockingIOError:
                pass
            else:
                if count == len(data):
                    return
                data, began_s = memoryview(data)[count:], time.monotonic()
            self._check(began_s, self.send_ms)
        raise self._error

    def _check(self, began_s: float, limit_ms: int) -> None:
        if (time.monotonic() - began_s) * 1000 >= (limit_ms or math.inf):
            raise BlockingIOError
        try:
            self.watch.check()
        except DeadlineExceeded as error:
            self._error = error

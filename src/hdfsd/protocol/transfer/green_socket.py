"""Adapter. A socket for programs under gevent, whose own sockets ignore the kernel's time-outs.

Import this module only after gevent has replaced `socket.socket`.
"""

from __future__ import annotations

import select
import socket
import struct
from collections.abc import Callable
from contextlib import suppress
from typing import Any


class GreenSocket(socket.socket):
    """A socket that raises BlockingIOError after SO_RCVTIMEO or SO_SNDTIMEO, like a plain one."""

    def recv(self, *arguments: Any) -> Any:
        return self._within(socket.SO_RCVTIMEO, super().recv, *arguments)

    def recv_into(self, *arguments: Any) -> Any:
        return self._within(socket.SO_RCVTIMEO, super().recv_into, *arguments)

    def send(self, *arguments: Any) -> Any:
        return self._within(socket.SO_SNDTIMEO, super().send, *arguments)

    def sendall(self, data: Any, flags: int = 0, /) -> None:
        rest = memoryview(data)
        while rest:
            rest = rest[self.send(rest, flags) :]

    def _within(self, option: int, call: Callable[..., Any], *arguments: Any) -> Any:
        self.setblocking(False)
        with suppress(BlockingIOError):
            return call(*arguments)
        limit = self.getsockopt(socket.SOL_SOCKET, option, struct.calcsize("ll"))
        seconds, microseconds = struct.unpack("ll", limit)
        poll = select.poll()  # gevent's poll lets other greenlets run.
        poll.register(self, select.POLLIN if option == socket.SO_RCVTIMEO else select.POLLOUT)
        poll.poll(1000 * seconds + microseconds / 1000 or None)
        return call(*arguments)

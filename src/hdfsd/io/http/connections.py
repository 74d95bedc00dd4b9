"""Adapter. Limits the idle and stuck connections of one HTTP server.

aiohttp closes a connection that sends no request in time, but not one whose client has stopped
reading; and it accepts connections until the process has no descriptors left for other work.
"""

from __future__ import annotations

import asyncio
import fcntl
import logging
import resource
import struct
import termios
import time
from collections.abc import Collection
from functools import partial
from typing import Any

from aiohttp import web

from hdfsd.base.config.http.http_limits import HttpLimits
from hdfsd.protocol.rpc.connection_budget import CONNECTIONS
from hdfsd.protocol.rpc.late_calls.connection_age import age_ns

log = logging.getLogger(__name__)


def unread_bytes(transport: asyncio.WriteTransport) -> int:
    """Returns how many written bytes the peer has not received yet. This includes the kernel's
    buffer, which a slow reader takes minutes to empty."""
    descriptor = transport.get_extra_info("socket").fileno()
    if descriptor < 0:
        return 0
    (queued,) = struct.unpack("i", fcntl.ioctl(descriptor, termios.TIOCOUTQ, bytes(4)))
    return transport.get_write_buffer_size() + int(queued)


class Connections:
    """The open connections of one server. Call `close` when the server closes."""

    def __init__(self, server: web.Server, limits: HttpLimits) -> None:
        descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
        self._max = min(limits.connections_max, max(1, descriptors // 2))
        self._check_s = limits.idle_ms / 2000
        self._open: dict[Any, asyncio.Transport] = {}
        """The transport of each connection by its handler, least recently used first."""
        self._used_s: dict[Any, float] = {}
        self.opened_ns: dict[Any, int] = {}
        self._ending: dict[Any, int] = {}
        """How many bytes each closing or congested connection had left to send at the last
        check."""
        self._admit, self._forget = server.connection_made, server.connection_lost
        server.connection_made = self._made  # type: ignore[method-assign]
        server.connection_lost = self._lost  # type: ignore[method-assign, assignment]
        self._timer = asyncio.get_running_loop().call_later(self._check_s, self._check)

    def _made(self, handler: Any, transport: asyncio.Transport) -> None:
        """Registers a new connection. At the limit, closes the connection that has been idle
        longest."""
        if len(self._open) >= self._max:
            oldest = next(iter(self._open))
            log.info(
                "%d HTTP connections are open: closing the one that has been idle longest",
                self._max,
            )
            self._open.pop(oldest).abort()
        self._open[handler] = transport
        self._used_s[handler] = time.monotonic()
        self.opened_ns[handler] = time.monotonic_ns() - age_ns(transport)
        close = partial(asyncio.get_running_loop().call_soon_threadsafe, transport.abort)
        if not CONNECTIONS.admit(handler, partial(self._idle_ms, handler), close):
            close()
        self._admit(handler, transport)

    def _lost(self, handler: Any, error: BaseException | None = None) -> None:
        CONNECTIONS.release(handler)
        self._open.pop(handler, None)
        self._used_s.pop(handler, None)
        self.opened_ns.pop(handler, None)
        self._forget(handler, error)

    def used(self, handler: Any) -> None:
        """Marks a connection as used. Call it when a request begins and whenever a body makes
        progress."""
        self._ending.pop(handler, None)
        transport = self._open.pop(handler, None)
        if transport is not None:
            self._open[handler] = transport
            self._used_s[handler] = time.monotonic()

    def _idle_ms(self, handler: Any) -> int:
        return int((time.monotonic() - self._used_s[handler]) * 1000)

    def _check(self) -> None:
        """Aborts connections whose clients do not read what is left to send."""
        ending = {
            handler: unread_bytes(transport)
            for handler, transport in self._open.items()
            if transport.is_closing() or transport.get_write_buffer_size()
        }
        for handler, left in ending.items():
            if self._ending.get(handler) == left:
                self._open[handler].abort()
        self._ending = ending
        self._timer = asyncio.get_running_loop().call_later(self._check_s, self._check)

    def close_unused(self, running: Collection[Any]) -> bool:
        """Closes the connections without a request, and returns whether any are still open."""
        for handler, transport in list(self._open.items()):
            if handler not in running and not unread_bytes(transport):
                transport.close()
        return bool(self._open)

    def close(self) -> None:
        """Aborts all remaining connections, because their clients may never read what is left to
        send."""
        self._timer.cancel()
        for transport in list(self._open.values()):
            transport.abort()

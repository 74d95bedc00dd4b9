"""Adapter. Borrows a port that nobody has configured, until another daemon needs it.

The borrower also listens on a Unix socket that is named after the port. Before a daemon opens a
configured port, it connects there. The borrower closes the port and confirms that, waits until the
daemon has disconnected, and then opens the port again if it is still free. This works between
daemons with different configurations, whichever starts first. Abstract socket names belong to the
network namespace, as ports do.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
import struct
from collections.abc import Awaitable, Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING

from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

if TYPE_CHECKING:
    from hdfsd.base.ports.http import Handler, HttpListener, HttpServer

log = logging.getLogger(__name__)

BORROWERS_MAX = 8
"""The maximum number of borrowers of one port on different addresses of a machine."""
ANSWER_S = 5.0
UCRED = struct.Struct("3i")

_borrowed: set[int] = set()
"""The ports that this process borrows. It does not reclaim them from other borrowers."""


def _names(port: int) -> list[str]:
    return [f"\0hdfsd-spare-port-{port}-{slot}" for slot in range(BORROWERS_MAX)]


@contextmanager
def reclaimed(port: int) -> Iterator[None]:
    """Keeps borrowers off the port inside the `with` block. Waits until they have closed it."""
    with ExitStack() as requests:
        for name in _names(port) if port and port not in _borrowed else ():
            with suppress(OSError):
                request = requests.enter_context(socket.socket(socket.AF_UNIX))
                request.settimeout(ANSWER_S)
                request.connect(name)
                request.recv(1)
        yield


class SparePortServer:
    """An HttpServer that borrows its ports."""

    def __init__(self, server: HttpServer) -> None:
        self._server = server

    async def serve(
        self, address: Address, handler: Handler, second: Address | None = None
    ) -> HttpListener:
        listener = _SpareListener(address, partial(self._server.serve, address, handler, second))
        try:
            await listener.open()
        except BaseException:
            await listener.close()
            raise
        return listener


class _SpareListener:
    second: Address | None = None

    def __init__(self, address: Address, serve: Callable[[], Awaitable[HttpListener]]) -> None:
        self.address = address
        self._serve = serve
        self._listener: HttpListener | None = None
        self._requests = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        self._answering: asyncio.Task[None] | None = None

    async def open(self) -> None:
        for name in _names(self.address.port):
            with suppress(OSError):
                self._requests.bind(name)
                break
        else:
            raise ConfigError(f"port {self.address.port} has {BORROWERS_MAX} other users")
        self._requests.listen()
        _borrowed.add(self.address.port)
        self._listener = await self._serve()
        self._answering = asyncio.ensure_future(self._answer_requests())

    async def _answer_requests(self) -> None:
        while self._listener is not None:
            request, _ = await asyncio.get_running_loop().sock_accept(self._requests)
            with request:
                peer = request.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, UCRED.size)
                if UCRED.unpack(peer)[1] in (0, os.geteuid()):
                    await self._step_aside(request)
        self._requests.close()

    async def _step_aside(self, request: socket.socket) -> None:
        await self._close_port()
        with suppress(OSError):
            request.send(b"!")
            await asyncio.get_running_loop().sock_recv(request, 1)
        try:
            self._listener = await self._serve()
        except ConfigError:
            log.warning(
                "the web pages at %s are closed: another daemon needs the port", self.address
            )

    async def _close_port(self) -> None:
        listener, self._listener = self._listener, None
        if listener is not None:
            await listener.close()

    async def close(self) -> None:
        if self._answering is not None:
            self._answering.cancel()
            await asyncio.wait([self._answering])
        self._requests.close()
        _borrowed.discard(self.address.port)
        await self._close_port()

"""Adapter. A connector for aiohttp that leaves no socket open when it is closed.

aiohttp forgets a connection as soon as it has begun to close it. With TLS, the socket then stays
open until the server answers, which may be after the end of the event loop.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Any

import aiohttp
from aiohttp.connector import Connection


class ClosingConnector(aiohttp.TCPConnector):
    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self._unclosed: dict[asyncio.Future[None], asyncio.Transport] = {}
        """The open transports. Each key is the future that reports the end of its transport."""

    async def connect(self, *arguments: Any, **options: Any) -> Connection:
        connection = await super().connect(*arguments, **options)
        protocol, transport = connection.protocol, connection.transport
        end = None if protocol is None else protocol.closed
        if end is not None and transport is not None and end not in self._unclosed:
            self._unclosed[end] = transport
            end.add_done_callback(self._forget)
        return connection

    def _forget(self, end: asyncio.Future[None]) -> None:
        del self._unclosed[end]
        if not end.cancelled():
            end.exception()  # The request reports a lost connection, so asyncio must not log it.

    async def close(self, *, abort_ssl: bool = False) -> None:
        await super().close(abort_ssl=abort_ssl)
        for transport in self._unclosed.values():
            # Early releases of Python 3.11 raise this for a transport that was closed twice.
            with suppress(AttributeError):
                transport.abort()
        await asyncio.sleep(0)  # The event loop closes the sockets in its next turn.

"""Adapter. A connector for aiohttp that leaves no socket open when it is closed.

aiohttp forgets a connection as soon as it has begun to close it. With TLS, the socket then stays
open until the server answers, which may be after the end of the event loop. The connector also
ends TCP's back-off when a server returns (transfer.link_renewal).
"""

from __future__ import annotations

import asyncio
import socket
from functools import partial
from typing import Any

import aiohttp
from aiohttp.abc import AbstractResolver, ResolveResult
from aiohttp.connector import Connection

from hdfsd.io import resolver
from hdfsd.io.tcp_links import find_probe, watch_link
from hdfsd.protocol.transfer.hosts import family_of
from hdfsd.protocol.transfer.link_renewal import connect_promptly

_NEVER_RESET = "/imagetransfer"
"""The transfer of an image would start from the beginning, which takes longer than the back-off."""


class _Resolver(AbstractResolver):
    """The view of `io.resolver` that aiohttp needs."""

    def __init__(self, *, strict: bool) -> None:
        self._strict = strict

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_UNSPEC
    ) -> list[ResolveResult]:
        flags = socket.AI_NUMERICHOST | socket.AI_NUMERICSERV
        found, _ = await resolver.endpoints(host, port, strict=self._strict)
        return [
            ResolveResult(
                hostname=host, host=ip, port=its_port, family=family_of(ip), proto=0, flags=flags
            )
            for ip, its_port in found
        ]

    async def close(self) -> None:
        pass


class ClosingConnector(aiohttp.TCPConnector):
    def __init__(self, *, renews_links: bool = False, **options: Any) -> None:
        options.setdefault("resolver", _Resolver(strict=not renews_links))
        options.setdefault("use_dns_cache", False)
        super().__init__(**options)
        self._renews_links = renews_links
        self._unclosed: dict[asyncio.Future[None], asyncio.Transport] = {}
        """The open transports. Each key is the future that reports the end of its transport."""

    async def connect(self, *arguments: Any, **options: Any) -> Connection:
        url = (arguments[0] if arguments else options["req"]).url
        try:
            connection = await connect_promptly(
                partial(super().connect, *arguments, **options),
                partial(find_probe, url.raw_host, url.port),
            )
        except OSError:
            resolver.refuse(url.raw_host)
            raise
        protocol, transport = connection.protocol, connection.transport
        end = None if protocol is None else protocol.closed
        if end is not None and transport is not None and end not in self._unclosed:
            self._unclosed[end] = transport
            end.add_done_callback(self._forget)
            if self._renews_links and url.path != _NEVER_RESET:
                watch_link(transport, lambda: True)
        return connection

    def _forget(self, end: asyncio.Future[None]) -> None:
        del self._unclosed[end]
        if not end.cancelled():
            end.exception()  # The request reports a lost connection, so asyncio must not log it.

    async def close(self, *, abort_ssl: bool = False) -> None:
        await super().close(abort_ssl=abort_ssl)
        for transport in self._unclosed.values():
            transport.abort()
        await asyncio.sleep(0)  # The event loop closes the sockets in its next turn.

"""Adapter. HTTP with aiohttp (ports.http): streamed bodies, and only the headers that are given."""

from __future__ import annotations

import asyncio
import logging
import ssl
from collections.abc import AsyncIterator, Awaitable, Mapping
from dataclasses import replace
from functools import partial
from urllib.parse import urlsplit

import aiohttp
from aiohttp import web

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.http_limits import DEFAULT_LIMITS, HttpLimits
from hdfsd.base.config.web_addresses import TlsAddress
from hdfsd.base.errors import (
    ConfigError,
    ConnectFailed,
    DeadlineExceeded,
    KerberosFailed,
    OutcomeUnknown,
)
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import TOKEN_HEADER, Handler
from hdfsd.io.daemon_threads import in_daemon_thread
from hdfsd.io.http.connections import Connections
from hdfsd.io.http.connector import ClosingConnector
from hdfsd.io.http.exchange import SERVER_LOG, answering, delay_continue, only_given_headers
from hdfsd.io.http.listener import RealHttpListener
from hdfsd.io.http.negotiation import Negotiation, is_challenge
from hdfsd.io.http.spare_port import reclaimed
from hdfsd.io.listening import listen_at
from hdfsd.io.security.login import RealLogin, client_login
from hdfsd.io.security.web_tls import ClientTls, CurrentContext
from hdfsd.protocol.security.kerberos.causes import explained
from hdfsd.protocol.security.spnego import negotiate_offer, without_secrets

log = logging.getLogger(__name__)

CHUNK_BYTES = 1 << 18
READ_BYTES = 1 << 19
"""The size of the read buffer. When twice as many bytes of a body are unread, its sender has to
wait."""
HANDSHAKE_S = 10
"""The time limit for a TLS handshake. The limit on idle connections does not apply before the
handshake."""
CUT_S = 0.01
"""aiohttp's shutdown timeout. It is not 0, because aiohttp would then wait for every client,
however slow."""


class RealHttpServer:
    def __init__(
        self,
        tls: CurrentContext | None = None,
        limits: HttpLimits = DEFAULT_LIMITS,
        shutdown_ms: int = 0,
    ) -> None:
        """Creates a server that uses `tls` for TLS addresses. Running requests get `shutdown_ms` to
        end after the server has stopped listening."""
        self._shutdown_ms = shutdown_ms
        self._tls = tls
        self._limits = limits

    async def serve(
        self, address: Address, handler: Handler, second: Address | None = None
    ) -> RealHttpListener:
        limits = self._limits
        connections: Connections | None = None

        def used(protocol: web.RequestHandler) -> None:
            assert connections is not None
            connections.used(protocol)

        def opened_ns(protocol: web.RequestHandler) -> int:
            assert connections is not None
            # A connection that has ended already counts as old.
            return connections.opened_ns.get(protocol, 0)

        answer = answering(handler, limits.idle_ms, used, opened_ns)
        running: set[web.RequestHandler] = set()

        async def counted(request: web.Request) -> web.StreamResponse:
            connection = request.protocol
            running.add(connection)
            try:
                return await answer(request)
            finally:
                running.discard(connection)

        application = web.Application()
        application.router.add_route(
            "*",
            r"/{path:[\s\S]*}",
            counted,
            expect_handler=delay_continue,
        )
        application.on_response_prepare.append(only_given_headers)
        runner = web.AppRunner(
            application,
            access_log=None,
            shutdown_timeout=CUT_S,
            logger=SERVER_LOG,
            read_bufsize=READ_BYTES,
            keepalive_timeout=limits.idle_ms / 1000,
            max_line_size=limits.header_bytes_max,
            max_field_size=limits.header_bytes_max,
        )
        await runner.setup()
        assert runner.server is not None
        connections = Connections(runner.server, limits)
        listener = RealHttpListener(runner, connections, running, self._shutdown_ms)
        try:
            for wanted in filter(None, (address, second)):
                with reclaimed(wanted.port):
                    await self._open(listener, wanted)
        except BaseException:
            await listener.close()
            raise
        return listener

    async def _open(self, listener: RealHttpListener, address: Address) -> None:
        tls = None
        if isinstance(address, TlsAddress):
            if self._tls is None:
                raise ConfigError(f"{address}: there is no certificate for TLS")
            tls = self._tls
        sockets = await listen_at(address, self._limits.backlog)
        port = sockets[0].getsockname()[1]
        serve = partial(
            asyncio.get_running_loop().create_server,
            listener.new_connection,
            backlog=self._limits.backlog,
            ssl=tls,
            ssl_handshake_timeout=HANDSHAKE_S if tls else None,
        )
        try:
            listener.add(await serve(sock=sockets.pop(0)), replace(address, port=port), tls)
            while sockets:
                listener.add_further(await serve(sock=sockets.pop()))
        finally:
            for unused in sockets:
                unused.close()


class _CountedBody:
    """A request body that counts the pieces sent, which shows whether it still makes progress."""

    def __init__(self, body: AsyncIterator[bytes]) -> None:
        self._body = body
        self.pieces = 0

    async def chunks_sent(self) -> AsyncIterator[bytes]:
        async for piece in self._body:
            self.pieces += 1
            yield piece


class RealHttpReply:
    """A response whose body is still arriving (ports.http.HttpReply)."""

    def __init__(self, response: aiohttp.ClientResponse, read_ms: int) -> None:
        self._response = response
        self._read_ms = read_ms
        self._url = without_secrets(str(response.url))
        self.status = response.status
        self.reason = response.reason or ""
        self.headers: Mapping[str, str] = {k.lower(): v for k, v in response.headers.items()}

    @property
    def cookies(self) -> list[str]:
        """Returns the values of all Set-Cookie headers."""
        return self._response.headers.getall("Set-Cookie", [])

    @property
    def authenticate(self) -> str:
        """Returns the WWW-Authenticate header of SPNEGO, or ""."""
        return negotiate_offer(self._response.headers.getall("WWW-Authenticate", ()))

    async def chunks(self) -> AsyncIterator[bytes]:
        try:
            while True:
                async with asyncio.timeout(self._read_ms / 1000):
                    chunk = await self._response.content.read(CHUNK_BYTES)
                if not chunk:
                    return
                yield chunk
        except TimeoutError as error:
            raise DeadlineExceeded(f"{self._url}: no data in {self._read_ms} ms") from error
        except (aiohttp.ClientError, OSError) as error:
            raise OutcomeUnknown(f"{self._url}: the body was cut: {error}") from error

    async def close(self) -> None:
        self._response.close()


class RealHttpClient:
    """An HTTP client that creates its session at the first request, in the event loop that runs
    then."""

    def __init__(
        self,
        tls: ClientTls | None = None,
        login: RealLogin | None = None,
        *,
        renews_links: bool = False,
    ) -> None:
        """Creates a client. Without `tls`, it trusts the authorities that the operating system
        trusts. If `login` has Kerberos, the client authenticates with SPNEGO."""
        is_secure = login is not None and login.settings.kerberos
        self._negotiation = Negotiation(login) if login is not None and is_secure else None
        self._tls = tls
        self._renews_links = renews_links
        self._session: aiohttp.ClientSession | None = None

    async def request(
        self,
        method: str,
        url: str,
        *,
        headers: Mapping[str, str] | None = None,
        body: AsyncIterator[bytes] | None = None,
        connect_ms: int,
        read_ms: int,
    ) -> RealHttpReply:
        send = partial(self._send, method, url, body, connect_ms, read_ms)
        given, negotiation = dict(headers or {}), self._negotiation
        if negotiation is None or TOKEN_HEADER in given:
            return await send(given)
        parts = urlsplit(url)
        server = parts.scheme, parts.netloc
        # A body can be sent only once, so its request has a ticket without waiting for a challenge.
        if body is None:
            reply = await send(given | negotiation.cookie_for(server))
            negotiation.remember(server, reply.status, reply.cookies)
            if not is_challenge(reply.status, reply.authenticate):
                return reply
            await reply.close()
        shown = without_secrets(url)
        for may_repeat in (True, False):
            try:
                async with asyncio.timeout((connect_ms + read_ms) / 1000):
                    ticket = await in_daemon_thread(
                        partial(negotiation.ticket_for, parts.hostname or "")
                    )
            except TimeoutError:
                raise ConnectFailed(f"{shown}: the KDC does not answer") from None
            except KerberosFailed as error:
                if body is not None:  # The server was not asked yet, and may need no ticket.
                    reply = await send(given)
                    if not is_challenge(reply.status, reply.authenticate):
                        return reply
                    await reply.close()
                raise ConnectFailed(f"{shown}: {error.message}") from error
            reply = await send(given | ticket.headers)
            try:
                ticket.check(reply.status, reply.authenticate, was_asked=body is None)
            except KerberosFailed as error:
                await reply.close()
                raise OutcomeUnknown(f"{shown}: {error.message}") from error
            if not (may_repeat and negotiation.replaces(ticket, reply.status)):
                break
            await reply.close()
            if body is not None:
                raise ConnectFailed(f"{shown}: it has refused a ticket, which will be replaced")
        negotiation.remember(server, reply.status, reply.cookies)
        return reply

    async def _send(
        self,
        method: str,
        url: str,
        body: AsyncIterator[bytes] | None,
        connect_ms: int,
        read_ms: int,
        headers: Mapping[str, str],
    ) -> RealHttpReply:
        if self._session is None:
            self._session = aiohttp.ClientSession(
                auto_decompress=False,
                connector=ClosingConnector(
                    limit=0, force_close=True, renews_links=self._renews_links
                ),
                cookie_jar=aiohttp.DummyCookieJar(),
            )
        shown = without_secrets(url)
        timeout = aiohttp.ClientTimeout(
            total=None,
            connect=connect_ms / 1000,
            # aiohttp's read timeout would expire during a long upload, so `_while_progressing`
            # replaces it.
            sock_read=read_ms / 1000 if body is None else None,
        )
        watched = None if body is None else _CountedBody(body)
        context: ssl.SSLContext | bool = True
        if self._tls is not None and url.startswith("https:"):
            host = urlsplit(url).hostname or ""
            try:
                context = await asyncio.to_thread(self._tls.context, host)
            except ConfigError as error:
                raise ConnectFailed(f"{shown}: {error}") from error
        exchange = self._session.request(
            method,
            url,
            headers=headers,
            data=None if watched is None else watched.chunks_sent(),
            timeout=timeout,
            allow_redirects=False,
            ssl=context,
            skip_auto_headers=("User-Agent", "Accept", "Accept-Encoding", "Content-Type"),
        )
        try:
            if watched is None:
                response = await exchange
            else:
                response = await _while_progressing(exchange, watched, connect_ms, read_ms)
        except aiohttp.ClientConnectorCertificateError as error:
            action = f"{shown}: its certificate is not accepted"
            raise ConnectFailed(explained(action, str(error.certificate_error))) from error
        except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError) as error:
            raise ConnectFailed(f"{shown}: {without_secrets(str(error))}") from None
        except TimeoutError as error:
            raise DeadlineExceeded(f"{shown}: no answer in {read_ms} ms") from error
        except (aiohttp.ClientError, OSError) as error:
            raise OutcomeUnknown(f"{shown}: {without_secrets(str(error))}") from None
        return RealHttpReply(response, read_ms)

    async def close(self) -> None:
        if self._session is not None:
            await self._session.close()
            self._session = None


def http_client_of(conf: Configuration) -> RealHttpClient:
    """Returns the client of a command, with the user's ticket and trusted certificates."""
    return RealHttpClient(ClientTls(conf), client_login(conf))


async def _while_progressing(
    exchange: Awaitable[aiohttp.ClientResponse], body: _CountedBody, connect_ms: int, read_ms: int
) -> aiohttp.ClientResponse:
    """Waits for the response. Raises TimeoutError if it does not arrive and no further piece of the
    body is sent in time."""
    task = asyncio.ensure_future(exchange)
    wait_ms = connect_ms + read_ms
    try:
        while True:
            before = body.pieces
            done, _ = await asyncio.wait({task}, timeout=wait_ms / 1000)
            if done:
                return task.result()
            if body.pieces == before:
                raise TimeoutError
            wait_ms = read_ms
    finally:
        if not task.done():
            task.cancel()
            await asyncio.wait({task})

"""Adapter. Blocking HTTP requests for the shell, over connections that stay open.

The shell streams files through iterators and must start quickly, so it does not use aiohttp.
"""

from __future__ import annotations

import http.client
import socket
import ssl
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from functools import partial

from urllib3 import BaseHTTPResponse
from urllib3.connection import HTTPConnection
from urllib3.exceptions import HTTPError, IncompleteRead

from hdfsd.base.config.web_addresses import TlsAddress
from hdfsd.base.errors import ConfigError, ConnectFailed, OutcomeUnknown
from hdfsd.base.ids import Address
from hdfsd.client.fs.webhdfs.server_watch import Evidence, ServerWatch
from hdfsd.io.security.web_tls import ClientTls
from hdfsd.protocol.security.kerberos.causes import explained
from hdfsd.protocol.security.spnego import negotiate_offer, without_secrets
from hdfsd.protocol.transfer.hosts import connect_to

CHUNK_BYTES = 1 << 18
IDLE_CONNECTIONS_MAX = 4


class Exchange:
    """One request and its reply. Methods raise OutcomeUnknown if the connection fails."""

    def __init__(
        self,
        connection: HTTPConnection,
        address: Address,
        waiting: Callable[[], AbstractContextManager[None]] = nullcontext,
    ) -> None:
        """`waiting` encloses every wait for the server."""
        self._waiting = waiting
        self._connection = connection
        self._address = address
        self._reply: BaseHTTPResponse | None = None
        self.is_complete = False

    @contextmanager
    def _failures(self) -> Iterator[None]:
        try:
            with self._waiting():
                yield
        except (OSError, HTTPError, http.client.HTTPException) as error:
            raise OutcomeUnknown(f"{self._address}: {_reason(error)}") from error

    def start(
        self,
        method: str,
        target: str,
        headers: Mapping[str, str],
        body: Iterable[bytes] | None = None,
    ) -> None:
        """Sends the request, and its body in chunks."""
        with self._failures():
            self._connection.request(
                method, target, body, headers, preload_content=False, decode_content=False
            )

    def stop_watching(self) -> None:
        """Leaves the rest of the exchange to the time-outs."""
        self._waiting = nullcontext

    @property
    def reply(self) -> BaseHTTPResponse:
        """Waits for the status and the headers."""
        if self._reply is None:
            with self._failures():
                self._reply = self._connection.getresponse()
        return self._reply

    @property
    def authentication(self) -> tuple[int, str]:
        """Returns the status, and the WWW-Authenticate header of SPNEGO or ""."""
        return self.reply.status, negotiate_offer(self.reply.headers.getlist("WWW-Authenticate"))

    def body(self) -> Iterator[bytes]:
        """Yields the body of the reply."""
        reply = self.reply
        while True:
            with self._failures():
                chunk = reply.read(CHUNK_BYTES)
            if not chunk:
                break
            yield chunk
        self.is_complete = True

    def close_reply(self) -> None:
        if self._reply is not None:
            self._reply.close()


class HttpConnections:
    """The connections of one thread."""

    def __init__(self, tls: ClientTls, connect_ms: int, read_ms: int, silence_ms: int = 0) -> None:
        """Takes the time limits for connecting and reading, where 0 means no limit, and
        hdfsd.client.silence.timeout."""
        self._watch = ServerWatch(silence_ms) if silence_ms else None
        self._tls = tls
        self._connect_s = connect_ms / 1000 or None
        self._read_s = read_ms / 1000 or None
        self._idle: dict[Address, HTTPConnection] = {}

    @contextmanager
    def exchange(self, address: Address, evidence: Evidence | None = None) -> Iterator[Exchange]:
        """Provides a connection for one request. Raises ConnectFailed, or ConfigError for an
        untrusted certificate. With `evidence`, the request fails early if its server is lost."""
        watch = self._watch if evidence is not None else None
        connection = self._reused(address) or self._connect(address, watch)
        exchange = Exchange(connection, address)
        if watch is not None and evidence is not None:
            waiting = partial(watch.waiting, address, connection.sock, evidence)
            exchange = Exchange(connection, address, waiting)
        try:
            yield exchange
        finally:
            exchange.close_reply()
            if exchange.is_complete and not connection.is_closed and address not in self._idle:
                self._idle[address] = connection
            else:
                connection.close()
            if len(self._idle) > IDLE_CONNECTIONS_MAX:
                self._idle.pop(next(iter(self._idle))).close()

    def _reused(self, address: Address) -> HTTPConnection | None:
        connection = self._idle.pop(address, None)
        if connection is not None and not connection.is_connected:
            connection.close()  # The server has closed its end.
            return None
        return connection

    def is_lost(self, address: Address) -> bool:
        return self._watch is not None and self._watch.is_lost(address)

    def _connect(self, address: Address, watch: ServerWatch | None) -> HTTPConnection:
        """Opens the socket itself, because the watch must see the TLS handshake."""
        host, port = address.host, address.port
        context = self._tls.context(host) if isinstance(address, TlsAddress) else None
        connection = HTTPConnection(host, port, timeout=self._read_s)
        try:
            with ExitStack() as setup:
                opener = connect_to if watch is None else partial(watch.connect, setup)
                connection.sock = sock = opener((host, port), self._connect_s)
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                if context is not None:
                    connection.sock = context.wrap_socket(sock, server_hostname=host)
        except (OSError, UnicodeError) as error:
            connection.close()
            if isinstance(error, ssl.SSLCertVerificationError):
                raise ConfigError(explained(str(address), _reason(error))) from error
            raise ConnectFailed(f"{address}: {_reason(error)}") from error
        return connection

    def close(self) -> None:
        if self._watch is not None:
            self._watch.close()
        while self._idle:
            with suppress(OSError):
                self._idle.popitem()[1].close()


def _reason(error: BaseException) -> str:
    if isinstance(error, HTTPError):
        error = error.__cause__ or error
    if isinstance(error, IncompleteRead):
        return f"the reply ends {error.expected} bytes early"
    if isinstance(error, http.client.IncompleteRead):
        return "the reply ends too early"
    if type(error) is http.client.BadStatusLine:
        return "the reply is not HTTP: check the port and the scheme"
    return getattr(error, "strerror", None) or without_secrets(str(error))

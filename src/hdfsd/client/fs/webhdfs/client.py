"""Adapter. Requests to WebHDFS or HttpFS, with their redirects, retries and failovers."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from string import punctuation
from typing import Any
from urllib.parse import parse_qs, quote, urlencode, urlsplit

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.webhdfs_client import WebHdfsClientSettings
from hdfsd.base.config.web_addresses import TlsAddress, web_address
from hdfsd.base.errors import HdfsdError, IOFault, LinkError, OutcomeUnknown, PeerError, RemoteFault
from hdfsd.base.ids import Address
from hdfsd.client.fs.webhdfs import replies as webhdfs_replies
from hdfsd.client.fs.webhdfs.blocking_http import Exchange, HttpConnections
from hdfsd.client.fs.webhdfs.retries import DataNodeFailed, Retries, is_repeatable
from hdfsd.client.fs.webhdfs.server_watch import Evidence
from hdfsd.io.http.negotiation import Negotiation, is_challenge
from hdfsd.io.security.login import RealLogin, client_login
from hdfsd.io.security.web_tls import ClientTls
from hdfsd.protocol.security.spnego import without_secrets
from hdfsd.protocol.security.tokens.encoding import (
    HDFS_KIND,
    SWEBHDFS_KIND,
    WEBHDFS_KIND,
    to_url_string,
)
from hdfsd.protocol.wire.hadoop_versions import explained_operation

Parameters = Mapping[str, object]
"""The parameters of a request. A value of None is left out, and a list repeats its parameter."""
PREFIX = "/webhdfs/v1"
REDIRECT = 307
UPLOAD_HEADERS = {"Content-Type": "application/octet-stream"}


@dataclass(slots=True)
class _Request:
    method: str
    operation: str
    path: str
    parameters: Parameters
    excluded: set[str] = field(default_factory=set)
    """The hosts of DataNodes that have failed."""
    datanode: Address | None = None
    """The server to which the last attempt was redirected."""
    is_patient: bool = False
    """Whether no other DataNode is left, so that a silent one gets the whole time-out."""


def _ended(chunks: Iterator[bytes], failures: list[Exception]) -> Iterator[bytes]:
    """Ends a body properly if its source fails, because only then does the server close the file.
    The source's error is added to `failures`."""
    try:
        yield from chunks
    except Exception as error:  # noqa: BLE001
        failures.append(error)


def _token_for(
    login: RealLogin, scheme: str, authority: str, servers: Sequence[Address]
) -> str | None:
    """Returns the process's token for a URI, if it has one. A NameNode also accepts the token that
    it has issued over RPC."""
    if not login.holds_tokens:
        return None
    kind = SWEBHDFS_KIND if scheme == "swebhdfs" else WEBHDFS_KIND
    token = login.find_token(kind, f"ha-{scheme}:{authority}")
    for server in servers:
        token = token or login.find_token(kind, *login.token_services(server))
    token = token or login.find_token(HDFS_KIND, f"ha-hdfs:{authority}")
    return None if token is None else to_url_string(token)


class WebHdfsClient:
    """The client of one thread for one URI. Methods raise HdfsdError."""

    def __init__(self, conf: Configuration, scheme: str, authority: str, user: str) -> None:
        self._settings = settings = WebHdfsClientSettings.of_uri(conf, scheme, authority)
        self._connections = HttpConnections(
            ClientTls(conf), settings.connect_ms, settings.read_ms, settings.silence_ms
        )
        self._current = 0
        login = client_login(conf)
        self._negotiation = Negotiation(login) if login.settings.kerberos else None
        self._token = _token_for(login, scheme, authority, settings.servers)
        self._names = {
            "user.name": None if login.settings.kerberos else login.real_user or user,
            "doas": user if login.real_user else None,
        }

    def close(self) -> None:
        self._connections.close()

    def ask[T](
        self,
        method: str,
        operation: str,
        path: str,
        convert: Callable[[Any], T],
        parameters: Parameters | None = None,
    ) -> T:
        """Returns the converted JSON of the reply; `convert` gets None for an empty reply."""
        request, retries = _Request(method, operation, path, parameters or {}), self._retries()
        while True:
            try:
                with self._answered(request) as exchange:
                    body = b"".join(exchange.body())
                break
            except RemoteFault as fault:
                self._recover(request, retries, explained_operation(operation, fault))
            except HdfsdError as error:
                if isinstance(error, OutcomeUnknown) and not is_repeatable(method, operation):
                    raise OutcomeUnknown(f"{error}; {operation} may have taken effect") from error
                self._recover(request, retries, error)
        try:
            return convert(json.loads(body) if body else None)
        except (KeyError, TypeError, ValueError) as error:
            raise PeerError(
                f"{self._server}: the reply to {operation} is not that of WebHDFS: {error!r}"
            ) from error

    def change(self, method: str, operation: str, path: str, parameters: Parameters) -> None:
        """Sends a request that has no result."""
        self.ask(method, operation, path, lambda reply: None, parameters)

    def download(self, path: str, start: int) -> Iterator[bytes]:
        """Yields a file from `start` on. A broken transfer continues where it ended."""
        request, retries = _Request("GET", "OPEN", path, {}), self._retries()
        while True:
            at = min(start, self._last_offset(path)) if start else 0
            request.parameters = {"offset": at}
            try:
                with self._answered(request) as exchange:
                    for chunk in exchange.body():
                        at += len(chunk)
                        if at > start:
                            yield chunk[start - at :]
                            start, retries = at, self._retries()
                return
            except HdfsdError as error:
                self._recover(request, retries, error)

    def length(self, path: str) -> int:
        """Returns the length of a file, including the flushed bytes that its status does not
        count."""
        start = self._last_offset(path)
        return start + sum(map(len, self.download(path, start)))

    def _last_offset(self, path: str) -> int:
        """Returns the offset of a file's last byte. NameNodes refuse a later offset, even if a
        writer has flushed more."""
        length = self.ask("GET", "GETFILESTATUS", path, lambda r: int(r["FileStatus"]["length"]))
        return max(0, length - 1)

    def upload(
        self, method: str, operation: str, path: str, chunks: Iterator[bytes], given: Parameters
    ) -> None:
        """Sends the content of a file. Once that has begun, the request is not repeated."""
        request, retries = _Request(method, operation, path, given), self._retries()
        with ExitStack() as stack:
            while True:
                try:
                    with self._at_server(request) as first:
                        target = self._redirect(request, first)
                    assert request.datanode is not None
                    headers = {
                        **self._headers(method),
                        **self._upload_proof(request.datanode, target),
                    }
                    evidence = Evidence.MACHINE if self._has_other(request) else None
                    exchange = stack.enter_context(
                        self._connections.exchange(request.datanode, evidence)
                    )
                    exchange.stop_watching()  # The content can't be sent again.
                    break
                except HdfsdError as error:
                    self._recover(request, retries, error)
            failures: list[Exception] = []
            try:
                self._send(request, exchange, target, headers, _ended(chunks, failures))
                self._check(request, exchange)
                b"".join(exchange.body())
            except HdfsdError:
                if not failures:
                    raise
            if failures:
                raise failures[0]

    def _send(
        self,
        request: _Request,
        exchange: Exchange,
        target: str,
        headers: dict[str, str],
        body: Iterator[bytes],
    ) -> None:
        try:
            exchange.start(request.method, target, headers | UPLOAD_HEADERS, body)
        except LinkError as error:
            if not isinstance(error.__cause__, TimeoutError):
                # A server that refuses the file replies, and closes the connection.
                with suppress(LinkError):
                    self._check(request, exchange)
            raise

    @property
    def _server(self) -> Address:
        return self._settings.servers[self._current]

    def _retries(self) -> Retries:
        return Retries(self._settings)

    def _recover(self, request: _Request, retries: Retries, error: HdfsdError) -> None:
        """Prepares the next attempt, or raises the error."""
        cause = error
        if request.datanode is not None and isinstance(error, LinkError):
            request.excluded.add(request.datanode.host)
            cause = DataNodeFailed()
        elif request.datanode is None and request.excluded and type(error) is IOFault:
            # No other DataNode can serve the request, so the excluded ones get another chance.
            request.excluded.clear()
            request.is_patient = True
            cause = DataNodeFailed()
        retry = retries.after(cause)
        if retry is None:
            raise error
        if retry.at_next_server:
            servers = self._settings.servers
            order = [(self._current + step) % len(servers) for step in range(1, len(servers) + 1)]
            self._current = min(order, key=lambda at: self._connections.is_lost(servers[at]))
        time.sleep(retry.delay_ms / 1000)

    @contextmanager
    def _at_server(self, request: _Request) -> Iterator[Exchange]:
        request.datanode = None
        uses_token = self._token and not request.operation.endswith("DELEGATIONTOKEN")
        given = {
            "op": request.operation,
            **self._names,
            **({"delegation": self._token, "doas": None} if uses_token else {}),
            "excludedatanodes": ",".join(sorted(request.excluded)) or None,
            **request.parameters,
        }
        texts = {
            name: str(value).lower() if isinstance(value, bool) else value
            for name, value in given.items()
            if value is not None
        }
        try:
            target = f"{PREFIX}{quote(request.path)}?{urlencode(texts, True, quote_via=quote)}"
        except UnicodeEncodeError as error:
            raise HdfsdError(f"{error.object!a}: HDFS has no names that are not UTF-8") from None
        has_other = len(self._settings.servers) > 1
        with self._sent(self._server, request.method, target, has_other) as exchange:
            yield exchange

    @contextmanager
    def _sent(
        self, server: Address, method: str, target: str, has_other: bool
    ) -> Iterator[Exchange]:
        """Sends a request without a body, and repeats it with a ticket if the server asks.
        `has_other` says that another server could take the request."""
        evidence = Evidence.PROCESS if method == "GET" else Evidence.MACHINE
        connected = partial(self._connections.exchange, server, evidence if has_other else None)
        headers, negotiation = self._plain_headers(method), self._negotiation
        cookie = {} if negotiation is None else negotiation.cookie_for(server)
        with connected() as exchange:
            exchange.start(method, target, headers | cookie)
            if negotiation is None or not is_challenge(*exchange.authentication):
                yield exchange
                return
            negotiation.remember(server, exchange.reply.status, ())
            b"".join(exchange.body())
        for may_repeat in (True, False):
            ticket = negotiation.ticket_for(server.host)
            with connected() as exchange:
                exchange.start(method, target, headers | ticket.headers)
                ticket.check(*exchange.authentication, was_asked=True)
                reply = exchange.reply
                if may_repeat and negotiation.replaces(ticket, reply.status):
                    b"".join(exchange.body())
                    continue
                negotiation.remember(server, reply.status, reply.headers.getlist("Set-Cookie"))
                yield exchange
                return

    def _upload_proof(self, server: Address, target: str) -> Mapping[str, str]:
        """Returns the credentials of a request whose body can't be repeated after a challenge. A
        DataNode finds a token in the URL, and a gateway gets a new ticket."""
        if self._negotiation is None or "delegation" in parse_qs(target.partition("?")[2]):
            return {}
        return self._negotiation.ticket_for(server.host).headers

    @contextmanager
    def _answered(self, request: _Request) -> Iterator[Exchange]:
        """Makes one attempt of a request without a body, up to the headers of a good reply."""
        with self._at_server(request) as exchange:
            if exchange.reply.status != REDIRECT:
                self._check(request, exchange)
                yield exchange
                return
            target = self._redirect(request, exchange)
        assert request.datanode is not None
        with self._sent(
            request.datanode, request.method, target, self._has_other(request)
        ) as exchange:
            self._check(request, exchange)
            yield exchange

    def _has_other(self, request: _Request) -> bool:
        """Returns whether another DataNode may replace the one that the request was redirected to.
        A gateway redirects to itself."""
        return not request.is_patient and request.datanode != self._server

    def _redirect(self, request: _Request, exchange: Exchange) -> str:
        """Records the server that the reply names, and returns the path and query for it."""
        if exchange.reply.status != REDIRECT:
            raise self._fault(request, exchange)
        b"".join(exchange.body())
        location = exchange.reply.headers.get("Location", "")
        allowed = ("https",) if isinstance(self._server, TlsAddress) else ("http", "https")
        try:
            url = urlsplit(location)
            if url.scheme not in allowed:
                raise ValueError(f"it must begin with {' or '.join(allowed)}")
            address = Address.parse(url.netloc, 443 if url.scheme == "https" else 80)
        except ValueError as error:
            problem = without_secrets(f"{self._server} redirects to {location!r}: {error}")
            raise PeerError(problem) from None
        request.datanode = web_address(address.host, address.port, tls=url.scheme == "https")
        # http.client reads the bytes of a header as Latin-1.
        return quote(f"{url.path}?{url.query}", safe=punctuation, encoding="latin-1")

    def _check(self, request: _Request, exchange: Exchange) -> None:
        if not 200 <= exchange.reply.status < 300:
            raise self._fault(request, exchange)

    @staticmethod
    def _fault(request: _Request, exchange: Exchange) -> RemoteFault:
        reply, body = exchange.reply, b"".join(exchange.body())
        return webhdfs_replies.fault(
            reply.status, reply.reason or "", body, f"op={request.operation}"
        )

    def _headers(self, method: str) -> dict[str, str]:
        csrf = self._settings.csrf
        return {csrf.header: '""'} if csrf.enabled and method not in csrf.ignored_methods else {}

    def _plain_headers(self, method: str) -> dict[str, str]:
        return self._headers(method) | ({"Content-Length": "0"} if method != "GET" else {})

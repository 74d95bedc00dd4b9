"""Adapter. Connections to ZooKeeper servers, with the timeouts of Java's client (ClientCnxn).

A session survives the loss of its server if another server is reached within the session timeout.
So each server gets an equal share of that time to connect, a connection on which nothing arrives is
dropped after two thirds of it, and the servers are tried in turn, the lost one last. kazoo alone
would give each server the whole session timeout, and choose the next one at random.

A new connection costs a session nothing, so no connection waits in TCP's back-off: a server whose
machine has stopped answering is left early.
"""

from __future__ import annotations

import errno
import logging
import random
import socket
import ssl
import time
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from typing import Any

from kazoo.client import KazooClient
from kazoo.handlers.threading import SequentialThreadingHandler
from kazoo.protocol import connection

from hdfsd.base.ids import Address
from hdfsd.io import resolver
from hdfsd.io.tcp_links import send_keepalives
from hdfsd.protocol.transfer.stuck_links import CHECK_MS
from hdfsd.protocol.transfer.tcp_state import link_state
from hdfsd.protocol.transfer.threads import AnyThread, start_thread

log = logging.getLogger(__name__)

HURRIED_PAUSE = 0.05
"""The share of the usual pause between attempts that is kept while a server is avoided."""
OPENING_S_MAX = 1.25
"""The time limit of TCP's handshake. It allows one repetition; the next would follow 2 s later."""

Ready = tuple[Sequence[Any], Sequence[Any], Sequence[Any]]


def shuffled(quorum: str) -> tuple[str, int]:
    """Returns `host:port,…[/chroot]` with its servers in random order, and the number of servers.
    This spreads clients over the servers; a session keeps its order."""
    listed, slash, chroot = quorum.partition("/")
    servers = [server.strip() for server in listed.split(",") if server.strip()]
    random.shuffle(servers)
    return ",".join(servers) + slash + chroot, len(servers)


class ResolvingConnection(connection.ConnectionHandler):  # type: ignore[misc]
    """kazoo's connection, with the addresses of `io.resolver`. kazoo alone would wait for a look-up
    of every server before it tries the first."""

    def __init__(self, client: KazooClient) -> None:
        """Replaces the client's connection."""
        super().__init__(client, client._connection.retry_sleeper, client.logger)
        client._connection = self

    def _expand_client_hosts(self) -> list[tuple[str, str, int]]:
        """Returns the name, address and port of each server, before each round of attempts."""
        servers, found = [(host.strip(), port) for host, port in self.client.hosts], []
        for host, _ in servers:
            resolver.refuse(host)  # This starts all look-ups at once.
        for host, port in servers:
            try:
                found += [(host, ip, port) for ip in resolver.addresses(host, patient=False)]
            except OSError as error:
                self.handler.complaint = f"{host} can't be resolved: {error}"
                self.logger.warning("%s", self.handler.complaint)
        return found


class ConnectionHandler(SequentialThreadingHandler):  # type: ignore[misc]
    """A handler for kazoo's threads that opens and monitors the connections itself.

    TLS needs our own context: kazoo's would also trust the system's certificates, and reads private
    keys only from files.
    """

    def __init__(
        self, *, session_timeout_ms: int, servers: int, tls: ssl.SSLContext | None = None
    ) -> None:
        super().__init__()
        self._session_s = session_timeout_ms / 1000
        self._connect_s = self._session_s / max(servers, 1)
        self._tls = tls
        self._connection: socket.socket | None = None
        self._server = ("", 0)
        """The host name and port of the current connection."""
        self._ip = ""
        self._heard_s = 0.0
        """When data last arrived (monotonic clock)."""
        self._asked_s: float | None = None
        """When the first request after the last received data was sent."""
        self.complaint = ""
        """Why the last attempt to connect failed."""
        self.before_ping: Callable[[], None] = lambda: None
        """The function that kazoo's thread calls before it renews an idle session."""
        self._avoided: Collection[Address] = ()
        self._connecting: tuple[Address, socket.socket] | None = None
        """The server and the socket of the last attempt to connect."""

    def avoid(self, servers: Collection[Address]) -> None:
        """Ends a connection to one of these servers, and opens none until the next call. Any thread
        may call this method."""
        self._avoided = servers
        if self.server in servers:
            self.leave()

    @property
    def server(self) -> Address | None:
        """The server of the current connection, or of the last attempt to connect."""
        connecting = self._connecting
        return None if connecting is None else connecting[0]

    def leave(self) -> None:
        """Ends the current connection, so that the session moves to the next server."""
        if (connecting := self._connecting) is not None:
            with suppress(OSError):
                # The method of SSLSocket would also discard the state that kazoo's thread uses.
                socket.socket.shutdown(connecting[1], socket.SHUT_RDWR)

    def sleep_func(self, seconds: float) -> None:
        """Pauses between two rounds of attempts to connect. While a server is lost, the others may
        be electing a leader and a takeover waits for them, so the pauses are short."""
        time.sleep(seconds * HURRIED_PAUSE if self._avoided else seconds)

    def spawn(self, work: Callable[..., object], *arguments: object) -> AnyThread:
        return start_thread("kazoo", work, *arguments)

    def create_connection(self, address: tuple[str, int], hostname: str, **_: Any) -> socket.socket:
        """Connects to one address of a server. Raises OSError."""
        ip, port = address
        if self._server == (hostname, port) and self._ip != ip:
            # kazoo tries all addresses of a host in a row. After the loss of a server, its other
            # addresses would only waste time: they lead to the same machine.
            raise ConnectionAbortedError(
                errno.ECONNABORTED, f"{hostname}:{port} was lost at {self._ip}"
            )
        self._server, self._ip = ("", 0), ""
        if Address(hostname, port) in self._avoided:
            raise ConnectionAbortedError(errno.ECONNABORTED, f"{hostname}:{port} does not answer")
        try:
            self._connection = self._connect(address, hostname)
        except OSError as error:
            self.complaint = f"{'TLS with ' if self._tls else ''}{hostname}:{port}: {error}"
            log.warning("ZooKeeper: %s", self.complaint)
            raise
        self._server, self._ip = (hostname, port), ip
        self._heard_s, self._asked_s = time.monotonic(), None
        return self._connection

    def _connect(self, address: tuple[str, int], hostname: str) -> socket.socket:
        end_s = time.monotonic() + self._connect_s
        server = Address(hostname, address[1])
        plain = socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET)
        self._connecting = server, plain
        try:
            plain.settimeout(min(self._connect_s, OPENING_S_MAX))
            plain.connect(address)
            plain.settimeout(self._connect_s)
            send_keepalives(plain)
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if self._tls is None:
                return plain
            plain.settimeout(max(end_s - time.monotonic(), 0.001))
            secure = self._tls.wrap_socket(plain, server_hostname=hostname)
            self._connecting = server, secure
            return secure
        except OSError:
            plain.close()
            raise

    def select(
        self,
        readers: Sequence[Any],
        writers: Sequence[Any],
        others: Sequence[Any],
        timeout: float | None = None,
    ) -> Ready:
        """Waits like select.select, but raises TimeoutError if the server has been silent for too
        long. kazoo itself would notice only by a ping, which every request postpones."""
        now_s = time.monotonic()
        if self._connection in writers and self._asked_s is None:
            self._asked_s = now_s
        end_s = None
        if self._connection in readers and self._asked_s is not None:
            # A server may grant a longer session than requested, and is then pinged less often:
            # silence before the request means nothing.
            end_s = max(
                self._heard_s + self._session_s * 2 / 3, self._asked_s + self._session_s / 3
            )
            left_s = max(end_s - now_s, 0.0)
            timeout = left_s if timeout is None else min(timeout, left_s)
            ready = self._await_reply(readers, writers, others, now_s + timeout)
        else:
            ready = super().select(readers, writers, others, timeout)
        now_s = time.monotonic()
        if self._connection in ready[0]:
            self._heard_s, self._asked_s = now_s, None
        elif end_s is not None and now_s >= end_s:
            raise self._silence()
        elif not any(ready):
            self.before_ping()
        return ready

    def _await_reply(
        self, readers: Sequence[Any], writers: Sequence[Any], others: Sequence[Any], end_s: float
    ) -> Ready:
        while True:
            left_s = max(end_s - time.monotonic(), 0.0)
            ready: Ready = super().select(readers, writers, others, min(left_s, CHECK_MS / 1000))
            if any(ready) or left_s <= CHECK_MS / 1000:
                return ready
            state = None if self._connection is None else link_state(self._connection)
            if state is not None and state.is_interrupted:
                raise self._silence()

    def _silence(self) -> TimeoutError:
        return TimeoutError(errno.ETIMEDOUT, f"{self._server[0]}:{self._server[1]} does not answer")

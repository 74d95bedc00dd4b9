"""Adapter. TCP over the running event loop (ports.network)."""

from __future__ import annotations

import asyncio
import errno
import logging
import os
import socket
import weakref
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial

from hdfsd.base.errors import ConnectFailed, HostUnknown
from hdfsd.base.ids import Address
from hdfsd.base.ports.login import Login
from hdfsd.base.ports.network import NO_HOST
from hdfsd.io import resolver
from hdfsd.io.http.spare_port import reclaimed
from hdfsd.io.listening import listen_at
from hdfsd.io.shared_names import look_up_shared_name
from hdfsd.io.tcp_links import find_probe, watch_link
from hdfsd.protocol.transfer.hosts import family_of, is_redirected
from hdfsd.protocol.transfer.link_renewal import connect_promptly

log = logging.getLogger(__name__)

BACKLOG = 1024
BEGINNING_MAX = 16
"""The maximum number of accepted connections whose protocols have not started.
rpc.connection_budget does not count them yet."""
ACCEPT_PAUSE_S = 0.5
"""The pause after an accept that failed for lack of file descriptors or memory."""
CONFIRM_S = 0.5
"""The time between two checks of an address that the name service has not confirmed."""
_WRONG_SOURCE = (errno.EINVAL, errno.EADDRNOTAVAIL, errno.ENETUNREACH, errno.EAFNOSUPPORT)
_SOCKET_OPTIONS = (
    (socket.IPPROTO_TCP, socket.TCP_NODELAY, 1),
    (socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1),
    (socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 30),
    (socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 10),
    (socket.IPPROTO_TCP, socket.TCP_KEEPCNT, 3),
)
"""The socket options with which the loss of a peer's machine is noticed after about a minute."""
_Endpoints = Sequence[tuple[str, int]]


class TcpListener:
    """The listening sockets of one port, and the connections that they have accepted.

    It accepts as soon as a socket is readable instead of awaiting loop.sock_accept: if the caller
    is cancelled at the moment of an accept, that connection is lost and stays open.
    """

    def __init__(
        self,
        listening: socket.socket,
        address: Address,
        factory: Callable[[], asyncio.Protocol],
        further: Sequence[socket.socket] = (),
    ) -> None:
        self._sockets = [listening, *further]
        self._address = address
        self._factory = factory
        self._loop = asyncio.get_running_loop()
        self._accepted: weakref.WeakSet[asyncio.Transport] = weakref.WeakSet()
        self._beginning: dict[asyncio.Task[None], None] = {}
        self._pause: asyncio.TimerHandle | None = None
        self._watch()

    @property
    def address(self) -> Address:
        return self._address

    async def close(self) -> None:
        """Closes the sockets and aborts their connections. A second call does nothing."""
        if self._sockets[0].fileno() < 0:
            return
        self._stop_watching()
        for listening in self._sockets:
            listening.close()
        await asyncio.gather(*self._beginning)
        for transport in list(self._accepted):
            transport.abort()

    def _watch(self) -> None:
        for listening in self._sockets:
            listening.setblocking(False)
            self._loop.add_reader(listening, self._accept, listening)

    def _stop_watching(self) -> None:
        if self._pause is not None:
            self._pause.cancel()
        for listening in self._sockets:
            self._loop.remove_reader(listening)

    def _accept(self, listening: socket.socket) -> None:
        for _ in range(BEGINNING_MAX - len(self._beginning)):
            try:
                accepted, _ = listening.accept()
            except BlockingIOError, InterruptedError, ConnectionAbortedError:
                return
            except OSError as error:
                log.warning("can't accept connections on %s: %s", self._address, error)
                self._stop_watching()
                self._pause = self._loop.call_later(ACCEPT_PAUSE_S, self._watch)
                return
            task = self._loop.create_task(self._begin(accepted))
            self._beginning[task] = None
            task.add_done_callback(lambda done: self._beginning.pop(done, None))

    async def _begin(self, accepted: socket.socket) -> None:
        try:
            accepted.setblocking(False)
            _set_options(accepted)
            transport, _ = await self._loop.connect_accepted_socket(self._factory, accepted)
        except OSError as error:
            # The peer may have closed the connection already.
            log.info(
                "a connection to %s was closed before it could be used: %s", self._address, error
            )
            accepted.close()
        else:
            self._accepted.add(transport)


class TcpNetwork:
    """The real network."""

    def __init__(
        self, login: Login | None = None, *, renews_links: bool = False, family: int | None = None
    ) -> None:
        """Daemons set `renews_links`, because they can safely repeat the calls of a connection that
        is reset. If the name service reports a name as unknown, their connections use the addresses
        that it had before. If a name has addresses of `family`, connections use only those."""
        self.login = login
        self._renews_links = renews_links
        self._family = family
        self._has_warned = False

    async def listen(
        self, address: Address, factory: Callable[[], asyncio.Protocol]
    ) -> TcpListener:
        with reclaimed(address.port):
            first, *further = await listen_at(address, BACKLOG, may_be_dual=True)
        return TcpListener(first, Address(address.host, first.getsockname()[1]), factory, further)

    async def hosts_of(self, name: str, *, by_name: bool = True) -> Sequence[str]:
        return await look_up_shared_name(name, by_name=by_name)

    async def look_up(self, host: str) -> bool:
        """Implements ports.network.look_up."""
        if NO_HOST in host or is_redirected(host):
            return True
        try:
            return (await resolver.locate(host, patient=False)).is_confirmed
        except OSError:
            return False

    async def connect[P: asyncio.BaseProtocol](
        self, address: Address, factory: Callable[[], P], *, deadline_ms: int
    ) -> P:
        if NO_HOST in address.host:
            name = address.host.partition(NO_HOST)[0]
            raise HostUnknown(f"{address}: it is missing among the addresses of {name}")
        try:
            async with asyncio.timeout(deadline_ms / 1000):
                transport, protocol = await connect_promptly(
                    partial(self._connect, address, factory),
                    partial(find_probe, address.host, address.port),
                )
        except TimeoutError:
            resolver.refuse(address.host)
            raise ConnectFailed(f"{address}: no connection in {deadline_ms} ms") from None
        except socket.gaierror as error:
            raise HostUnknown(f"{address}: {error.strerror}") from error
        except OSError as error:
            raise ConnectFailed(f"{address}: {_reason([error])}") from error
        connected = transport.get_extra_info("socket")
        if connected is not None:
            with suppress(OSError):  # The peer has reset it already, and the protocol knows that.
                _set_options(connected)
        if self._renews_links and (awaits_reply := getattr(protocol, "awaits_reply", None)):
            watch_link(transport, awaits_reply)
        return protocol

    async def _connect[P: asyncio.BaseProtocol](
        self, address: Address, factory: Callable[[], P]
    ) -> tuple[asyncio.Transport, P]:
        found, is_confirmed = await resolver.endpoints(
            address.host, address.port, strict=not self._renews_links
        )
        transport, protocol = await self._connect_to_first(address, found, factory)
        if not is_confirmed:
            _end_if_moved(transport, address.host, [ip for ip, _ in found])
        return transport, protocol

    def _of_own_family(self, host: str, found: _Endpoints) -> _Endpoints:
        own = [(ip, port) for ip, port in found if family_of(ip) == self._family]
        if self._family is not None and not own and not self._has_warned:
            self._has_warned = True
            log.warning(
                "%s has only the version of IP at which this daemon does not listen, so it will"
                " announce a wrong address: listen at %s instead",
                host,
                "[::]" if self._family == socket.AF_INET else "0.0.0.0",
            )
        return own or found

    async def _connect_to_first[P: asyncio.BaseProtocol](
        self, address: Address, found: _Endpoints, factory: Callable[[], P]
    ) -> tuple[asyncio.Transport, P]:
        found = self._of_own_family(address.host, found)
        source = "" if self.login is None else await self.login.source_address()
        errors: list[OSError] = []
        preferred = family_of(source or found[0][0])
        for ip, port in sorted(found, key=lambda one: family_of(one[0]) != preferred):
            connect = partial(asyncio.get_running_loop().create_connection, factory, ip, port)
            try:
                if source and family_of(source) == family_of(ip):
                    try:
                        return await connect(local_addr=(source, 0))
                    except OSError as error:
                        # The source may be 127.0.1.1, which Debian gives the machine's name.
                        if error.errno not in _WRONG_SOURCE:
                            raise
                return await connect()
            except OSError as error:
                errors.append(error)
        resolver.refuse(address.host)
        raise ConnectFailed(f"{address}: {_reason(errors)}") from errors[0]


def _end_if_moved(transport: asyncio.Transport, host: str, old_ips: Sequence[str]) -> None:
    """Ends a connection that was made to a host's earlier address, as soon as the name service
    shows that the host no longer has it. Another daemon may have that address now, and could keep
    the connection open for good."""
    peer = transport.get_extra_info("peername")
    if transport.is_closing() or not peer:
        return
    if not (ips := resolver.confirmed(host)):
        asyncio.get_running_loop().call_later(CONFIRM_S, _end_if_moved, transport, host, old_ips)
    elif set(ips) != set(old_ips) and peer[0] not in ips:
        log.info("%s has moved from %s to %s; replacing the connection", host, peer[0], ips[0])
        transport.abort()


def _reason(errors: Sequence[OSError]) -> str:
    """Returns the system's texts for failed connections, such as `Connection refused`. asyncio
    replaces them with its own."""
    texts = (os.strerror(one.errno) if one.errno and one.errno > 0 else str(one) for one in errors)
    return "; ".join(dict.fromkeys(texts))


def _set_options(connected: socket.socket) -> None:
    for level, option, value in _SOCKET_OPTIONS:
        connected.setsockopt(level, option, value)

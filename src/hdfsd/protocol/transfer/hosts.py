"""Adapter. The one rule for names with several addresses, and the data path's way to resolve them.

A daemon listens at every address of a name that its machine has. Connections try IPv4 first, as in
Java. `0.0.0.0` stands for all addresses of IPv4, and `::` for those of IPv6.
"""

from __future__ import annotations

import errno
import socket
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from hdfsd.base.ip_literals import is_ip

_NOT_HERE = (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT, errno.EINVAL)
"""The errors of `bind` for an address that this machine can't use. EINVAL is that of a link-local
address without an interface, as /etc/hosts and DNS give it."""
_SYSTEM_RESOLVERS = ("socket", "gevent._socketcommon")
"""The modules whose `getaddrinfo` gives the system's answers."""


def family_of(ip: str) -> socket.AddressFamily:
    return socket.AF_INET6 if ":" in ip else socket.AF_INET


def place_of(ip: str, port: int) -> tuple[Any, ...]:
    """Returns the argument of `bind` or `connect`, which has the interface of a link-local
    address as a number."""
    return socket.getaddrinfo(ip, port)[0][4] if "%" in ip else (ip, port)


def ask_system(host: str) -> list[str]:
    """Asks the system's resolver for the addresses of a host, and puts those of IPv4 first. Raises
    OSError or UnicodeError."""
    if is_ip(host):
        return [host]
    # Programs replace getaddrinfo with functions that take no keywords, which suffices for asyncio.
    found = socket.getaddrinfo(host, None, socket.AF_UNSPEC, socket.SOCK_STREAM)
    return [ip for ip, _ in endpoints_in(found)]


def endpoints_in(found: Iterable[Sequence[Any]]) -> list[tuple[str, int]]:
    """Returns the addresses and ports in an answer of `getaddrinfo`, IPv4 first."""
    places = (info[4] for info in found)
    pairs = ((f"{one[0]}%{one[3]}" if any(one[3:]) else str(one[0]), one[1]) for one in places)
    return sorted(dict.fromkeys(pairs), key=lambda pair: ":" in pair[0])


@dataclass(slots=True)
class Hosts:
    """The resolver for packages that may not import `io`. It asks the system directly, unless a
    daemon has put the functions of `io.resolver` into it."""

    addresses: Callable[[str], Sequence[str]] = ask_system
    refuse: Callable[[str], object] = lambda _: None

    @contextmanager
    def using(
        self, addresses: Callable[[str], Sequence[str]], refuse: Callable[[str], object]
    ) -> Iterator[None]:
        former = self.addresses, self.refuse
        self.addresses, self.refuse = addresses, refuse
        try:
            yield
        finally:
            self.addresses, self.refuse = former


HOSTS = Hosts()


def is_redirected(host: str) -> bool:
    """Returns whether a program resolves this name with its own `socket.getaddrinfo`, for example
    to reach a cluster through a tunnel. That function may depend on the port, and may answer with
    another one, so it is asked for each connection. Daemons always use their own resolver."""
    module = getattr(socket.getaddrinfo, "__globals__", {}).get("__name__")
    return module not in _SYSTEM_RESOLVERS and HOSTS.addresses is ask_system and not is_ip(host)


def endpoints_of(host: str, port: int) -> list[tuple[str, int]]:
    """Returns the addresses and ports to connect to. Raises OSError or UnicodeError."""
    if is_redirected(host):
        return endpoints_in(socket.getaddrinfo(host, port, type=socket.SOCK_STREAM))
    return [(ip, port) for ip in HOSTS.addresses(host)]


def connect_to(place: tuple[str, int], timeout_s: float | None, *_: object) -> socket.socket:
    """Works like socket.create_connection, with the addresses of HOSTS."""
    (host, port), errors = place, []
    if is_redirected(host):
        return socket.create_connection(place, timeout_s)
    for ip in HOSTS.addresses(host):
        try:
            return socket.create_connection((ip, port), timeout_s)
        except OSError as error:
            errors.append(error)
    HOSTS.refuse(host)
    raise errors[-1]


def _is_dual_by_default() -> bool:
    """Returns whether the system lets a socket at `::` accept IPv4 (net.ipv6.bindv6only)."""
    with socket.socket(socket.AF_INET6) as probe:
        return not probe.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY)


def listening_sockets(
    ips: Sequence[str], port: int, backlog: int, *, may_be_dual: bool = False
) -> list[socket.socket]:
    """Listens on one port at each of these addresses that this machine has. With `may_be_dual`,
    the system decides whether `::` accepts IPv4 too. Raises OSError if the machine has none of the
    addresses, or if the port is in use."""
    sockets: list[socket.socket] = []
    lacks: list[OSError] = []
    for ip in ips:
        place = place_of(ip, port or (sockets[0].getsockname()[1] if sockets else 0))
        try:
            is_dual = may_be_dual and ":" in ip and _is_dual_by_default()
            sockets.append(
                socket.create_server(
                    place, family=family_of(ip), backlog=backlog, dualstack_ipv6=is_dual
                )
            )
        except OSError as error:
            # Python's text would repeat the address.
            lacks.append(OSError(error.errno, str(error.strerror).partition(" (while")[0]))
            if port and error.errno not in _NOT_HERE:
                for one in sockets:
                    one.close()
                raise lacks[-1] from None
    if not sockets:
        raise lacks[0]
    return sockets

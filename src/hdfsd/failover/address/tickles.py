"""Core. Resets the connections that clients still have to the former holder of an address.

A client that waits for an answer sends nothing, so it never learns that the address has moved. The
new holder therefore sends it an ACK with a wrong sequence number, a tickle. The client answers with
the right numbers (RFC 9293, 3.10.7.4), and the new holder's kernel, which has no such connection,
replies with a reset that the client accepts. Samba's CTDB works the same way.
"""

from __future__ import annotations

import struct
import sys
from collections.abc import Iterable, Iterator, Set
from ipaddress import IPv4Address
from typing import NamedTuple

ATTEMPTS, PAUSE_MS = 8, 600
"""Tickles are repeated, because a packet can be lost and a client may not know the new holder's MAC
address yet. Linux answers at most one in 500 ms."""
_CONNECTION = struct.Struct("!H4sH")
_SEGMENT = struct.Struct("!HHIIBBHHH")
_ACK, _TCP, _HEADER_WORDS, _WINDOW = 0x10, 6, 5, 1024
_NO_CLIENT_WAITS = frozenset(("03", "06", "0A"))
"""The states SYN_RECV, TIME_WAIT and LISTEN, as Linux numbers them."""


class Connection(NamedTuple):
    port: int
    """The port at the moving address."""
    client_ip: bytes
    client_port: int


def connections_to(ip: IPv4Address, table: Iterable[str]) -> Iterator[Connection]:
    """Finds the connections to an address in the lines of /proc/net/tcp or /proc/net/tcp6."""
    # The kernel prints an address as 32-bit words in the machine's byte order.
    own = _word(ip.packed)
    names = (own, "0" * 16 + _word(b"\0\0\xff\xff") + own)
    for line in table:
        if f"{own}:" in line:
            _, local, remote, state, _ = line.split(maxsplit=4)
            (host, port), (client, client_port) = local.split(":"), remote.split(":")
            if host in names and state not in _NO_CLIENT_WAITS:
                client_ip = int(client[-8:], 16).to_bytes(4, sys.byteorder)
                yield Connection(int(port, 16), client_ip, int(client_port, 16))


def _word(data: bytes) -> str:
    return f"{int.from_bytes(data, sys.byteorder):08X}"


def encode(connections: Iterable[Connection]) -> bytes:
    return b"".join(_CONNECTION.pack(*connection) for connection in connections)


def decode(data: bytes) -> frozenset[Connection]:
    """Raises ValueError if the length is wrong."""
    if len(data) % _CONNECTION.size:
        raise ValueError(f"{len(data)} bytes are not a list of connections")
    return frozenset(map(Connection._make, _CONNECTION.iter_unpack(data)))


def tickle(ip: IPv4Address, connection: Connection) -> bytes:
    """Returns the TCP segment that `ip` sends to the client."""
    port, client_ip, client_port = connection
    fields = (port, client_port, 0, 0, _HEADER_WORDS << 4, _ACK, _WINDOW)
    summed = ip.packed + client_ip + bytes((0, _TCP, 0, _SEGMENT.size))
    summed += _SEGMENT.pack(*fields, 0, 0)
    # The ones' complement sum of 16-bit words equals the remainder of all bytes, read as one
    # number, when divided by 0xFFFF.
    return _SEGMENT.pack(*fields, -int.from_bytes(summed, "big") % 0xFFFF, 0)


class Tickles:
    """What one machine knows of the connections on the others, and which of them it must reset."""

    def __init__(self) -> None:
        self._reports: dict[str, Set[Connection]] = {}
        self._sent: dict[Connection, tuple[int, int]] = {}
        """The number of tickles of each connection, and the time of the next."""

    def reported(self, peer: str, connections: Set[Connection]) -> None:
        """Replaces a peer's list. The last list of a lost peer stays."""
        self._reports[peer] = connections

    def due(self, own: Set[Connection], now_ms: int) -> list[Connection]:
        """Returns the connections to tickle now. Only the holder of the address calls this."""
        foreign = set[Connection]().union(*self._reports.values()) - own
        self._sent = {one: self._sent.get(one, (0, now_ms)) for one in foreign}
        due = [one for one, (n, at_ms) in self._sent.items() if n < ATTEMPTS and at_ms <= now_ms]
        for one in due:
            self._sent[one] = self._sent[one][0] + 1, now_ms + PAUSE_MS
        return due

    def address_lost(self) -> None:
        """Forgets the tickles so far, because clients may open the same connections again."""
        self._sent.clear()

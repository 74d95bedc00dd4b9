"""Adapter. The state, the probes and the reset of real connections, for transfer.link_renewal."""

from __future__ import annotations

import asyncio
import errno
import socket
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from hdfsd.base.ids import Address
from hdfsd.io import resolver
from hdfsd.protocol.transfer.hosts import family_of, place_of
from hdfsd.protocol.transfer.link_renewal import LinkWatch, Probe
from hdfsd.protocol.transfer.stuck_links import LinkState
from hdfsd.protocol.transfer.tcp_state import discard_at_close, link_state

_KEEPALIVES = (
    (socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1),
    (socket.IPPROTO_TCP, socket.TCP_KEEPCNT, 60),
    (socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1),
    (socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1),
)
"""A keep-alive each second shows an interruption, and a machine that has restarted answers it with
a reset. The kernel gives up after a minute."""


def send_keepalives(sock: socket.socket) -> None:
    for level, option, value in _KEEPALIVES:
        sock.setsockopt(level, option, value)


def watch_link(transport: asyncio.Transport, awaits_reply: Callable[[], bool]) -> None:
    """Resets the connection if it is still stuck after its peer has returned."""
    if (sock := transport.get_extra_info("socket")) is not None and not transport.is_closing():
        with suppress(OSError):  # The peer has reset it already, and the protocol knows that.
            send_keepalives(sock)
            LinkWatch(_TcpLink(transport, sock), awaits_reply)


class _TcpLink:
    def __init__(self, transport: asyncio.Transport, sock: socket.socket) -> None:
        self._transport = transport
        self._socket = sock
        self._peer = sock.getpeername()
        self._source = sock.getsockname()[0]

    def __str__(self) -> str:
        return str(Address(*self._peer[:2]))

    def state(self) -> LinkState | None:
        return None if self._transport.is_closing() else link_state(self._socket)

    def probe(self) -> Callable[[], bool]:
        return _start_probe(self._peer, self._source)

    def reset(self) -> None:
        discard_at_close(self._socket)
        self._transport.abort()


async def find_probe(host: str, port: int) -> Probe | None:
    """Resolves a name once for all probes. Returns None if it has no address."""
    try:
        found, _ = await resolver.endpoints(host, port)
    except OSError:
        return None
    return partial(_start_probes, [place_of(*one) for one in found])


def _start_probes(peers: list[Any]) -> Callable[[], bool]:
    ends = list(map(_start_probe, peers))
    return lambda: sum(end() for end in ends) > 0


def _start_probe(peer: Any, source: str = "") -> Callable[[], bool]:
    try:
        sock = socket.socket(family_of(peer[0]))
    except OSError:
        return lambda: False
    sock.setblocking(False)
    with suppress(OSError):
        if source:
            sock.bind((source, 0))
        sock.connect(peer)

    def end() -> bool:
        with sock, suppress(OSError):
            error = sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
            return error in (errno.ECONNREFUSED, errno.ECONNRESET) or bool(sock.getpeername())
        return False

    return end

"""Adapter. Asks the kernel whether a client has closed its connection.

The event loop reports that only after the calls that the client has sent before.
"""

from __future__ import annotations

import asyncio
import socket

_ESTABLISHED = b"\x01"
"""TCP_ESTABLISHED, as the first byte of Linux's tcp_info."""


def has_left(transport: asyncio.BaseTransport) -> bool:
    """Returns False also if the kernel does not say, as for a transport without a TCP socket."""
    connection = transport.get_extra_info("socket")
    try:
        return bool(connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) != _ESTABLISHED)
    except AttributeError, OSError:
        return False

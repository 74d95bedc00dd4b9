"""Adapter. Asks the kernel how long ago a client may have opened a connection
(late_calls.terms)."""

from __future__ import annotations

import asyncio
import socket
import struct

HANDSHAKE_MS_MAX = 128_000
"""Twice the time for which Linux waits for the last packet of a handshake by default."""
TICK_MS = 10
"""The resolution of the kernel's times, at worst."""
_TCP_INFO = struct.Struct("=44xI52xI")
"""The fields tcpi_last_data_sent and tcpi_total_retrans of Linux's tcp_info."""


def age_ns(transport: asyncio.BaseTransport) -> int:
    """Returns the age of a connection that has just been accepted, or 0 if it is unknown.

    The connection may have waited in the kernel's queue. If the kernel had to repeat its part of
    the handshake, the client may also have sent its calls long before the handshake ended.
    """
    connection = transport.get_extra_info("socket")
    try:
        info = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size)
        queued_ms, repeats = _TCP_INFO.unpack(info)
    except AttributeError, OSError, struct.error:
        return 0
    return int(max(queued_ms - TICK_MS, 0) + (HANDSHAKE_MS_MAX if repeats else 0)) * 1_000_000

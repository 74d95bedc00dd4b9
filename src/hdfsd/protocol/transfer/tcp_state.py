"""Adapter. What the kernel knows about the other end of a TCP connection, and still sends to it."""

from __future__ import annotations

import struct
from contextlib import suppress
from socket import IPPROTO_TCP, SO_LINGER, SOL_SOCKET, socket
from typing import Protocol

from hdfsd.protocol.transfer.stuck_links import LinkState

TCP_INFO = 11
_FIELDS = struct.Struct("2xB53xI")
"""`tcpi_retransmits` and `tcpi_last_ack_recv` of Linux's `struct tcp_info`."""
_COUNTERS = struct.Struct("100xI52xI")
"""`tcpi_total_retrans` and `tcpi_data_segs_out`."""
_LINK = struct.Struct("2xBB48xII")
"""`tcpi_retransmits`, `tcpi_probes`, `tcpi_last_data_recv` and `tcpi_last_ack_recv`."""
_NO_LINGER = struct.pack("ii", 1, 0)
RETRANSMITS_MIN = 3
"""So many losses of one segment in a row take at least 1.4 s, and are no longer bad luck."""


class Socket(Protocol):
    def getsockopt(self, level: int, option: int, size: int, /) -> bytes: ...


def is_unacknowledged(sock: Socket, limit_ms: int) -> bool:
    """Returns whether data is being sent again and again, and the peer's machine has acknowledged
    nothing for `limit_ms`. Unlike TCP_USER_TIMEOUT, this ignores a peer that merely does not read.
    It is False on systems other than Linux, and for a closed socket."""
    try:
        retransmits, silent_ms = _FIELDS.unpack(
            sock.getsockopt(IPPROTO_TCP, TCP_INFO, _FIELDS.size)
        )
    except OSError, struct.error:
        return False
    return bool(retransmits >= RETRANSMITS_MIN and silent_ms >= limit_ms)


def sent_segments(sock: Socket | None) -> tuple[int, int]:
    """Returns the number of data segments that were sent, and how many of these were repetitions.
    Both are 0 on systems other than Linux, and without an open socket."""
    if sock is None:
        return 0, 0
    try:
        repeated, sent = _COUNTERS.unpack(sock.getsockopt(IPPROTO_TCP, TCP_INFO, _COUNTERS.size))
    except OSError, struct.error:
        return 0, 0
    return sent, repeated


def link_state(sock: Socket) -> LinkState | None:
    """Returns None on systems other than Linux, and for a closed socket."""
    try:
        retransmits, keepalives, no_data_ms, no_ack_ms = _LINK.unpack(
            sock.getsockopt(IPPROTO_TCP, TCP_INFO, _LINK.size)
        )
    except OSError, ValueError, struct.error:
        return None
    return LinkState(retransmits, keepalives, min(no_data_ms, no_ack_ms), no_data_ms)


def discard_at_close(sock: socket) -> None:
    """Makes the socket's close discard the data that has not arrived. After an ordinary close, the
    kernel goes on sending it, so it could arrive after that of a newer connection."""
    with suppress(OSError):
        sock.setsockopt(SOL_SOCKET, SO_LINGER, _NO_LINGER)

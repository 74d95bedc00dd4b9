"""Adapter. Resets a TCP connection whose descriptor another thread is still using.

After a mere shutdown, a peer that waits for room to send goes on waiting until the descriptor is
closed. Linux sends a reset at once if the socket is connected to the address family AF_UNSPEC.
"""

from __future__ import annotations

import ctypes
import socket
from contextlib import suppress

from hdfsd.protocol.transfer.tcp_state import link_state

_NO_ADDRESS = bytes(16)
_connect = ctypes.CDLL(None).connect


def reset(sock: socket.socket) -> None:
    """Does nothing on systems other than Linux, and for a closed socket."""
    if link_state(sock) is None:
        return
    with suppress(OSError), sock.dup() as copy:
        # If the other thread has closed the socket, the copy may belong to another connection.
        if sock.fileno() >= 0:
            _connect(copy.fileno(), _NO_ADDRESS, len(_NO_ADDRESS))

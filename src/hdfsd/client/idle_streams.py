"""Adapter. Keeps connections to DataNodes for further reads, like Hadoop's PeerCache."""

from __future__ import annotations

import threading
import time

from hdfsd.transfer.stream import Stream

IDLE_S_MAX = 3.0
"""The age up to which a connection is reused. By default, DataNodes close it after 4 s."""


class IdleStreams:
    """The connections whose last request has ended well. Any thread may use them."""

    def __init__(self, capacity: int) -> None:
        self._capacity = capacity
        self._idle: dict[Stream, float] = {}
        """The time since which each connection is idle, with the oldest first."""
        self._lock = threading.Lock()

    def take(self, peer: str) -> Stream | None:
        with self._lock:
            for stream, since_s in reversed(self._idle.items()):
                if stream.peer == peer and time.monotonic() < since_s + IDLE_S_MAX:
                    del self._idle[stream]
                    return stream
        return None

    def keep(self, stream: Stream) -> None:
        with self._lock:
            self._idle[stream] = time.monotonic()
            self._close_surplus()

    def close(self) -> None:
        """Closes all connections, and any that are handed in later."""
        with self._lock:
            self._capacity = 0
            self._close_surplus()

    def _close_surplus(self) -> None:
        while self._idle:
            oldest, since_s = next(iter(self._idle.items()))
            if len(self._idle) <= self._capacity and time.monotonic() < since_s + IDLE_S_MAX:
                return
            del self._idle[oldest]
            oldest.close()

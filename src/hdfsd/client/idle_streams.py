"""Adapter. Keeps connections to DataNodes for further reads, like Hadoop's PeerCache."""

from __future__ import annotations

import time
from collections.abc import Callable

from hdfsd.protocol.transfer.stream import Stream

IDLE_S_MAX = 3.0
"""The age up to which a connection is reused. By default, DataNodes close it after 4 s."""


class IdleStreams:
    """The connections whose last request has ended well. Threads and signal handlers may use them,
    so there is no lock: a connection belongs to the caller that removes it from the dictionary."""

    def __init__(self, capacity: int) -> None:
        self._capacity = capacity
        self._idle: dict[Stream, float] = {}
        """The time at which each connection expires, with the oldest first."""
        self.on_keep: Callable[[], None] = lambda: None
        """A function with which the owner can schedule a `sweep`."""

    def take(self, peer: str) -> Stream | None:
        for stream, end_s in reversed(self._idle.copy().items()):
            if stream.peer == peer and time.monotonic() < end_s and self._remove(stream):
                return stream
        return None

    def keep(self, stream: Stream) -> None:
        self._idle[stream] = time.monotonic() + IDLE_S_MAX
        if self.sweep():
            self.on_keep()

    def close(self) -> None:
        """Closes all connections, and any that are handed in later."""
        self._capacity = 0
        self.sweep()

    def sweep(self) -> bool:
        """Closes the expired and surplus connections, and returns whether others remain."""
        for oldest, end_s in self._idle.copy().items():
            if len(self._idle) <= self._capacity and time.monotonic() < end_s:
                return True
            if self._remove(oldest):
                oldest.close()
        return False

    def _remove(self, stream: Stream) -> bool:
        return self._idle.pop(stream, None) is not None

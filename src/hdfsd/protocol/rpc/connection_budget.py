"""Adapter. Shares the file descriptors of a process among the connections that it accepts.

All ports of a daemon use `CONNECTIONS`. When the budget is used up, the connections that have been
idle longest are closed, so that idle clients neither lock out new ones nor take the descriptors
that the daemon needs for its files and its own connections.
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Hashable
from operator import itemgetter
from typing import NamedTuple

log = logging.getLogger("hdfsd.rpc.connection_budget")

RESERVED_MIN = 128
"""The least number of descriptors that accepted connections must leave free. Normally they leave a
quarter of all descriptors."""
_CLOSED_SHARE = 16
"""One search for idle connections frees this fraction of the budget, so that searches are rare."""


class _Connection(NamedTuple):
    idle_ms: Callable[[], int | None]
    close: Callable[[], object]
    descriptors: int


class ConnectionBudget:
    """The descriptors for accepted connections. Any thread may use the budget. It admits every
    connection until `set_descriptors` is called."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._connections: dict[Hashable, _Connection] = {}
        self._used = 0
        self.size: int | None = None
        """The number of descriptors for accepted connections."""

    def set_descriptors(self, descriptors: int) -> None:
        """Sizes the budget from the number of descriptors that the process may open."""
        self.size = max(descriptors - max(descriptors // 4, RESERVED_MIN), descriptors // 4)

    def admit(
        self,
        key: Hashable,
        idle_ms: Callable[[], int | None],
        close: Callable[[], object],
        descriptors: int = 1,
    ) -> bool:
        """Counts a new connection until `release`. Returns False if all others are busy and there
        is no room; the caller then closes it.

        `idle_ms` returns for how long the connection has been idle, or None while it is busy.
        `close` must not wait. Both are called from the thread that admits another connection."""
        if self.size is None:
            return True
        with self._lock:
            closing = self._make_room(self.size - descriptors)
            admitted = self._used + descriptors <= self.size
            if admitted:
                self._connections[key] = _Connection(idle_ms, close, descriptors)
                self._used += descriptors
        for connection in closing:
            connection.close()
        if closing or not admitted:
            what = f"closing {len(closing)} idle ones" if admitted else "refusing a new one"
            log.warning(
                "connections use all of their %d file descriptors: %s; raise `ulimit -n`",
                self.size,
                what,
            )
        return admitted

    def release(self, key: Hashable) -> None:
        """Frees the descriptors of a connection. Does nothing if the connection is not counted."""
        with self._lock:
            if key in self._connections:
                self._remove(key)

    def _make_room(self, used_max: int) -> list[_Connection]:
        """Removes and returns the connections to close."""
        if self._used <= used_max:
            return []
        idle = [
            (idle_ms, key)
            for key, connection in self._connections.items()
            if (idle_ms := connection.idle_ms()) is not None
        ]
        idle.sort(key=itemgetter(0), reverse=True)
        closing = []
        for _, key in idle:
            if self._used <= used_max - used_max // _CLOSED_SHARE:
                break
            closing.append(self._remove(key))
        return closing

    def _remove(self, key: Hashable) -> _Connection:
        connection = self._connections.pop(key)
        self._used -= connection.descriptors
        return connection


CONNECTIONS = ConnectionBudget()
"""The budget of this process; `daemons.run_daemon` sets its size."""

"""Adapter. Holds the running requests of a session's readers between their calls."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator

READS_MAX = 16
"""Each request occupies a connection, a buffer and a thread of a DataNode."""
PAUSE_S_MAX = 3.0
"""A request is not continued after a longer pause. Its DataNode may have given it up, which must
not count as a failure of that DataNode."""


class PausedReads:
    """The iterators of requests by their readers. Dropping an iterator closes its connection. There
    is no lock, because finalizers call `take` too."""

    def __init__(self, on_keep: Callable[[], None] = lambda: None) -> None:
        """Each `keep` calls `on_keep`, so that the owner can schedule a `sweep`."""
        self._on_keep = on_keep
        self._reads: dict[object, tuple[Iterator[bytes], float]] = {}

    def keep(self, key: object, pieces: Iterator[bytes]) -> None:
        self._reads[key] = pieces, time.monotonic() + PAUSE_S_MAX
        self._on_keep()

    def take(self, key: object) -> Iterator[bytes] | None:
        pieces, end_s = self._reads.pop(key, (None, 0.0))
        return pieces if time.monotonic() < end_s else None

    def make_room(self) -> bool:
        """Drops the expired requests, and returns whether another one may begin."""
        self.sweep()
        return len(self._reads) < READS_MAX

    def sweep(self) -> bool:
        """Drops the expired requests, and returns whether others remain."""
        now_s = time.monotonic()
        for key, (_, end_s) in self._reads.copy().items():
            if end_s <= now_s:
                self._reads.pop(key, None)
        return bool(self._reads)

    def close(self) -> None:
        self._reads.clear()

"""Core. Records the periods in which this process has kept its peers waiting.

Time-outs subtract these periods, so that our slowness never counts as a peer's silence (P26).
"""

from __future__ import annotations

from bisect import bisect_right
from operator import itemgetter


class Delays:
    """The latest periods of delay. The current one counts before it has ended, because a time-out
    may be the first thing that a process checks when it continues."""

    __slots__ = ("_due_ms", "_kept", "_periods", "_total_ms")

    def __init__(self, kept: int = 4096) -> None:
        self._kept = kept
        self._periods: list[tuple[int, int, int]] = []
        """The start and end of each period, and the length of all earlier ones."""
        self._total_ms = 0
        self._due_ms: int | None = None

    def begin(self, due_ms: int) -> None:
        """Counts the time from `due_ms`, which may be in the future, until `end` as a delay."""
        self._due_ms = due_ms

    def end(self, now_ms: int) -> None:
        due_ms, self._due_ms = self._due_ms, None
        if due_ms is not None and now_ms > due_ms:
            self._periods.append((due_ms, now_ms, self._total_ms))
            self._total_ms += now_ms - due_ms
            del self._periods[: -self._kept]

    def between(self, since_ms: int, now_ms: int) -> int:
        """Returns how many milliseconds of this interval were delays."""
        return max(0, self._total_at(now_ms) - self._total_at(since_ms))

    def _total_at(self, time_ms: int) -> int:
        if self._due_ms is not None and time_ms > self._due_ms:
            return self._total_ms + time_ms - self._due_ms
        at = bisect_right(self._periods, time_ms, key=itemgetter(1))
        if at == len(self._periods):
            return self._total_ms
        start_ms, _, before_ms = self._periods[at]
        return before_ms + max(0, time_ms - start_ms)

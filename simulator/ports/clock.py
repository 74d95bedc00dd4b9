"""Driver. Virtual time as seen by one machine (ports.clock)."""

from __future__ import annotations

from collections.abc import Callable

EPOCH_MS = 1_700_000_000_000
"""The wall clock at the beginning of a world."""


class SimClock:
    """A clock that reads the loop's time. Both clocks of a machine have their own offset."""

    def __init__(
        self, time_s: Callable[[], float], *, uptime_ms: int = 0, wall_skew_ms: int = 0
    ) -> None:
        """Creates a clock whose monotonic time is `uptime_ms` at the beginning of the world."""
        self._time_s = time_s
        self._uptime_ms = uptime_ms
        self.wall_skew_ms = wall_skew_ms
        """The offset of the wall clock. Change it at any time to make that clock jump."""

    def now_ms(self) -> int:
        return self._uptime_ms + int(self._time_s() * 1000)

    def now_ns(self) -> int:
        return self.now_ms() * 1_000_000

    def wall_ms(self) -> int:
        return EPOCH_MS + self.wall_skew_ms + int(self._time_s() * 1000)

"""Data. Time for drivers. They sleep through asyncio, whose loop is real or simulated."""

from __future__ import annotations

from typing import Protocol


class Clock(Protocol):
    def now_ms(self) -> int:
        """Returns the milliseconds since an arbitrary moment. The value never decreases."""
        ...

    def now_ns(self) -> int:
        """Returns the time of the same clock in nanoseconds, to measure short intervals."""
        ...

    def wall_ms(self) -> int:
        """Returns the milliseconds since 1970. The value may jump, so use it for timestamps that
        users see and never for waiting."""
        ...

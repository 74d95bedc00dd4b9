"""Core. A limit in bytes per second that several transfers share, first come first served."""

from __future__ import annotations

from dataclasses import dataclass

BURST_S = 0.5
"""How much unused time is saved up, like the period of Hadoop's DataTransferThrottler."""


@dataclass(slots=True)
class TokenBucket:
    """Two totals since the start: the bytes that were requested and those that may pass. The rate
    is an argument, so a new one applies to waiting requests too."""

    requested: int = 0
    allowed: float = 0
    updated_s: float = float("-inf")
    burst_s: float = BURST_S

    def request(self, count: int, rate: int, now_s: float) -> int:
        """Queues `count` bytes and returns their ticket for `wait_s`."""
        self._refill(rate, now_s)
        self.requested += count
        return self.requested

    def wait_s(self, ticket: int, rate: int, now_s: float) -> float:
        """Returns how long a request still has to wait. A rate of 0 means no limit."""
        self._refill(rate, now_s)
        missing = ticket - self.allowed
        return missing / rate if missing >= 1 else 0

    def _refill(self, rate: int, now_s: float) -> None:
        if rate:
            earned = self.allowed + (now_s - self.updated_s) * rate
            self.allowed = min(earned, self.requested + rate * self.burst_s)
        else:
            self.allowed = self.requested
        self.updated_s = now_s

"""Core. Recognises calls that take much longer than the others (Hadoop's logSlowRpcCalls)."""

from __future__ import annotations

SAMPLES_MIN = 1024
SAMPLES_MAX = 1 << 16
"""The number of samples at which all count half, so that the statistics follow the load."""
DEVIATIONS = 3


class SlowCalls:
    def __init__(self, threshold_ms: int) -> None:
        self._threshold_ns = threshold_ms * 1_000_000
        self._samples = self._sum = self._squares = 0

    def is_slow(self, nanos: int) -> bool:
        """Records the time of a call. Returns whether it exceeds the threshold, and also the mean
        of the earlier calls by three standard deviations."""
        samples, total = self._samples, self._sum
        excess = nanos * samples - total
        is_slow = (
            samples >= SAMPLES_MIN
            and nanos > self._threshold_ns
            and excess > 0
            and excess**2 > DEVIATIONS**2 * (self._squares * samples - total**2)
        )
        if samples >= SAMPLES_MAX:
            samples, total, self._squares = samples // 2, total // 2, self._squares // 2
        self._samples, self._sum = samples + 1, total + nanos
        self._squares += nanos**2
        return is_slow

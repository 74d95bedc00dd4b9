"""Core. Averages over the last seconds, made of counters that only grow.

As in Hadoop's MutableRate, an average covers the time since the previous average, and stays the
same while nothing new happens. An average since the start would hide what is slow now.
"""

from __future__ import annotations

from dataclasses import dataclass

INTERVAL_MS = 10_000
"""The time within which all readers get the same average, so that they do not reset it for each
other."""


@dataclass(frozen=True, slots=True)
class _Reading:
    at_ms: int
    count: int
    total: float
    mean: float


class IntervalMeans:
    def __init__(self) -> None:
        self._readings: dict[str, _Reading] = {}

    def mean(self, key: str, count: int, total: float, now_ms: int) -> float:
        """Returns the recent average of the counter `key`, whose `count` events have taken `total`
        since the start."""
        last = self._readings.get(key) or _Reading(now_ms - INTERVAL_MS, 0, 0.0, 0.0)
        if now_ms - last.at_ms < INTERVAL_MS:
            return last.mean
        new = count - last.count
        mean = (total - last.total) / new if new > 0 else last.mean
        self._readings[key] = _Reading(now_ms, count, total, mean)
        return mean

    def per_second(self, key: str, count: int, now_ms: int) -> float:
        """Returns the recent rate of the counter `key`; 0 on the first call."""
        last = self._readings.get(key)
        if last is None:
            self._readings[key] = _Reading(now_ms, count, 0.0, 0.0)
            return 0.0
        if now_ms - last.at_ms < INTERVAL_MS:
            return last.mean
        rate = (count - last.count) * 1000 / (now_ms - last.at_ms)
        self._readings[key] = _Reading(now_ms, count, 0.0, rate)
        return rate

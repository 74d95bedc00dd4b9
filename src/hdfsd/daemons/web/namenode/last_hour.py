"""Core. The samples of the last hour, for the graphs of the overview page."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from itertools import pairwise
from typing import Any

INTERVAL_MS = 10_000
PERIOD_MS = 3_600_000
SAMPLES_MAX = PERIOD_MS // INTERVAL_MS + 1


@dataclass(frozen=True, slots=True)
class Calls:
    """The number of calls since the start, and their total duration."""

    count: int = 0
    nanos: int = 0


@dataclass(frozen=True, slots=True)
class Sample:
    now_ms: int
    """The time on the monotonic clock, so that a jump of the wall clock changes no rate."""
    clients: Calls = Calls()
    daemons: Calls = Calls()
    received_bytes: int = 0
    sent_bytes: int = 0
    capacity_bytes: int = 0
    used_bytes: int = 0
    remaining_bytes: int = 0
    missing_blocks: int | None = None
    under_replicated_blocks: int | None = None
    """Both numbers of blocks are None unless the NameNode is active; the others do not count."""


class LastHour:
    def __init__(self) -> None:
        self._samples: deque[Sample] = deque(maxlen=SAMPLES_MAX)

    def add(self, sample: Sample) -> None:
        self._samples.append(sample)

    def as_json(self, now_ms: int, wall_ms: int) -> dict[str, Any]:
        """Returns the JSON of /history: one list for each series, with a value for each interval
        between two samples."""
        points = [
            {"wall_ms": wall_ms - (now_ms - after.now_ms), **_values(before, after)}
            for before, after in pairwise(self._samples)
            if before.now_ms < after.now_ms and now_ms - after.now_ms <= PERIOD_MS
        ]
        names = ("wall_ms", *_values(Sample(0), Sample(1)))
        return {
            "asked_wall_ms": wall_ms,
            "interval_ms": INTERVAL_MS,
            "period_ms": PERIOD_MS,
            "series": {name: [point[name] for point in points] for name in names},
        }


def _values(before: Sample, after: Sample) -> dict[str, float | None]:
    def per_second(old: int, new: int) -> float:
        return round((new - old) * 1000 / (after.now_ms - before.now_ms), 2)

    return {
        "client_calls_per_second": per_second(before.clients.count, after.clients.count),
        "daemon_calls_per_second": per_second(before.daemons.count, after.daemons.count),
        "client_latency_ms": _mean_ms(before.clients, after.clients),
        "daemon_latency_ms": _mean_ms(before.daemons, after.daemons),
        "received_bytes_per_second": per_second(before.received_bytes, after.received_bytes),
        "sent_bytes_per_second": per_second(before.sent_bytes, after.sent_bytes),
        "capacity_bytes": after.capacity_bytes,
        "used_bytes": after.used_bytes,
        "remaining_bytes": after.remaining_bytes,
        "missing_blocks": after.missing_blocks,
        "under_replicated_blocks": after.under_replicated_blocks,
    }


def _mean_ms(before: Calls, after: Calls) -> float | None:
    """Returns the mean duration of the calls in an interval, or None if there were none."""
    count = after.count - before.count
    return round((after.nanos - before.nanos) / count / 1e6, 3) if count > 0 else None

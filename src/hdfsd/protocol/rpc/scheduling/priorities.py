"""Core. Gives each user a priority level by that user's share of the recent cost of all calls.

Costs and response times shrink by a factor after every period. Unlike in Hadoop's
DecayRpcScheduler, a level changes as soon as the share does, and not only when a period ends.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass
from typing import NamedTuple

from hdfsd.protocol.rpc.scheduling.settings import DecaySettings

_PERIODS_MAX = 100_000
"""The largest exponent of the decay factor."""


class Served(NamedTuple):
    """Calls of one user that were dispatched together."""

    calls: int
    changes: int = 0
    """The number of these calls that are not read-only."""
    busy_ns: int = 0
    """The time that the dispatch of all of them took."""
    waited_ns: int = 0
    """The sum of the times that they spent in the queue."""


@dataclass(slots=True)
class Cost:
    decayed: int = 0
    raw: int = 0


@dataclass(slots=True)
class LevelTimes:
    """The response times of one level."""

    calls: int = 0
    waited_ns: int = 0
    busy_ns: int = 0
    """This and the fields before it count from the start."""
    period_calls: int = 0
    period_ns: int = 0
    last_calls: int = 0
    """The number of calls in the last complete period."""
    response_ms: float = 0
    """The average of the last complete period, plus the decayed averages of earlier ones."""


class Priorities:
    def __init__(self, settings: DecaySettings, now_ms: int) -> None:
        self.settings = settings
        self.costs: dict[str, Cost] = {}
        self.levels = [LevelTimes() for _ in range(len(settings.thresholds) + 1)]
        self._total = 0
        """The decayed cost of all users except the service users."""
        self._period_end_ms = now_ms + settings.period_ms

    def level_of(self, user: str) -> int:
        cost = self.costs.get(user)
        if cost is None or not self._total or user in self.settings.service_users:
            return 0
        return bisect_right(self.settings.thresholds, cost.decayed / self._total)

    def is_too_slow(self, level: int) -> bool:
        """Returns whether this level or a more important one exceeds its response time."""
        limits_ms = self.settings.response_limits_ms[: level + 1]
        return any(self.levels[at].response_ms > limit for at, limit in enumerate(limits_ms))

    def charge(self, user: str, served: Served) -> None:
        if not served.calls:
            return
        times = self.levels[self.level_of(user)]
        times.calls += served.calls
        times.waited_ns += served.waited_ns
        times.busy_ns += served.busy_ns
        times.period_calls += served.calls
        times.period_ns += served.waited_ns + served.busy_ns
        amount = served.calls
        if self.settings.time_weights is not None:
            reading, changing = self.settings.time_weights
            weight = reading * (served.calls - served.changes) + changing * served.changes
            amount = served.busy_ns * weight // served.calls
        cost = self.costs.get(user) or self.costs.setdefault(user, Cost())
        cost.decayed += amount
        cost.raw += amount
        if user not in self.settings.service_users:
            self._total += amount

    def advance(self, now_ms: int) -> None:
        """Applies the periods that have ended, and forgets users whose cost has decayed to 0."""
        if now_ms < self._period_end_ms:
            return
        settings = self.settings
        idle_periods = (now_ms - self._period_end_ms) // settings.period_ms
        self._period_end_ms += (idle_periods + 1) * settings.period_ms
        idle_factor = settings.factor ** min(idle_periods, _PERIODS_MAX)
        for cost in self.costs.values():
            cost.decayed = int(cost.decayed * settings.factor * idle_factor)
        self.costs = {user: cost for user, cost in self.costs.items() if cost.decayed}
        self._total = self.volume(of_services=False).decayed
        for times in self.levels:
            average_ms = times.period_ns / max(1, times.period_calls) / 1e6
            times.response_ms = (times.response_ms * settings.factor + average_ms) * idle_factor
            times.last_calls = 0 if idle_periods else times.period_calls
            times.period_calls = times.period_ns = 0

    def volume(self, *, of_services: bool) -> Cost:
        """Returns the total cost of the service users, or of all others."""
        services = self.settings.service_users
        costs = [cost for user, cost in self.costs.items() if (user in services) == of_services]
        return Cost(sum(cost.decayed for cost in costs), sum(cost.raw for cost in costs))

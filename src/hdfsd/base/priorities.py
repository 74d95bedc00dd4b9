"""Core. Chooses which long work takes the next step (invariant P25).

Each priority has a share of the time, and the works of one priority take turns. The next step goes
to the priority that has used the least of its share. So urgent work waits for only a few steps,
however many other works there are, and housekeeping never starves.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Generator, Iterator
from enum import IntEnum
from typing import NamedTuple


class Priority(IntEnum):
    URGENT = 0
    """The liveness of DataNodes, and finding and copying blocks that one more loss would end."""
    REPAIR = 1
    """Other copies, full reports, decommissioning and the recovery of leases."""
    REQUEST = 2
    """Work for which a client waits."""
    HOUSEKEEPING = 3


SHARES = (16, 4, 4, 1)
"""The relative time that each priority gets while all have work."""
STEP_S_MIN, STEP_S_MAX = 0.0001, 0.1
"""The limits of a step's charge. A simulated step takes no time, and a process may be suspended in
the middle of a real one."""
REST_S_MIN = 0.002
"""Shorter rests are saved up, because timers are not that precise."""


class Job(NamedTuple):
    """Periodic work. `steps` takes the time at which a run begins."""

    priority: Priority
    steps: Callable[[int], Generator[None]]


def steps_while(holds: Callable[[], bool], steps: Iterator[None]) -> Generator[None]:
    """Takes steps as long as the condition holds before each of them."""
    for _ in steps if holds() else ():
        yield
        if not holds():
            return


class Scheduler[T]:
    """The works that wait for a turn, and the time that each priority has used."""

    def __init__(self) -> None:
        self._waiting: list[deque[T]] = [deque() for _ in Priority]
        self._used = [0.0 for _ in Priority]
        """The time that each priority has used, divided by its share."""
        self._level = 0.0
        """The use of the priority that had the last turn. An idle one saves up nothing below it."""
        self._rest_s = 0.0
        self.driver: object = None
        """The event loop that is handing out turns, if any."""

    @property
    def has_waiting(self) -> bool:
        return any(self._waiting)

    def add(self, work: T, priority: Priority, worked_s: float) -> None:
        """Queues a work for its next step, and charges the time of its last one."""
        charge_s = min(max(worked_s, STEP_S_MIN), STEP_S_MAX)
        used = max(self._used[priority], self._level) + charge_s / SHARES[priority]
        # First steps need no turn, so a burst of new works must not run up a long debt.
        self._used[priority] = min(used, self._level + STEP_S_MAX / SHARES[priority])
        self._rest_s = min(self._rest_s + worked_s, STEP_S_MAX)
        self._waiting[priority].append(work)

    def take(self) -> T:
        """Removes and returns the work whose turn it is. Some work must be waiting."""
        priority = min((one for one in Priority if self._waiting[one]), key=self._used.__getitem__)
        self._level = self._used[priority]
        # The last step of a work is never charged, but its turn must still count.
        self._used[priority] += STEP_S_MIN / SHARES[priority]
        return self._waiting[priority].popleft()

    def take_rest_s(self, *, is_serving: bool) -> float:
        """Returns the pause before the next turn. Clients get as much time as the steps took."""
        if self._rest_s < REST_S_MIN:
            return 0.0
        rest_s, self._rest_s = self._rest_s, 0.0
        return rest_s if is_serving else 0.0

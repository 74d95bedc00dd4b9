"""Measures what one round of a periodic job costs."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass


@dataclass(frozen=True)
class JobCost:
    """A row of the table of periodic jobs. Both times are seconds of CPU time."""

    job: str
    """The daemon and its job, such as "JournalNode: sync with its peers"."""
    size: str
    """This text names the size of the input, such as "100,000 segments"."""
    round_time: float
    longest_hold: float
    """The longest time for which the daemon's event loop could do nothing else."""


def cost_of_steps(job: str, size: str, steps: Iterable[object]) -> JobCost:
    """Measures a job that lets the event loop run between its steps."""
    began = previous = time.thread_time()
    longest = 0.0
    for _ in steps:
        now = time.thread_time()
        longest, previous = max(longest, now - previous), now
    now = time.thread_time()
    return JobCost(job, size, now - began, max(longest, now - previous))


def cost_of_call(job: str, size: str, run: Callable[[], object]) -> JobCost:
    """Measures a job that runs on the event loop in one piece."""
    began = time.thread_time()
    run()
    spent = time.thread_time() - began
    return JobCost(job, size, spent, spent)

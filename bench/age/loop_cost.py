"""Measures a periodic job that is a coroutine."""

from __future__ import annotations

import asyncio
import selectors
import time
from collections.abc import Awaitable
from contextlib import closing
from typing import Any

from bench.age.job_cost import JobCost


class _TimingSelector(selectors.DefaultSelector):
    """A selector that records the longest CPU time between two polls of its event loop."""

    def __init__(self) -> None:
        super().__init__()
        self.longest = 0.0
        self._polled = time.thread_time()

    def select(self, timeout: float | None = None) -> Any:
        now = time.thread_time()
        self.longest, self._polled = max(self.longest, now - self._polled), now
        return super().select(timeout)


def cost_on_loop(job: str, size: str, work: Awaitable[object]) -> JobCost:
    """Runs the job on a new event loop. The time of the round includes that of worker threads."""
    began, selector = time.process_time(), _TimingSelector()
    with closing(asyncio.SelectorEventLoop(selector)) as loop:
        loop.run_until_complete(work)
    return JobCost(job, size, time.process_time() - began, selector.longest)

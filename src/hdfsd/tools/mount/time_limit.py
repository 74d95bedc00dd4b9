"""Adapter. Bounds the wait for work with DataNodes, whose own time-outs add up to minutes."""

from __future__ import annotations

import errno
from collections.abc import Callable
from concurrent.futures import Future

from hdfsd.io.daemon_threads import begin_in_daemon_thread


def within[T](limit_s: float, work: Callable[[], T]) -> T:
    """Returns the result of `work`, or raises TimeoutError. The work then goes on in its thread,
    so the caller must not use its objects again."""
    return result_within(limit_s, started(work))


def started[T](work: Callable[[], T]) -> Future[T]:
    return begin_in_daemon_thread(work, "hdfsd transfer")


def result_within[T](limit_s: float, outcome: Future[T]) -> T:
    try:
        outcome.exception(limit_s)
    except TimeoutError:
        raise OSError(errno.ETIMEDOUT, f"the cluster has not answered in {limit_s:g} s") from None
    return outcome.result()

"""Adapter. Bounds the wait for work with DataNodes, whose own time-outs add up to minutes."""

from __future__ import annotations

import errno
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import TypeVar

T = TypeVar("T")


def within(limit_s: float, work: Callable[[], T]) -> T:
    """Returns the result of `work`, or raises TimeoutError. The work then goes on in its thread,
    so the caller must not use its objects again."""
    return result_within(limit_s, started(work))


def started(work: Callable[[], T]) -> Future[T]:
    outcome: Future[T] = Future()

    def run() -> None:
        try:
            outcome.set_result(work())
        except Exception as error:  # noqa: BLE001 - the waiting thread raises it
            outcome.set_exception(error)

    threading.Thread(target=run, name="hdfsd transfer", daemon=True).start()
    return outcome


def result_within(limit_s: float, outcome: Future[T]) -> T:
    try:
        outcome.exception(limit_s)
    except TimeoutError:
        raise OSError(errno.ETIMEDOUT, f"the cluster has not answered in {limit_s:g} s") from None
    return outcome.result()

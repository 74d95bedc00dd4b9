"""Driver. Helpers for futures that several callers share, or that outlive their caller."""

from __future__ import annotations

import asyncio
from typing import Any


async def shielded[T](future: asyncio.Future[T]) -> T:
    """Returns the result of `future`, which continues if the caller is cancelled.

    After such a cancellation, `asyncio.shield` would log a failure of the future as an unhandled
    error, even if another caller handles it.
    """
    if not future.done():
        await asyncio.wait([future])
    return future.result()


def ignore_failure(future: asyncio.Future[Any]) -> None:
    """Keeps asyncio from logging the error of a future that may have no waiter any more."""
    if not future.cancelled():
        future.exception()

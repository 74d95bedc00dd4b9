"""Adapter. Blocking calls of libraries, such as the resolver's and the KDC's, for an event loop.

The default executor would delay the exit of the process while such a call hangs, and it refuses
work once the main thread has ended.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
from collections.abc import Callable

from hdfsd.protocol.transfer.threads import start_thread


async def in_daemon_thread[T](work: Callable[[], T]) -> T:
    """Runs blocking work in a thread that does not delay the exit of the process."""
    return await asyncio.wrap_future(begin_in_daemon_thread(work))


def begin_in_daemon_thread[T](
    work: Callable[[], T], name: str = "hdfsd blocking call"
) -> concurrent.futures.Future[T]:
    """Works like `in_daemon_thread` for callers without an event loop."""
    result: concurrent.futures.Future[T] = concurrent.futures.Future()

    def run() -> None:
        if result.set_running_or_notify_cancel():
            try:
                result.set_result(work())
            except Exception as error:  # noqa: BLE001 - the waiting caller gets every error
                result.set_exception(error)

    start_thread(name, run)
    return result

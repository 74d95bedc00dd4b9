"""Adapter. Runs a daemon in this process until it gets a signal."""

from __future__ import annotations

import asyncio
import faulthandler
import logging
import os
import resource
import signal
import socket
import sys
from collections.abc import Callable, Coroutine
from typing import Any

import uvloop

from hdfsd import __version__
from hdfsd.base import native
from hdfsd.daemons.service_manager import MANAGER, ServiceManager
from hdfsd.io import resolver
from hdfsd.io.process.background_start import report_start
from hdfsd.io.process.code_copy import run_from_copy
from hdfsd.io.process.gc_tuning import collect_while_busy, sparing_collector
from hdfsd.io.process.logs import logs_in_background, reopen_logs
from hdfsd.io.security import kept_tickets
from hdfsd.protocol.rpc.connection_budget import CONNECTIONS
from hdfsd.protocol.transfer.hosts import HOSTS
from hdfsd.protocol.transfer.threads import ThreadPool, repeating_failed_starts, start_thread

log = logging.getLogger(__name__)

SWITCH_S = 0.0002
"""The time for which the event loop's thread may keep running when another thread returns from the
disk. Python's default of 5 ms is far longer than a sync."""
MANY_THREADS_SWITCH_S = 0.002
"""A daemon with a thread per connection uses this switch interval instead. Each thread that waits
for the GIL wakes up once per interval, so SWITCH_S would waste a tenth of its time under load."""
STANDARD_ERROR = 2
POOL_THREADS = min(32, (os.cpu_count() or 1) + 4)
"""The size of the pool behind `asyncio.to_thread`, as in Python's own pool."""


@logs_in_background()
def run_daemon(
    serve: Callable[[], Coroutine[Any, Any, None]],
    name: str = "hdfsd",
    *,
    switch_s: float = SWITCH_S,
) -> int:
    """Runs a daemon on uvloop until SIGTERM or SIGINT; its errors are raised to the caller.

    SIGQUIT prints the stacks of its threads, even when the event loop is blocked. The log records
    its start, the signal and its end in the words that Hadoop's users search for.
    """
    sys.setswitchinterval(switch_s)
    allow_descriptors()
    report_start()
    log.info("STARTUP_MSG: Starting %s, hdfsd %s, pid %d", name, __version__, os.getpid())
    run_from_copy()
    if not native.AVAILABLE:
        log.info("running without the native extension, which is slower: %s", native.WHY_MISSING)
    # Operators send SIGQUIT to a daemon that hangs, and expect its stacks, as from a JVM.
    faulthandler.register(signal.SIGQUIT, STANDARD_ERROR)
    try:
        with (
            repeating_failed_starts(),
            sparing_collector(),
            HOSTS.using(resolver.addresses, resolver.refuse),
        ):
            uvloop.run(_until_signalled(serve()))
    finally:
        faulthandler.unregister(signal.SIGQUIT)
        log.info("SHUTDOWN_MSG: Shutting down %s at %s", name, socket.gethostname())
    return 0


def allow_descriptors() -> None:
    """Raises the limit on open files to the hard limit, as Java does."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    CONNECTIONS.set_descriptors(most)


async def _until_signalled(work: Coroutine[Any, Any, None]) -> None:
    manager = ServiceManager(os.environ)
    MANAGER.set(manager)
    reporting = asyncio.ensure_future(manager.run())
    task = asyncio.ensure_future(work)
    renewing = asyncio.ensure_future(resolver.renew_kept())
    keeping_tickets = asyncio.ensure_future(kept_tickets.renew_kept())
    collecting = asyncio.ensure_future(collect_while_busy())
    loop = asyncio.get_running_loop()
    loop.set_default_executor(ThreadPool(POOL_THREADS, "asyncio"))

    def stop(number: signal.Signals) -> None:
        log.info("RECEIVED SIGNAL %d: %s", number, number.name)
        reporting.cancel()
        manager.stopping()
        task.cancel()

    def reopen() -> None:
        reopen_logs()
        log.info("RECEIVED SIGNAL %d: SIGHUP; log files reopened", signal.SIGHUP)

    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stop, number)
    loop.add_signal_handler(signal.SIGHUP, start_thread, "reopen logs", reopen)
    try:
        await task
    except asyncio.CancelledError:
        pass
    finally:
        if not reporting.done():
            reporting.cancel()
            manager.stopping()
        collecting.cancel()
        renewing.cancel()
        keeping_tickets.cancel()
        # uvloop would leave the handlers in place, and the signals would have no effect any more.
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            loop.remove_signal_handler(number)

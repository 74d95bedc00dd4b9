"""Adapter. Threads of the operating system and a way to wait for them, also under gevent.

gevent turns Python's threads into greenlets of one real thread, in which asyncio can run only one
event loop. So each event loop needs a real thread, for which greenlets must wait cooperatively.
"""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable
from importlib import import_module
from queue import Empty, SimpleQueue
from typing import Protocol


class Latch(Protocol):
    """An event that is set once and awaited once. Unlike with threading.Event, the waiting thread
    holds no lock that `set` needs, so its signal handlers may wait for the setting thread too."""

    def set(self) -> None: ...

    def wait(self, limit_s: float | None = None) -> bool:
        """Returns False if the time has run out."""
        ...


def new_latch() -> Latch:
    return _GreenLatch() if _has_greenlets() else _QueueLatch()


def start_thread(work: Callable[[], None], name: str) -> Callable[[], object]:
    """Runs `work` in a daemon thread, and returns a function that waits for its end."""
    if not _has_greenlets():
        thread = threading.Thread(target=work, name=name, daemon=True)
        thread.start()
        return thread.join
    gevent, ended = sys.modules["gevent"], _GreenLatch()
    # The first hub imports modules, and waiting for an import needs a hub. So two threads that make
    # their first hubs at the same time could wait for each other for ever.
    gevent.get_hub()

    def run() -> None:
        try:
            work()
            gevent.get_hub().destroy(destroy_loop=True)
        finally:
            ended.set()

    gevent.monkey.get_original("_thread", "start_new_thread")(run, ())
    return ended.wait


def _has_greenlets() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("threading"))


class _QueueLatch:
    def __init__(self) -> None:
        self._queue: SimpleQueue[bool] = SimpleQueue()

    def set(self) -> None:
        self._queue.put(True)

    def wait(self, limit_s: float | None = None) -> bool:
        try:
            return self._queue.get(timeout=limit_s)
        except Empty:
            return False


class _GreenLatch:
    """A latch whose `wait` lets other greenlets run."""

    def __init__(self) -> None:
        self._is_set = False
        self._wake: Callable[[], None] = lambda: None

    def set(self) -> None:
        self._is_set = True
        self._wake()

    def wait(self, limit_s: float | None = None) -> bool:
        event = import_module("gevent.event").Event()
        # Only this kind of watcher may be triggered by another real thread.
        with sys.modules["gevent"].get_hub().loop.async_() as watcher:
            watcher.start(event.set)
            try:
                self._wake = watcher.send
                return self._is_set or bool(event.wait(limit_s))
            finally:
                self._wake = lambda: None

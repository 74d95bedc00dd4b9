"""Adapter. Threads of the operating system and a way to wait for them, also under gevent.

gevent turns Python's threads into greenlets of one real thread, in which asyncio can run only one
event loop. So each event loop needs a real thread, for which greenlets must wait cooperatively.
"""

from __future__ import annotations

import os
import socket
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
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
    return _SocketLatch() if _has_greenlets() else _QueueLatch()


def start_thread(work: Callable[[], None], name: str) -> Callable[[], object]:
    """Runs `work` in a daemon thread, and returns a function that waits for its end."""
    if not _has_greenlets():
        thread = threading.Thread(target=work, name=name, daemon=True)
        thread.start()
        return thread.join
    gevent, ended = sys.modules["gevent"], _SocketLatch()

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


class _SocketLatch:
    """A latch whose `wait` lets other greenlets run, because gevent has patched the sockets."""

    def __init__(self) -> None:
        # gevent binds a socket object to the thread that has made it, but not a descriptor.
        self._waiting, self._setting = (end.detach() for end in socket.socketpair())

    def set(self) -> None:
        with suppress(BrokenPipeError):  # The waiting side has given up.
            os.write(self._setting, b"!")
        os.close(self._setting)

    def wait(self, limit_s: float | None = None) -> bool:
        with socket.socket(fileno=self._waiting) as waiting:
            waiting.settimeout(limit_s)
            try:
                return bool(waiting.recv(1))
            except TimeoutError:
                if limit_s is None:
                    raise  # A signal handler has raised it.
                return False

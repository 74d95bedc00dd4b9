"""Adapter. Starts threads in spite of a limit of processes, such as `ulimit -u` or that of a pod.

In a daemon, a thread that can't start now starts as soon as it can, so the limit only delays its
work. Other programs get Python's RuntimeError. Work that is better refused than delayed, such as a
new connection, uses `threading` directly.
"""

from __future__ import annotations

import logging
import os
import threading
import time
import weakref
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future
from contextlib import contextmanager
from functools import partial
from queue import SimpleQueue
from typing import Any

log = logging.getLogger(__name__)

RETRY_S = 0.05


class LateThread:
    """A thread that has had to wait for its start. It counts as alive while it waits."""

    def __init__(self, name: str, work: Callable[[], object]) -> None:
        self.name = name
        self.ident: int | None = None
        self._work = work
        self._ended = threading.Event()

    def run(self) -> None:
        self.ident = threading.get_ident()
        try:
            self._work()
        finally:
            self._ended.set()

    def is_alive(self) -> bool:
        return not self._ended.is_set()

    def join(self, timeout: float | None = None) -> None:
        self._ended.wait(timeout)


AnyThread = threading.Thread | LateThread
_starters: list[SimpleQueue[LateThread | None]] = []
"""The queue of the thread that repeats failed starts, if this process has one."""
os.register_at_fork(after_in_child=_starters.clear)


def start_thread(name: str, work: Callable[..., object], *arguments: object) -> AnyThread:
    """Starts a thread that does not delay the exit of the process."""
    thread = threading.Thread(target=work, args=arguments, name=name, daemon=True)
    try:
        thread.start()
    except RuntimeError:
        if not _starters:
            raise
        _starters[-1].put(late := LateThread(name, partial(work, *arguments)))
        return late
    return thread


@contextmanager
def repeating_failed_starts() -> Iterator[None]:
    """Keeps a thread ready that repeats the failed starts of `start_thread`."""
    waiting: SimpleQueue[LateThread | None] = SimpleQueue()
    start_thread("starter", _start_all, waiting)
    _starters.append(waiting)
    try:
        yield
    finally:
        _starters.clear()
        waiting.put(None)


def _start_all(waiting: SimpleQueue[LateThread | None]) -> None:
    while (late := waiting.get()) is not None:
        if not _try_start(late):
            log.warning(
                "can't start the thread %r, so its work waits: raise the limit of processes"
                " (ulimit -u, TasksMax or the pod's limit of pids)",
                late.name,
            )
            while not _try_start(late):
                time.sleep(RETRY_S)
        del late


def _try_start(late: LateThread) -> bool:
    try:
        threading.Thread(target=late.run, name=late.name, daemon=True).start()
    except RuntimeError:
        return False
    return True


class _Orders:
    """The state that the threads of a pool share. It does not refer to the pool, so an unused pool
    is collected, which ends its threads."""

    def __init__(self) -> None:
        self.queue: SimpleQueue[tuple[Future[Any], Callable[[], Any]] | None] = SimpleQueue()
        self.lock = threading.Lock()
        self.unfinished = 0
        self.is_cancelled = False

    def serve(self) -> None:
        while (order := self.queue.get()) is not None:
            settle = self._run(*order)
            # The count falls first, so that a caller's next order finds this thread free.
            with self.lock:
                self.unfinished -= 1
            settle()
            del order, settle
        self.queue.put(None)

    def _run[T](self, result: Future[T], work: Callable[[], T]) -> Callable[[], None]:
        if self.is_cancelled:
            result.cancel()
        if not result.set_running_or_notify_cancel():
            return lambda: None
        try:
            return partial(result.set_result, work())
        except BaseException as error:  # noqa: BLE001 - the future carries it to the caller
            return partial(result.set_exception, error)


class ThreadPool(Executor):
    """An executor whose threads come from `start_thread`. At a limit of processes, Python's own
    executor raises an error, but still runs the work later."""

    def __init__(self, size: int, name: str) -> None:
        self._size, self._name = size, name
        self._orders = _Orders()
        self._threads: list[AnyThread] = []
        self._end = weakref.finalize(self, self._orders.queue.put, None)

    def submit[T](self, work: Callable[..., T], /, *arguments: Any, **options: Any) -> Future[T]:
        orders, result = self._orders, Future[T]()
        with orders.lock:
            if not self._end.alive:
                raise RuntimeError("cannot schedule new futures after shutdown")
            if len(self._threads) < min(orders.unfinished + 1, self._size):
                name = f"{self._name}_{len(self._threads)}"
                self._threads.append(start_thread(name, orders.serve))
            orders.unfinished += 1
            orders.queue.put((result, partial(work, *arguments, **options)))
        return result

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        with self._orders.lock:
            self._orders.is_cancelled |= cancel_futures
            self._end()
        for thread in self._threads if wait else ():
            thread.join()

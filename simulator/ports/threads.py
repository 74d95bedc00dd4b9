"""Driver. The simulated threads of one process: greenlets that take turns in its lane.

A thread runs until it waits for something. Before it takes a lock, it may also be preempted for a
while. The seed decides both, so blocking production code runs as reproducibly as coroutines do.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Iterable
from typing import Any, Self

from greenlet import GreenletExit, getcurrent, greenlet

from simulator.ports.world import Process

PREEMPTION_CHANCE = 0.02
PREEMPTION_S = (0.001, 0.001, 0.03)
"""The possible upper limits of a preemption's duration."""


class Threads:
    """The scheduler of one process. Its threads end with the process."""

    def __init__(self, process: Process) -> None:
        self.loop = process.machine.world.loop
        self.lane = process.lane
        self._dice = process.dice.fork("threads")
        self._main = getcurrent()
        self._running: dict[greenlet, None] = {}
        self.lane.start_thread = self.start
        self.lane.on_end = self._end

    @property
    def in_thread(self) -> bool:
        """Whether the caller runs in a simulated thread rather than in the event loop."""
        return getcurrent() is not self._main

    def start[T](self, work: Callable[[], T]) -> asyncio.Future[T]:
        """Runs `work` in a new thread, and returns its future result."""
        result: asyncio.Future[T] = self.loop.create_future()

        def run() -> None:
            try:
                value = work()
            except Exception as error:  # noqa: BLE001 - the future carries it to the caller
                if not result.done():
                    result.set_exception(error)
            else:
                if not result.done():
                    result.set_result(value)
            finally:
                del self._running[thread]

        thread = greenlet(run, self._main)
        thread.gr_context = self.lane.context.copy()
        self._running[thread] = None
        self.loop.call_soon(thread.switch, context=self.lane.context)
        return result

    def _end(self) -> None:
        for thread in list(self._running):
            thread.throw()

    def suspend(self, timeout_s: float | None, signals: Iterable[Signal] = ()) -> None:
        """Lets others run until the time is over or one of the signals is sent."""
        if not self.lane.alive:
            raise GreenletExit
        assert self.in_thread, "the event loop must not block"
        thread, is_waiting = getcurrent(), True

        def resume() -> None:
            if is_waiting:
                thread.switch()

        def wake() -> None:
            self.loop.call_soon(resume, context=self.lane.context)

        for signal in signals:
            signal.waiting.append(wake)
        timer = None if timeout_s is None else self.loop.call_later(timeout_s, resume)
        self._main.switch()
        is_waiting = False
        if timer is not None:
            timer.cancel()

    def wait_for(
        self, holds: Callable[[], object], timeout_s: float | None, *signals: Signal
    ) -> bool:
        """Waits until a condition holds, which is checked after each signal. Returns False at the
        time-out."""
        end_s = None if timeout_s is None else self.loop.time() + timeout_s
        while not holds():
            if end_s is not None and self.loop.time() >= end_s:
                return False
            self.suspend(None if end_s is None else end_s - self.loop.time(), signals)
        return True

    def sleep(self, seconds: float) -> None:
        self.suspend(seconds)

    def call[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Runs a coroutine in the event loop and waits for its result."""
        if not self.lane.alive:
            work.close()  # A `finally` clause of a killed process gets here.
            raise GreenletExit
        task, done = self.loop.spawn(self.lane, work), Signal()
        task.add_done_callback(lambda _: done.send(), context=self.lane.context)
        self.wait_for(task.done, None, done)
        return task.result()

    def wait(self, futures: Iterable[asyncio.Future[Any]]) -> None:
        """Waits until all futures are done, as concurrent.futures.wait does."""
        for future in futures:
            done = Signal()
            future.add_done_callback(done.send, context=self.lane.context)
            self.wait_for(future.done, None, done)

    def maybe_preempt(self) -> None:
        if self.in_thread and self.lane.alive and self._dice.chance(PREEMPTION_CHANCE):
            self.suspend(self._dice.pick(PREEMPTION_S) * self._dice.fraction())


class Signal:
    """A signal that wakes the threads that wait for a change."""

    def __init__(self) -> None:
        self.waiting: list[Callable[[], None]] = []

    def send(self, *causes: object) -> None:
        waiting, self.waiting = self.waiting, []
        for wake in waiting:
            wake()


class Event:
    """A stand-in for threading.Event."""

    def __init__(self, threads: Threads) -> None:
        self._threads = threads
        self._is_set = False
        self._changed = Signal()

    def is_set(self) -> bool:
        return self._is_set

    def set(self) -> None:
        self._is_set = True
        self._changed.send()

    def clear(self) -> None:
        self._is_set = False

    def wait(self, timeout: float | None = None) -> bool:
        return self._threads.wait_for(self.is_set, timeout, self._changed)


class Lock:
    """A stand-in for threading.Lock."""

    def __init__(self, threads: Threads) -> None:
        self._threads = threads
        self._holder: greenlet | None = None
        self._released = Signal()

    def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        threads = self._threads
        threads.maybe_preempt()
        if not threads.lane.alive:
            return True
        if threads.in_thread:
            limit_s = timeout if blocking else 0
            if not threads.wait_for(lambda: self._holder is None, limit_s, self._released):
                return False
        while self._holder is not None:
            # The event loop can't wait for the lock, so the holder's wait for its disk ends now.
            self._holder.switch()
        self._holder = getcurrent()
        return True

    def release(self) -> None:
        self._holder = None
        self._released.send()

    def __enter__(self) -> None:
        self.acquire()

    def __exit__(self, *error: object) -> None:
        self.release()


class Thread:
    """A stand-in for threading.Thread. An exception that ends it fails the simulation."""

    def __init__(
        self,
        threads: Threads,
        *,
        target: Callable[..., object],
        args: Iterable[object] = (),
        name: str = "",
        daemon: bool = True,
    ) -> None:
        self._threads = threads
        self._work = lambda: target(*args)
        self._ended = Event(threads)

    def start(self) -> None:
        self._threads.start(self._work).add_done_callback(self._finish)

    def _finish(self, result: asyncio.Future[object]) -> None:
        self._ended.set()
        result.result()

    def join(self, timeout: float | None = None) -> None:
        self._ended.wait(timeout)

    def is_alive(self) -> bool:
        return not self._ended.is_set()


class Pool:
    """A stand-in for transfer.threads.ThreadPool; `map` works in the calling thread."""

    map = staticmethod(map)

    def __init__(self, threads: Threads, *limits: object) -> None:
        """Ignores the limits, because the number of simulated threads is not limited."""
        self._threads = threads

    def submit[T](self, work: Callable[..., T], *arguments: object) -> asyncio.Future[T]:
        return self._threads.start(lambda: work(*arguments))

    def shutdown(self) -> None:
        """Does nothing, because each thread ends with its work."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        """Does nothing, because `map` leaves no work in other threads."""

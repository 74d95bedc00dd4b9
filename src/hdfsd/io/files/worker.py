"""Adapter. One thread that does blocking work for event loops, in the order of the calls.

It is much lighter than a ThreadPoolExecutor with asyncio.wrap_future: handing over an fsync that
way takes longer than the fsync on a fast disk, and a JournalNode hands one over for every batch.
"""

from __future__ import annotations

import asyncio
import threading
import weakref
from collections.abc import Callable
from queue import SimpleQueue
from time import monotonic
from typing import Any, NamedTuple

from hdfsd.protocol.transfer.threads import AnyThread, start_thread

END_S = 5.0
"""The duration of a piece of work after which the end of the process no longer waits for it."""


class _Order(NamedTuple):
    """A piece of work, and the future for its result if anybody waits for that."""

    future: asyncio.Future[Any] | None
    work: Callable[[], Any]
    after: Callable[[], None] | None


class _Queue:
    """The state that a worker shares with its thread."""

    def __init__(self) -> None:
        self.orders: SimpleQueue[_Order | None] = SimpleQueue()
        self.awaited: set[asyncio.Future[Any]] = set()
        self.began_s: float | None = None
        """When the thread began its present work; None while it is idle."""

    @property
    def busy_s(self) -> float:
        began_s = self.began_s
        return 0.0 if began_s is None else monotonic() - began_s


class Worker:
    """A worker thread that starts with the first call, and ends when this object is no longer
    referenced."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._queue = _Queue()
        self._started = False
        self._refusal: Callable[[], Exception] | None = None

    @property
    def busy_s(self) -> float:
        """The time that the present work has taken so far, or 0."""
        return self._queue.busy_s

    def run[T](
        self, work: Callable[[], T], after: Callable[[], None] | None = None
    ) -> asyncio.Future[T]:
        """Runs `work` in the thread. Cancelling the future does not stop it.

        `after` is called in the loop when the work is done, even if the future was cancelled.
        """
        future: asyncio.Future[T] = asyncio.get_running_loop().create_future()
        if (refusal := self._refusal) is None:
            self._queue.awaited.add(future)
            self._put(_Order(future, work, after))
        else:
            _settle(self._queue, _Order(future, work, after), None, refusal())
        return future

    def post(self, work: Callable[[], None]) -> None:
        """Queues work for which nobody waits. It must handle its own errors."""
        self._put(_Order(None, work, None))

    def give_up(self, refusal: Callable[[], Exception]) -> None:
        """Fails all waiting callers, and refuses further ones until the queued work is done."""

        def accept_again() -> None:
            self._refusal = None

        self._refusal = refusal
        self.post(accept_again)
        for future in self._queue.awaited:
            if not future.done():
                future.set_exception(refusal())

    def _put(self, order: _Order) -> None:
        if not self._started:
            self._start()
        self._queue.orders.put(order)

    def _start(self) -> None:
        # This is a daemon thread, because the interpreter waits for all other threads before it
        # runs the finalizer below.
        thread = start_thread(self._name, _serve, self._queue)
        self._started = True
        weakref.finalize(self, _end, self._queue, thread)


def _serve(queue: _Queue) -> None:
    while (order := queue.orders.get()) is not None:
        result: Any = None
        error: BaseException | None = None
        queue.began_s = monotonic()
        try:
            result = order.work()
        except BaseException as raised:  # noqa: BLE001 - raised where the future is awaited
            error = raised
        queue.began_s = None
        try:
            if order.future is not None:
                order.future.get_loop().call_soon_threadsafe(_settle, queue, order, result, error)
        except RuntimeError:
            # The loop is closed: the result is no longer needed.
            pass
        # While the thread waits for more work, it must not keep the objects of the last work alive.
        del order, result, error


def _settle(queue: _Queue, order: _Order, result: Any, error: BaseException | None) -> None:
    if order.after is not None:
        order.after()
    future = order.future
    assert future is not None
    queue.awaited.discard(future)
    if future.done():
        return
    if error is None:
        future.set_result(result)
    else:
        future.set_exception(error)


def _end(queue: _Queue, thread: AnyThread) -> None:
    """Ends the thread after the work that is queued, and waits for it unless it hangs (R8)."""
    queue.orders.put(None)
    while thread.ident != threading.get_ident() and thread.is_alive() and queue.busy_s < END_S:
        thread.join(END_S - queue.busy_s)

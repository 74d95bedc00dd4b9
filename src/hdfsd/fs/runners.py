"""Adapter. Event loops that run the calls of a synchronous file system."""

from __future__ import annotations

import asyncio
import concurrent.futures
import selectors
import socket
import threading
from collections.abc import Callable, Coroutine
from functools import partial
from typing import Any, Protocol, TypeVar

from hdfsd.base.errors import DeadlineExceeded, LinkError
from hdfsd.io.daemon_threads import in_daemon_thread

T = TypeVar("T")
CleanUp = Callable[[], Coroutine[Any, Any, None]]
Batch = list[tuple[Coroutine[Any, Any, Any], concurrent.futures.Future[Any]]]
HOLD_S = 0.005


class Runner(Protocol):
    def run(self, call: Coroutine[Any, Any, T]) -> T:
        """Waits for the result of a coroutine. Any thread may call this."""
        ...

    def close(self, clean_up: CleanUp | None) -> None:
        """Runs `clean_up` as the last coroutine, and closes the event loop."""
        ...


class SerialRunner:
    """A runner for commands. Each call runs in its caller's thread, one at a time."""

    def __init__(self) -> None:
        self._runner = asyncio.Runner()
        self._calling = threading.Lock()

    def run(self, call: Coroutine[Any, Any, T]) -> T:
        with self._calling:
            return self._runner.run(call)

    def close(self, clean_up: CleanUp | None) -> None:
        if clean_up is not None:
            self._runner.run(clean_up())
        self._runner.close()


class ThreadRunner:
    """A runner for other people's programs. Its event loop has a daemon thread, so calls may
    overlap and callers may have event loops of their own. The first call starts the thread."""

    def __init__(self, limit_s: float | None = None) -> None:
        """`limit_s` bounds each call, with all its retries."""
        self._limit_s = limit_s
        self._thread: threading.Thread | None = None
        self._submitter: threading.Thread | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._is_closed = False
        self._lock = threading.RLock()

    @property
    def needs_this_thread(self) -> bool:
        """Returns whether the calls of other threads can't finish while this thread waits. A
        finalizer must ask this, because the garbage collector runs it at any point."""
        return threading.current_thread() in (self._thread, self._submitter)

    def run(self, call: Coroutine[Any, Any, T]) -> T:
        """Waits for the result of a coroutine. Raises LinkError if the runner is closed first."""
        with self._lock:
            if self._is_closed:
                call.close()
                raise LinkError("Filesystem closed")
            self._submitter = threading.current_thread()
            try:
                future = self._submit(call, self._started_loop())
            finally:
                self._submitter = None
        try:
            return future.result(self._limit_s)
        except TimeoutError:
            if self._limit_s is None:
                raise
            raise DeadlineExceeded(f"the cluster has not answered in {self._limit_s:g} s") from None
        except concurrent.futures.CancelledError:
            raise LinkError("Filesystem closed") from None
        finally:
            # An interrupted caller must not leave a call behind that is still being retried.
            future.cancel()
            # The future and the traceback of its error would otherwise form a reference cycle.
            del future

    def _submit(
        self, call: Coroutine[Any, Any, T], loop: asyncio.AbstractEventLoop
    ) -> concurrent.futures.Future[T]:
        return asyncio.run_coroutine_threadsafe(call, loop)

    def _started_loop(self) -> asyncio.AbstractEventLoop:
        if self._loop is None:
            # Unlike epoll, poll has no state in the kernel that a forked child would share.
            loop = _Loop(selectors.PollSelector())
            self._thread = threading.Thread(
                target=loop.run_forever, name="hdfsd calls", daemon=True
            )
            self._thread.start()
            self._loop = loop
        return self._loop

    def close(self, clean_up: CleanUp | None) -> None:
        with self._lock:
            self._is_closed = True
            loop, self._loop = self._loop, None
        if loop is None or self._thread is None:
            return
        try:
            asyncio.run_coroutine_threadsafe(_wind_up(clean_up), loop).result()
        finally:
            loop.call_soon_threadsafe(loop.stop)
            self._thread.join()
            loop.close()


class BatchingRunner(ThreadRunner):
    """A runner for many threads that need throughput. It holds calls back until a batch is full,
    or for HOLD_S at most, so that they leave in one packet."""

    def __init__(self, batch_size: int) -> None:
        super().__init__()
        self._batch_size = batch_size
        self._held: Batch = []

    def _submit(
        self, call: Coroutine[Any, Any, T], loop: asyncio.AbstractEventLoop
    ) -> concurrent.futures.Future[T]:
        outcome: concurrent.futures.Future[T] = concurrent.futures.Future()
        outcome.set_running_or_notify_cancel()
        batch = self._held
        batch.append((call, outcome))
        if len(batch) == self._batch_size:
            loop.call_soon_threadsafe(self._start, batch)
        elif len(batch) == 1:
            loop.call_soon_threadsafe(loop.call_later, HOLD_S, self._start, batch)
        return outcome

    def _start(self, batch: Batch) -> None:
        with self._lock:
            if batch is not self._held:
                return
            self._held = []
        for call, outcome in batch:
            asyncio.create_task(call).add_done_callback(partial(_pass_on, outcome))

    def close(self, clean_up: CleanUp | None) -> None:
        with self._lock:
            self._is_closed = True
            batch, self._held = self._held, []
        for call, outcome in batch:
            call.close()
            outcome.set_exception(concurrent.futures.CancelledError())
        super().close(clean_up)


def _pass_on(outcome: concurrent.futures.Future[T], task: asyncio.Task[T]) -> None:
    error = concurrent.futures.CancelledError() if task.cancelled() else task.exception()
    if error is None:
        outcome.set_result(task.result())
    else:
        outcome.set_exception(error)


async def _wind_up(clean_up: CleanUp | None) -> None:
    if clean_up is not None:
        await clean_up()
    others = asyncio.all_tasks() - {asyncio.current_task()}
    for task in others:
        task.cancel()
    await asyncio.gather(*others, return_exceptions=True)


class _Loop(asyncio.SelectorEventLoop):
    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        return await in_daemon_thread(partial(socket.getaddrinfo, host, port, **options))

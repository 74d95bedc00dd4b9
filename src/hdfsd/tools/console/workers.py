"""Adapter. The threads in which a shell command makes calls before it needs their results."""

from __future__ import annotations

import math
import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from functools import cached_property
from typing import Self

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.client.fs.runners import ThreadRunner
from hdfsd.tools.copying.shared_clients import SharedClients

THREADS = 32


class Workers:
    """The threads and file systems of one command. Threads start when there is work for them."""

    def __init__(self, conf: Configuration, kind: type[FileSystems] = FileSystems) -> None:
        """`kind` makes the file systems of the thread that creates this object."""
        self.count = THREADS
        self._is_stopped = False
        own = kind(conf, lambda authority: self._shared.client_of(authority))  # noqa: PLW0108
        self._shared: SharedClients = SharedClients(own, THREADS, ThreadRunner)
        self._by_thread = {threading.get_ident(): own}

    @property
    def filesystems(self) -> FileSystems:
        """Returns the calling thread's own file systems. All threads share the clients of HDFS."""
        if (thread := threading.get_ident()) not in self._by_thread:
            self._by_thread[thread] = self._shared.for_worker()
        return self._by_thread[thread]

    @cached_property
    def _pool(self) -> ThreadPoolExecutor:
        return ThreadPoolExecutor(self.count, "hdfsd shell")

    def submit[T, R](self, work: Callable[[T], R], value: T) -> Future[R]:
        return self._pool.submit(work, value)

    def map[T, R](self, work: Callable[[T], R], values: Iterable[T]) -> Iterator[R]:
        """Works like the built-in `map`, with a limited number of results made in advance."""
        jobs: deque[Future[R]] = deque()
        for value in values:
            jobs.append(self.submit(work, value))
            if len(jobs) > 2 * self.count:
                yield jobs.popleft().result()
        yield from (job.result() for job in jobs)

    def stoppable(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        """Yields the chunks. Raises HdfsdError after `stop`."""
        for chunk in chunks:
            if self._is_stopped:
                raise HdfsdError("the command was interrupted")
            yield chunk

    def stop(self, *, wait: bool) -> None:
        """Drops the work that has not begun, and aborts the `stoppable` streams. With `wait`, this
        returns only when all threads have ended."""
        self._pool.shutdown(wait=False, cancel_futures=True)
        self._is_stopped = True
        self._pool.shutdown(wait)

    def close(self) -> None:
        """Closes all connections, which also ends the calls that wait for a NameNode."""
        self.stop(wait=False)
        self._shared.close()
        for filesystems in list(self._by_thread.values()):
            filesystems.close()


class ReadAhead[T]:
    """The values of a source. `fill` reads some of them early, but an error of the source is
    raised only after the values that precede it."""

    def __init__(self, source: Iterator[T]) -> None:
        self.held: list[T] = []
        self.is_whole = False
        self._source = source
        self._error: Exception | None = None

    def fill(self, room: float = math.inf, size_of: Callable[[T], int] = lambda _: 1) -> Self:
        """Reads values until their sizes exceed `room`, or the source ends."""
        try:
            for value in self._source:
                self.held.append(value)
                if (room := room - size_of(value)) < 0:
                    return self
        except (HdfsdError, OSError) as error:
            self._error = error
        self.is_whole = self._error is None
        return self

    def __iter__(self) -> Iterator[T]:
        yield from self.held
        if self._error is not None:
            raise self._error
        yield from self._source

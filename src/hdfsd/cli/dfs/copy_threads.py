"""Adapter. Runs copies in several threads, each with its own connections. Their errors are reported
in the order of the copies, as if there were one thread."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from queue import SimpleQueue
from types import TracebackType
from typing import Self

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.filesystems import FileSystems

Job = Callable[[FileSystems], None]
Report = Callable[[Exception], None]


class CopyStopped(HdfsdError):
    """A copy is incomplete because the command is ending."""


class CopyThreads:
    """The threads of one command, as a context manager. If it ends with an error, such as Ctrl-C,
    the running copies stop at their next chunk and remove what they have written."""

    def __init__(self, conf: Configuration, count: int, waiting_max: int, report: Report) -> None:
        """Prepares up to `count` threads, for which at most `waiting_max` copies may wait."""
        self._conf = conf
        self._count = count
        self._unfinished_max = count + waiting_max
        self._report = report
        self._jobs: SimpleQueue[tuple[Job, Future[None]] | None] = SimpleQueue()
        self._results: deque[tuple[str, Future[None]]] = deque()
        self._targets: set[str] = set()
        self._threads: list[threading.Thread] = []
        self._stopped = threading.Event()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        if error is not None:
            self._stopped.set()
        for _ in self._threads:
            self._jobs.put(None)
        for thread in self._threads:
            thread.join()

    def submit(self, target: str, job: Job) -> None:
        """Queues a job. It first waits for the oldest jobs if too many are unfinished, or if one of
        them writes the same target."""
        while len(self._results) >= self._unfinished_max or target in self._targets:
            self._take_oldest()
        result: Future[None] = Future()
        self._results.append((target, result))
        self._targets.add(target)
        self._jobs.put((job, result))
        if len(self._threads) < min(self._count, len(self._results)):
            # These are daemon threads, so that a second Ctrl-C does not wait for them.
            thread = threading.Thread(target=self._work, daemon=True)
            self._threads.append(thread)
            thread.start()

    def finish(self) -> None:
        """Waits for all copies and reports their errors."""
        while self._results:
            self._take_oldest()

    def _take_oldest(self) -> None:
        target, result = self._results[0]
        error = result.exception()
        self._results.popleft()
        self._targets.remove(target)
        if isinstance(error, HdfsdError | OSError):
            self._report(error)
        elif error is not None:
            raise error

    def _work(self) -> None:
        filesystems = FileSystems(self._conf)
        try:
            while (task := self._jobs.get()) is not None:
                job, result = task
                try:
                    self._check()
                    job(filesystems)
                except BaseException as error:  # noqa: BLE001 - raised by the main thread
                    result.set_exception(error)
                else:
                    result.set_result(None)
        finally:
            filesystems.close()

    def _check(self) -> None:
        if self._stopped.is_set():
            raise CopyStopped("the command was interrupted")

    def stoppable(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        """Yields the chunks. Raises CopyStopped once the command is ending."""
        for chunk in chunks:
            self._check()
            yield chunk

"""Adapter. Writes several files at a time, for programs that ask for it with `batch_size`.

Each file is written by a thread of its own. The program's callbacks run in the caller's thread, and
no write outlasts the call.
"""

from __future__ import annotations

import errno
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from functools import partial
from queue import SimpleQueue
from typing import Any

from fsspec.callbacks import Callback

from hdfsd.fsspec.overlap import start_helper

Write = Callable[[Callback], None]
"""A function that writes one file, and reports its progress to the given callback."""


class CopyPlan(Callback):  # type: ignore[misc]
    """A callback with which fsspec's `get` and `put` work out their files, but copy none."""

    pairs: Sequence[tuple[Any, Any]] = ()
    """The local and the remote path of each file."""

    def wrap(self, iterable: Iterable[tuple[Any, Any]]) -> Iterator[Any]:
        self.pairs = list(iterable)
        return iter(())


def copy_all(
    copy: Callable[..., None],
    pairs: Sequence[tuple[Any, Any]],
    callback: Callback,
    width: int,
    *,
    is_reversed: bool = False,
) -> None:
    """Copies each source to its target. With `is_reversed`, a pair begins with the target."""

    def prepared(pair: tuple[Any, Any]) -> tuple[Write, Callback]:
        source, target = pair[::-1] if is_reversed else pair
        child = callback.branched(source, target)
        return lambda progress: copy(source, target, callback=progress), child

    callback.set_size(len(pairs))
    write_all(map(prepared, callback.wrap(iter(pairs))), width)


def write_all(writes: Iterable[tuple[Write, Callback]], width: int) -> None:
    """Begins the writes in order, up to `width` at a time. After an error no further write begins,
    and the error of the earliest one is raised once the others have ended."""
    batch = _Batch(width)
    try:
        for write, callback in writes:
            batch.begin(write, callback)
            batch.settle(batch.width - 1)
        batch.settle(0)
    finally:
        batch.stop()


class _Batch:
    """The unfinished writes of one call. Only the caller's thread uses the methods."""

    def __init__(self, width: int) -> None:
        self.width = width
        self._files: list[_File] = []
        """The files that are being written or have failed, in the order in which they began."""
        self._failures: dict[_File, BaseException] = {}
        self._reports: SimpleQueue[Callable[[], None]] = SimpleQueue()
        """The calls that the writing threads leave to the caller's thread."""

    def begin(self, write: Write, callback: Callback) -> None:
        self._files.append(file := _File(write, callback, self._reports))
        self._start(file)

    def _start(self, file: _File) -> None:
        def work() -> None:
            self._reports.put(partial(self._note_end, file, file.attempt()))

        if start_helper(work) is None:
            work()

    def _note_end(self, file: _File, error: BaseException | None) -> None:
        if error is None:
            self._files.remove(file)
            file.finish()
        else:
            self._failures[file] = error

    def _wait(self, running_max: int) -> None:
        while len(self._files) - len(self._failures) > (0 if self._failures else running_max):
            self._reports.get()()

    def settle(self, running_max: int) -> None:
        """Waits until at most so many writes run. After a failure, waits for all and raises it."""
        self._wait(running_max)
        if self._failures and self.width > 1:
            # An open file counts as a full block towards a quota, so files that were refused
            # together may fit one after another.
            self.width = 1
            for file in self._files.copy():
                if getattr(self._failures[file], "errno", None) == errno.EDQUOT:
                    del self._failures[file]
                    self._start(file)
                    self._wait(0)
        if self._failures:
            raise self._failures.pop(self._files[0])

    def stop(self) -> None:
        """Ends the running writes at their next report of progress, and waits for that."""
        with ExitStack() as finishing:
            for file in self._files:
                file.is_stopped = True
                finishing.callback(file.finish)


class _File(Callback):  # type: ignore[misc]
    """One write, which passes its progress on to the program's callback through a queue."""

    def __init__(
        self, write: Write, callback: Callback, reports: SimpleQueue[Callable[[], None]]
    ) -> None:
        super().__init__()
        self.is_stopped = False
        self._write, self._reports = write, reports
        self._writing = threading.Lock()
        self._branch = ExitStack()
        self._callback = self._branch.enter_context(callback)
        self._written_bytes = self._reported_bytes = 0

    def attempt(self) -> BaseException | None:
        """Writes the file, and returns the error if that fails."""
        with self._writing:
            self._written_bytes = 0
            try:
                if not self.is_stopped:
                    self._write(self)
            except BaseException as error:  # noqa: BLE001 - the caller's thread raises it
                return error
        return None

    def finish(self) -> None:
        with self._writing:
            self._branch.close()

    def set_size(self, size: int) -> None:
        self._reports.put(lambda: self._callback.set_size(size))

    def relative_update(self, inc: int = 1) -> None:
        if self.is_stopped:
            raise InterruptedError
        self._written_bytes += inc
        # A second attempt does not report the same bytes again.
        if (new_bytes := self._written_bytes - self._reported_bytes) >= 0:
            self._reported_bytes = self._written_bytes
            self._reports.put(lambda: self._callback.relative_update(new_bytes))

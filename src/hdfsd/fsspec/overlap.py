"""Adapter. Works on several files at a time, so that their round trips overlap."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, suppress
from typing import Any, TypeVar

from fsspec.callbacks import Callback

T = TypeVar("T")
R = TypeVar("R")
WIDTH = 8


def overlapped(work: Callable[[T], R], items: Sequence[T], width: int = WIDTH) -> list[R]:
    """Returns the result for each item. After an error no further item begins, and the error of the
    earliest item is raised once the others have ended. An interrupt does not wait for them."""
    if min(width, len(items)) < 2:
        return [work(item) for item in items]
    waiting = deque(enumerate(items))
    results: dict[int, R] = {}
    errors: dict[int, BaseException] = {}

    def serve(caught: type[BaseException]) -> None:
        while not errors:
            try:
                index, item = waiting.popleft()
            except IndexError:
                return
            try:
                results[index] = work(item)
            except caught as error:
                errors[index] = error

    helpers: list[threading.Thread] = []
    try:
        with suppress(RuntimeError):  # Some versions of Python start no threads during the exit.
            while len(waiting) > 1 and len(helpers) < width - 1:
                helper = threading.Thread(
                    target=serve, args=[BaseException], name="hdfsd files", daemon=True
                )
                helper.start()
                helpers.append(helper)
        serve(Exception)
        for helper in helpers:
            helper.join()
    finally:
        waiting.clear()
    if errors:
        raise errors.pop(min(errors))
    return [results[index] for index in range(len(items))]


def outcomes(
    work: Callable[[T], R], items: Sequence[T], caught: tuple[type[Exception], ...]
) -> list[R | Exception]:
    """Works like `overlapped`, but returns errors of these classes in the place of results."""

    def attempt(item: T) -> R | Exception:
        try:
            return work(item)
        except caught as error:
            return error

    return overlapped(attempt, items)


class CopyPlan(Callback):  # type: ignore[misc]
    """A callback with which fsspec's `get` and `put` work out their files, but copy none."""

    pairs: Sequence[tuple[Any, Any]] = ()
    """The local and the remote path of each file."""

    def wrap(self, iterable: Iterable[tuple[Any, Any]]) -> Iterator[Any]:
        self.pairs = list(iterable)
        return iter(())


def copy_all(
    copy: Callable[..., None], pairs: Sequence[tuple[Any, Any]], callback: Callback, width: int
) -> None:
    """Copies each source to its target. The program's callbacks are called one at a time."""
    lock, ended = threading.Lock(), threading.Event()

    def copy_one(pair: tuple[Any, Any]) -> None:
        branch = ExitStack()
        with lock:
            callback.relative_update(1)
            child = branch.enter_context(callback.branched(*pair))
        try:
            copy(*pair, callback=_Progress(child, lock, ended))
        finally:
            with lock:
                branch.close()

    callback.set_size(len(pairs))
    try:
        overlapped(copy_one, pairs, width)
    finally:
        ended.set()


class _Progress(Callback):  # type: ignore[misc]
    """The callback of one file, which also ends its copy after the caller was interrupted."""

    def __init__(self, child: Callback, lock: threading.Lock, ended: threading.Event) -> None:
        super().__init__()
        self._child, self._lock, self._ended = child, lock, ended

    def set_size(self, size: int) -> None:
        with self._lock:
            self._child.set_size(size)

    def relative_update(self, inc: int = 1) -> None:
        if self._ended.is_set():
            raise InterruptedError
        with self._lock:
            self._child.relative_update(inc)

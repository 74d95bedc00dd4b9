"""Adapter. Reads several files at a time, so that their round trips overlap."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Sequence

WIDTH = 8
WIDTH_MAX = 64


def width_of(batch_size: int | str | None, default: int) -> int:
    """Returns the number of threads for fsspec's option `batch_size`, whose -1 means no limit."""
    try:
        width = int(batch_size or 0) or default
    except ValueError:
        raise ValueError(f"batch_size is {batch_size!r}, but must be a number") from None
    return width if 0 < width < WIDTH_MAX else WIDTH_MAX


def start_helper(work: Callable[[], None]) -> threading.Thread | None:
    """Returns None if Python starts no thread: at a limit, or while the process exits."""
    helper = threading.Thread(target=work, name="hdfsd files", daemon=True)
    try:
        helper.start()
    except RuntimeError as error:
        if "new thread" not in str(error):
            raise  # A signal handler has raised it.
        return None
    return helper


def overlapped[T, R](work: Callable[[T], R], items: Sequence[T], width: int = WIDTH) -> list[R]:
    """Returns the result for each item. After an error no further item begins, and the error of the
    earliest item is raised once the others have ended. An interrupt does not wait for them, so
    `work` must change nothing."""
    if min(width, len(items)) < 2:
        return [work(item) for item in items]
    waiting = deque(enumerate(items))
    results: dict[int, R] = {}
    errors: dict[int, BaseException] = {}

    def serve() -> None:
        while not errors:
            try:
                index, item = waiting.popleft()
            except IndexError:
                return
            try:
                results[index] = work(item)
            except BaseException as error:  # noqa: BLE001 - the caller's thread raises it
                errors[index] = error

    try:
        # The caller only waits, so that an exception of a signal handler is not taken for an
        # item's error.
        for helper in [start_helper(serve) for _ in range(width) if waiting]:
            if helper is not None:
                helper.join()
        serve()  # Items are left only if no helper could start.
    finally:
        waiting.clear()
    if errors:
        raise errors.pop(min(errors))
    return [results[index] for index in range(len(items))]


def outcomes[T, R](
    work: Callable[[T], R],
    items: Sequence[T],
    caught: tuple[type[Exception], ...],
    width: int = WIDTH,
) -> list[R | Exception]:
    """Works like `overlapped`, but returns errors of these classes in the place of results."""

    def attempt(item: T) -> R | Exception:
        try:
            return work(item)
        except caught as error:
            return error

    return overlapped(attempt, items, width)

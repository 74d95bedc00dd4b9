"""Writes that overlap because the program has asked for it."""

from __future__ import annotations

import errno
import threading
from collections.abc import Callable
from functools import partial

import pytest
from fsspec import Callback

from hdfsd.fsspec.overlap import WIDTH_MAX, width_of
from hdfsd.fsspec.overlapped_writes import write_all


def write_nine(write: Callable[[int, Callback], None], callback: Callback) -> None:
    write_all(((partial(write, number), callback) for number in range(9)), 3)


def test_no_write_begins_after_an_error_and_the_earliest_is_raised() -> None:
    together, begun = threading.Barrier(3, timeout=60), []

    def write(number: int, _: Callback) -> None:
        begun.append(number)
        together.wait()
        raise KeyError(number)

    with pytest.raises(KeyError, match=r"^0$"):
        write_nine(write, Callback())
    assert sorted(begun) == [0, 1, 2]


def test_files_that_exceed_a_quota_together_are_written_one_by_one() -> None:
    together, refused, written = threading.Barrier(3, timeout=60), {0, 1, 2}, []

    def write(number: int, progress: Callback) -> None:
        progress.relative_update(10)
        if number in refused:
            refused.remove(number)
            together.wait()
            raise OSError(errno.EDQUOT, "the quota is exceeded")
        written.append(number)

    write_nine(write, total := Callback())
    assert (written, total.value) == (list(range(9)), 90)


def test_no_write_outlasts_an_interrupt() -> None:
    together, ended = threading.Barrier(3, timeout=60), []

    def write(number: int, progress: Callback) -> None:
        together.wait()
        try:
            while True:
                progress.relative_update(1)
        finally:
            ended.append(number)

    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        write_nine(write, Callback(hooks={"interrupt": interrupt}))
    assert sorted(ended) == [0, 1, 2]


def test_a_batch_size_is_bounded_and_may_be_text() -> None:
    sizes = (None, 0, 1, "4", -1, 10**6)
    assert [width_of(size, 8) for size in sizes] == [8, 8, 1, 4, WIDTH_MAX, WIDTH_MAX]
    with pytest.raises(ValueError, match="batch_size is 'x'"):
        width_of("x", 8)

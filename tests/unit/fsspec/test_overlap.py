"""Work on several files at a time."""

from __future__ import annotations

import threading

import pytest

from hdfsd.fsspec.overlap import WIDTH, outcomes, overlapped


def test_items_overlap_and_keep_their_order() -> None:
    together = threading.Barrier(WIDTH)

    def work(item: int) -> int:
        together.wait(60)
        return item

    assert overlapped(work, range(3 * WIDTH)) == list(range(3 * WIDTH))


def test_the_earliest_error_is_raised_and_ends_the_work() -> None:
    begun = []

    def fail(item: int) -> None:
        begun.append(item)
        raise KeyError(item)

    with pytest.raises(KeyError, match=r"^0$"):
        overlapped(fail, range(100))
    assert len(begun) <= WIDTH
    assert list(map(str, outcomes(fail, range(3), (KeyError,)))) == ["0", "1", "2"]

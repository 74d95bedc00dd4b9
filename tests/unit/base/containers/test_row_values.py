"""A column of optional objects behaves like a dict."""

from __future__ import annotations

from random import Random

import pytest

from hdfsd.base.containers.row_values import PackedRowValues, RowValues


@pytest.mark.parametrize("is_packed", [False, True])
def test_random_changes(is_packed: bool) -> None:
    column: RowValues[str] = PackedRowValues(str.encode, bytes.decode) if is_packed else RowValues()
    expected: dict[int, str] = {}
    chance, rows = Random(1), range(-700, 35_000, 700)
    assert not column
    for step in range(300):
        row, other, removed = chance.sample(rows[1 : 4 + step // 10], 3)
        column[row] = expected[row] = str(step)
        assert column.pop(other, None) == expected.pop(other, None)
        column.copy_row(removed, other)
        column.discard(removed)
        if removed in expected:
            expected[other] = expected.pop(removed)
        assert (dict(column), len(column)) == (expected, len(expected))
        assert column.among(rows[1:]) == sorted(expected)
        assert list(map(column.get, rows)) == list(map(expected.get, rows))


def test_runs_of_slots_are_filled_across_pages() -> None:
    column, chance, slots = RowValues[float](), Random(1), list[float | None]()
    for count in (0, 1, 1023, 1024, 5, 3000, 2500, 700):
        run = [chance.choice((None, chance.random())) for _ in range(count)]
        column.fill_slots(len(slots), run)
        slots += run
        assert column.slots_of(range(len(slots) + 1)) == [*slots, None]
    empty = RowValues[float]()
    empty.fill_slots(5, [None] * 2000)
    assert not empty

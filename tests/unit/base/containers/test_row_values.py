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

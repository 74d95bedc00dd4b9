"""A column of optional objects behaves like a dict."""

from __future__ import annotations

from random import Random

import pytest

from hdfsd.base.containers.row_values import PackedRowValues, RowValues


@pytest.mark.parametrize("is_packed", [False, True])
def test_random_changes(is_packed: bool) -> None:
    column: RowValues[str] = PackedRowValues(str.encode, bytes.decode) if is_packed else RowValues()
    expected: dict[int, str] = {}
    chance = Random(1)
    assert not column
    for step in range(300):
        row, other, removed = chance.sample(range(3 + step // 10), 3)
        column[row] = expected[row] = str(step)
        assert column.pop(other, None) == expected.pop(other, None)
        column.copy_row(removed, other)
        column.discard(removed)
        if removed in expected:
            expected[other] = expected.pop(removed)
        assert (dict(column), len(column)) == (expected, len(expected))
        assert column.among(range(50)) == sorted(expected)
        assert list(map(column.get, range(-1, 50))) == list(map(expected.get, range(-1, 50)))

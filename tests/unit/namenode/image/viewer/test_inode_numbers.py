"""Tables of numbers against a dictionary."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from hdfsd.namenode.image.viewer.inode_numbers import MemoryColumn, Table
from tests.support.sizes import SetSizes

NUMBERS = st.integers(1, (1 << 64) - 1)


@given(st.lists(st.tuples(NUMBERS, NUMBERS)), st.lists(NUMBERS, max_size=5))
def test_like_a_dictionary(rows: list[tuple[int, int]], others: list[int]) -> None:
    table = Table(MemoryColumn)
    model: dict[int, int] = {}
    for key, value in rows:
        table.add(key, value)
        model.setdefault(key, value)
    table.finish()
    asked = [*model, *others]
    assert [table.find(key) for key in asked] == [model.get(key) for key in asked]
    assert table.find_all(asked) == [model.get(key, 0) for key in asked]
    assert len(table) == len(rows)


def test_more_rows_than_wait_at_once(set_sizes: SetSizes) -> None:
    set_sizes(viewer_numbers=3)
    table = Table(MemoryColumn)
    table.add_all([9, 8, 7, 6], 1)
    table.add_all([], 3)
    table.add(5, 2)
    table.finish()
    assert table.find_all([5, 6, 7, 8, 9, 10]) == [2, 1, 1, 1, 1, 0]

"""directory_totals: changes reach all ancestors; test_usage compares totals with a walk."""

from __future__ import annotations

from array import array

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.namenode.namespace.state.tables.directory_totals import DirectoryTotals, long


def chain(length: int) -> DirectoryTotals:
    """Directories that contain one another, from row 0 down."""
    return DirectoryTotals(
        array("i", range(-1, length - 1)), *(array("q", [0]) * length for _ in range(3)), {}
    )


def test_changes_are_added_to_all_ancestors_at_once() -> None:
    totals = chain(3)
    totals.add(2, inodes=1, size=10, space=30)
    totals.add(2, size=-4)
    totals.add(1, inodes=5)
    assert not any(totals.inodes)
    totals.update()
    assert totals.inodes.tolist() == [6, 6, 1]
    assert totals.size.tolist() == [6, 6, 6]
    assert totals.space.tolist() == [30, 30, 30]


def test_changes_move_up_only_as_far_as_totals_are_read() -> None:
    totals = chain(3000)
    for row in reversed(range(3000)):
        totals.add(row, inodes=1)
        totals.update_below(row)
        assert totals.inodes[row] == 3000 - row
    assert totals.levels_climbed == 3000


def test_few_changes_wait() -> None:
    parents = array("i", [-1, *[0] * 5000])
    totals = DirectoryTotals(parents, *(array("q", [0]) * 5001 for _ in range(3)), {})
    for row in range(1, 5001):
        totals.add(row, inodes=1)
        assert len(totals.pending) <= 1002
    totals.update()
    assert totals.inodes.tolist() == [5000, *[1] * 5000]


def test_a_freed_row_leaves_its_changes_to_its_ancestors() -> None:
    totals = chain(2)
    totals.decided[1] = (1,)
    totals.add(1, inodes=1)
    totals.forget(1)
    totals.update()
    assert (totals.inodes[0], totals.pending, totals.decided) == (1, {}, {})


def test_directories_of_an_image_that_contain_one_another_are_refused() -> None:
    totals = DirectoryTotals(array("i", [-1, 2, 1]), *(array("q", [0]) * 3 for _ in range(3)), {})
    with pytest.raises(CorruptData, match="a directory is its own ancestor"):
        totals.sum_up([0, 1, 2])


def test_long_overflows_as_in_java() -> None:
    assert [long(value) for value in (5, 2**63, -(2**63) - 1)] == [5, -(2**63), 2**63 - 1]

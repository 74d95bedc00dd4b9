"""Sums and searches against walks to the root."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.namenode.image.usage.directory_tree import DirectoryTree


@given(st.lists(st.tuples(st.integers(0, 3), st.integers(0, 2)), max_size=40))
def test_like_walks_to_the_root(drawn: list[tuple[int, int]]) -> None:
    count = len(drawn) + 1
    parents = [count, *(max(0, at - back) for at, (back, _) in enumerate(drawn)), count]
    values = np.array([1, *(value for _, value in drawn), 0])
    tree = DirectoryTree(np.array(parents, np.int32), 0)
    above = [[0]]
    for at in range(1, count):
        above.append([at, *above[parents[at]]])
    sums = [sum(values[one] for one in range(count) if at in above[one]) for at in range(count)]
    assert tree.sums(values)[:-1].tolist() == sums
    nearest = [next(values[one] for one in path if values[one]) for path in above]
    assert tree.inherited(values)[:-1].tolist() == nearest
    first, second = np.divmod(np.arange(count * count), count)
    met = [next(one for one in above[a] if one in above[b]) for a, b in zip(first, second)]
    assert tree.meeting(first, second).tolist() == met


def test_a_deep_tree() -> None:
    depth = 200_000
    tree = DirectoryTree(np.array([depth, *range(depth - 1), depth], np.int32), 0)
    assert tree.sums(np.ones(depth + 1, np.int64))[[0, depth - 1]].tolist() == [depth, 1]


def test_a_cycle_is_refused() -> None:
    with pytest.raises(ValueError, match="its own ancestor"):
        DirectoryTree(np.array([3, 2, 1, 3], np.int32), 0)

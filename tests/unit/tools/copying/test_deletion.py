"""The parts of a tree that may be deleted."""

from __future__ import annotations

import pytest

from hdfsd.tools.copying.deletion import deletable

TREE = {"a": [("b", True), ("c", True), ("f", False)], "a/b": [("x", False), ("y", False)]}


@pytest.mark.parametrize(
    ("excluded", "expected"),
    [("", ["a"]), ("a", []), ("a/b", ["a/c", "a/f"]), ("a/b/x", ["a/b/y", "a/c", "a/f"])],
)
def test_an_excluded_entry_keeps_its_directories(excluded: str, expected: list[str]) -> None:
    assert list(deletable("a", True, lambda path: TREE.get(path, ()), excluded.__eq__)) == expected


def test_a_tree_deeper_than_the_stack() -> None:
    found = deletable("a", True, lambda path: [("a", len(path) < 4000)], lambda path: False)
    assert list(found) == ["a"]

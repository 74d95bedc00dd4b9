"""children: any names, in Hadoop's order, compared with a sorted list."""

from __future__ import annotations

from array import array

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.errors import InvariantBroken
from hdfsd.namenode.namespace.state.tables.children import Children, comes_before, name_order
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW

NAMES = st.lists(st.text("ab~é中", min_size=1, max_size=3).map(str.encode), unique=True)


def test_names_beyond_ascii_come_first() -> None:
    names = [name.encode() for name in ("é", "中", "a", "b")]
    assert sorted((b"b", names[1], b"a", names[0]), key=name_order) == names
    assert comes_before(names[0], names[2])
    assert not comes_before(names[3], names[2])


@given(NAMES)
def test_children_are_found_and_sorted(names: list[bytes]) -> None:
    children = Children(names)
    for row in range(len(names)):
        assert children.find(99, names[row]) == NO_ROW
        children.add(99, row)
    order = sorted(range(len(names)), key=lambda row: name_order(names[row]))
    assert list(children.rows.get(99, ())) == order
    assert children.last(99) == (order[-1] if order else NO_ROW)
    for index, row in enumerate(order):
        assert children.find(99, names[row]) == row
        assert children.index_after(99, names[row]) == index + 1
    children.copy(99, 98)
    for row in range(len(names)):
        children.remove(99, row)
        assert children.find(99, names[row]) == NO_ROW
        assert children.find(98, names[row]) == row
    assert 99 not in children.rows
    for _ in names:
        children.remove_last(98)
    assert not children.rows


@given(NAMES)
def test_all_children_can_be_set_at_once(names: list[bytes]) -> None:
    names.sort(key=name_order)
    children = Children(names)
    children.set_all(99, array("i", range(len(names))))
    assert [children.find(99, name) for name in names] == list(range(len(names)))
    assert (99 in children.rows) == bool(names)


def test_a_name_occurs_once_and_only_children_can_be_removed() -> None:
    children = Children([b"a", b"b", b"a"])
    children.add(99, 0)
    with pytest.raises(InvariantBroken, match="two children b'a'"):
        children.add(99, 2)
    with pytest.raises(InvariantBroken, match="b'b' is not in directory 99"):
        children.remove(99, 1)

"""inode_index: rows by id, and pages that are freed with their last id."""

from __future__ import annotations

from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.namespace.state.tables.inode_index import InodeIndex


def test_rows_are_found_by_id() -> None:
    index = InodeIndex()
    for row, inode_id in enumerate((16385, 100_000, 16384)):
        index.add(inode_id, row)
    assert [index.find(inode_id) for inode_id in (16384, 16385, 100_000)] == [2, 0, 1]
    assert [index.find(inode_id) for inode_id in (-5, 0, 16386, 10**15)] == [NO_ROW] * 4
    assert list(index.rows()) == [2, 0, 1]


def test_empty_pages_are_freed() -> None:
    index = InodeIndex()
    for inode_id in (1, 2, 100_000):
        index.add(inode_id, 7)
    index.remove(1)
    index.remove(100_000)
    assert (index.find(1), index.find(2), len(index.pages)) == (NO_ROW, 7, 1)
    index.remove(2)
    assert not index.pages

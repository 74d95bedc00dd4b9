"""Core. Paths of inodes, including those that are only in snapshots."""

from __future__ import annotations

from collections.abc import Container

from hdfsd.namenode.namespace.state.ancestors import AncestorSearch
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW, ROOT
from hdfsd.namenode.namespace.state.tree import Namespace

_CHARS_PER_COST = 50


def last_path(ns: Namespace, inode_id: int) -> str | None:
    """Returns the path of an inode, or the path that it had when it was deleted and a snapshot kept
    it. Returns None when it is no longer in any directory."""
    row = top = ns.newest_row(inode_id)
    while top > ROOT:
        top = ns.parents[top]
    return None if row == NO_ROW or top != ROOT else ns.path_of_row(row)


def cost_of(path: str) -> int:
    """Returns how many ordinary items a step should count for finding this path."""
    return 1 + len(path) // _CHARS_PER_COST


def search_below(ns: Namespace, path: str) -> AncestorSearch:
    """Returns a search that covers the rows whose path or `last_path` is at or below a path."""
    return ns.search_for(_RowsAt(ns, path))


class _RowsAt(Container[int]):
    """The current row at a path, and the deleted rows that were there."""

    def __init__(self, ns: Namespace, path: str) -> None:
        self._ns = ns
        first, *names = path.rstrip("/").encode(errors="replace").split(b"/")
        self._is_absolute = not first
        self._names_upwards = names[::-1]

    def __contains__(self, row: object) -> bool:
        assert isinstance(row, int)
        for name in self._names_upwards:
            if row <= ROOT or self._ns.names[row] != name:
                return False
            row = self._ns.parents[row]
        return row == ROOT and self._is_absolute

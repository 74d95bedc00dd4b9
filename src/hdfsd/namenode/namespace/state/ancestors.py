"""Core. Searches among the ancestors of many rows, in a time that does not grow with their depth.

Renames can nest directories to any depth. A walk that went up to the root for each inode would
take quadratic time in such a tree.
"""

from __future__ import annotations

from array import array
from collections.abc import Container

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, NO_ROW


class Shape:
    """The nesting of the directories of a namespace."""

    def __init__(self, parents: array[int], kinds: array[int], sizes: Sizes = ORDINARY) -> None:
        self.short_search_levels = sizes.short_search_levels
        self.parents = parents
        self.kinds = kinds
        self.changes = 0
        """A counter that grows when a directory is moved, deleted or freed, when its storage policy
        changes, when it becomes a zone, when it gains or loses an erasure coding policy, and when a
        snapshot is deleted. What was derived from the ancestors of a row is valid until then."""


class AncestorSearch:
    """Finds the nearest marked row at or above a row, and remembers the results of long searches.

    A directory may gain or lose its mark only together with a change of `Shape.changes`."""

    def __init__(self, shape: Shape, marked: Container[int]) -> None:
        self._shape = shape
        self._marked = marked
        self._known: dict[int, int] = {}
        self._changes = shape.changes

    def nearest(self, row: int) -> int:
        """Returns the nearest marked row, or NO_ROW if neither the row nor an ancestor is
        marked."""
        shape, marked, known = self._shape, self._marked, self._known
        if self._changes != shape.changes:
            self._changes = shape.changes
            known.clear()
        parents = shape.parents
        passed: list[int] = []
        while row != NO_ROW and row not in marked:
            if row in known:
                row = known[row]
                break
            passed.append(row)
            row = parents[row]
        if len(passed) > shape.short_search_levels:
            for below in passed:
                if shape.kinds[below] == DIRECTORY:
                    known[below] = row
        return row

    def covers(self, row: int) -> bool:
        """Returns whether the row or one of its ancestors is marked."""
        return self.nearest(row) != NO_ROW

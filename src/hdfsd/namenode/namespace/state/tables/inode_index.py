"""Core. Finds the row of an inode by its id."""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator

from hdfsd.base import native
from hdfsd.base.containers.id_index import IdIndex
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW

PAGE_BITS = 12
_MASK = (1 << PAGE_BITS) - 1


class InodeIndex(IdIndex):
    def __init__(self) -> None:
        super().__init__(PAGE_BITS, NO_ROW)

    def find(self, inode_id: int) -> int:
        """Returns the row of an inode, or NO_ROW when the id is unknown."""
        page = self.pages.get(inode_id >> PAGE_BITS)  # Most inodes are found without a call.
        if page is not None and (row := page[inode_id & _MASK]) >= 0:
            return row
        return self.scattered.get(inode_id, NO_ROW)

    def find_all(self, inode_ids: Iterable[int]) -> array[int]:
        """Returns the row of each id, with NO_ROW for unknown ids."""
        if native.AVAILABLE:
            return array("i", native.extension.find_ids(self, list(inode_ids)))
        return array("i", map(self.find, inode_ids))

    def add(self, inode_id: int, row: int) -> None:
        self.put(inode_id, row)

    def remove(self, inode_id: int) -> None:
        self.delete(inode_id)

    def rows(self) -> Iterator[int]:
        """Yields all rows, by ascending id."""
        return (row for run in self.runs() for row in run if row != NO_ROW)

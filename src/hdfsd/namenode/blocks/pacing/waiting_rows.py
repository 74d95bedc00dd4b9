"""Core. Finds the waiting blocks that one DataNode has, without a walk through their queue."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import zip_longest

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.rowset import RowSet


class WaitingRows:
    """The rows of the blocks or units in one queue."""

    def __init__(self, sizes: Sizes = ORDINARY) -> None:
        self._sizes = sizes
        self.rows = RowSet()
        self._next_row: dict[int, int] = {}
        """The row at which the next search begins, by the index of the storage."""

    def clear(self) -> None:
        self.rows.clear()

    def on(self, node: DataNode, count: int) -> Iterator[int]:
        """Yields up to `count` waiting rows of each storage, from one storage after the other so
        that all disks work. The next call continues behind the rows that were taken, so blocks that
        can't be repaired do not hide the others."""
        if not self.rows.count:
            return
        storages = [storage for storage in node.storages.values() if not storage.failed]
        storages.sort(key=lambda storage: self._next_row.get(storage.index, 0))
        found = [
            self.rows.common(storage.rows, self._next_row.get(storage.index, 0), count, self._sizes)
            for storage in storages
        ]
        for rows in zip_longest(*found):
            for storage, row in zip(storages, rows):
                if row is not None and row in self.rows:
                    self._next_row[storage.index] = row + 1
                    yield row

"""Core. A queue of blocks or groups that stores only a bitmap of their rows."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from itertools import chain

import numpy as np

from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.blocks.columns.table import BlockTable
from hdfsd.namenode.blocks.rowset import RowSet


class BlockQueue[V](Mapping[BlockId, V]):
    """A view of `rows` by block id. Its owner removes a row before the block map does."""

    def __init__(self, blocks: BlockMap, rows: RowSet, value_of: Callable[[int], V]) -> None:
        self.rows = rows
        self._blocks = blocks
        self._value_of = value_of
        self._next_row = 0

    def __len__(self) -> int:
        return self.rows.count

    def __iter__(self) -> Iterator[BlockId]:
        table, batches = (
            BlockTable(self._blocks),
            self.rows.batches(self._blocks.sizes.replica_batch),
        )
        return chain.from_iterable(table.ids(np.asarray(rows)).tolist() for rows in batches)

    def __getitem__(self, block_id: BlockId) -> V:
        if (row := self._blocks.row(block_id)) not in self.rows:
            raise KeyError(block_id)
        return self._value_of(row)

    def turns(self, count: int) -> Iterator[int]:
        """Yields up to `count` rows that are still queued by then. The next call continues behind
        the last of them, so blocks that can't be repaired do not hide the others."""
        for row in self.rows.following(self._next_row, count):
            self._next_row = row + 1
            if row in self.rows:
                yield row

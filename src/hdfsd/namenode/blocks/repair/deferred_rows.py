"""Core. Collects changed rows of the block map, because large batches are cheaper to evaluate."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from hdfsd.namenode.blocks.columns.table import BlockTable, Numbers
from hdfsd.namenode.blocks.rowset import RowSet

HELD_HEARTBEATS = 5
"""A row with a lowered replication waits at most this many heartbeat intervals for further rows."""


class DeferredRows:
    def __init__(self, table: BlockTable, heartbeat_ms: int) -> None:
        self._table = table
        self._heartbeat_ms = heartbeat_ms
        self.reported = RowSet()
        """The rows to which full reports have added replicas."""
        self.changed = RowSet()
        """The rows with a new replication, which the next round evaluates."""
        self._lowered = RowSet()
        self._first_ms = self._last_ms = 0
        """The times at which the first and the last of the lowered rows were added."""

    def add_lowered(self, row: int, now_ms: int) -> None:
        """Adds a row whose replication was lowered. It waits while more of its kind arrive, so that
        each DataNode gets few long commands instead of many short ones."""
        if not self._lowered.count:
            self._first_ms = now_ms
        self._lowered.add(row)
        self._last_ms = now_ms

    def take_due(self, now_ms: int) -> Iterator[Numbers]:
        """Removes and yields the batches for one round."""
        yield from self.take(self.changed)
        yield from self.take(self.reported)
        has_paused = now_ms - self._last_ms >= self._heartbeat_ms // 2
        if has_paused or now_ms - self._first_ms >= HELD_HEARTBEATS * self._heartbeat_ms:
            yield from self.take(self._lowered)
            self._first_ms = now_ms

    def take(self, waiting: RowSet) -> Iterator[Numbers]:
        """Removes batches from one of the sets, and yields their rows that are still in use."""
        for batch in waiting.batches(self._table.blocks.sizes.deferred_rows):
            waiting.discard_all(batch)
            rows = np.array(batch, np.int64)
            yield rows[self._table.inodes(rows) != 0]

    def clear(self) -> None:
        for waiting in self.reported, self.changed, self._lowered:
            waiting.clear()

"""Core. Finds the units that a writer has left unfinished in a group that is complete.

A writer that loses a DataNode at the end of a group closes it without a new generation stamp. The
replica then looks like one whose last report is late, but it stays, and its DataNode refuses the
rebuilt unit.

The unfinished replicas of a replicated block that was completed without any good replica are
recorded here too. They are never marked as corrupt, but are deleted with their block (P22).
"""

from __future__ import annotations

from hdfsd.base.ids import Block
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap
from hdfsd.namenode.blocks.datanodes import DataNodeRegistry, Storage


class UnfinishedUnits:
    """The replicas of complete groups and blocks that were last reported as being written."""

    def __init__(self, blocks: BlockMap, datanodes: DataNodeRegistry, patience_ms: int) -> None:
        self._blocks = blocks
        self._datanodes = datanodes
        self._patience_ms = patience_ms
        self._since_ms: dict[tuple[Block, Storage], int] = {}

    def note(self, row: int, storage: Storage) -> None:
        """Call this when the storage has not finalized the unit in this row."""
        if not self._is_finished(row, storage):
            self._since_ms.setdefault((self._blocks.block(row), storage), self._datanodes.now_ms)

    def _is_finished(self, row: int, storage: Storage) -> bool:
        return any(holder.node is storage.node for holder in self._blocks.holders(row))

    def take_orphans(self) -> list[tuple[Block, Storage]]:
        """Takes the units whose groups have been deleted. The map never had these replicas."""
        orphans = [
            key for key in self._since_ms if self._blocks.replica_row(key[0].block_id) == NO_ROW
        ]
        for key in orphans:
            del self._since_ms[key]
        return [(unit, storage) for unit, storage in orphans if not storage.is_lost]

    def take_overdue(self, *, is_active: bool) -> list[tuple[int, Storage]]:
        """Takes the rows and storages of the units whose DataNodes have had the time to report
        them. A standby only forgets the units that need nothing."""
        overdue, now_ms = [], self._datanodes.now_ms
        for key, since_ms in list(self._since_ms.items()):
            unit, storage = key
            row = self._blocks.replica_row(unit.block_id)
            if row == NO_ROW or storage.is_lost or self._is_finished(row, storage):
                del self._since_ms[key]
            elif not self._blocks.is_unit(row):
                if self._blocks.gen_stamp(row) != unit.gen_stamp:
                    del self._since_ms[key]  # An append or a truncation has taken the replica over.
            elif not is_active or self._datanodes.is_silent(storage.node):
                self._since_ms[key] = now_ms
            elif now_ms - since_ms >= self._patience_ms:
                del self._since_ms[key]
                overdue.append((row, storage))
        return overdue

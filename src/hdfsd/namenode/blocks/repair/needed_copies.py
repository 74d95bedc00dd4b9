"""Core. The queues of blocks that need copies, by urgency (Hadoop's LowRedundancyBlocks).

repair.redundancy fills the queues, and repair.copy_orders works them off. Block groups wait in the
queues of blocks.striped.repairs, which the counts here include.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import chain, islice

from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.columns.table import Numbers, packed
from hdfsd.namenode.blocks.pacing.block_queue import BlockQueue
from hdfsd.namenode.blocks.pacing.waiting_rows import WaitingRows
from hdfsd.namenode.blocks.striped.census import Urgency
from hdfsd.namenode.blocks.striped.repairs import GroupRepairs

HIGHEST, VERY_LOW, LOW, BADLY_DISTRIBUTED, MISSING, MISSING_SINGLE = range(6)
"""The queues of LowRedundancyBlocks. The last one is our own, for missing blocks with a replication
of 1: their number is queried often."""
QUEUES = 6
LOST = (MISSING, MISSING_SINGLE)


def wanted_replicas(replication: int, maintained: int, maintenance_min: int) -> int:
    """Returns how many live replicas a block should have. Replicas on DataNodes in maintenance need
    no copies, except for a minimum (BlockManager.getExpectedLiveRedundancyNum)."""
    return max(replication - maintained, min(maintenance_min, replication))


def is_endangered(live: int, wanted: int, leaving: int) -> bool:
    """Returns whether a block that lacks replicas would be destroyed by one more loss."""
    return live + leaving == 1 < wanted


def priority(live: int, replication: int, leaving: int = 0) -> int:
    """Returns the queue for a block with too few replicas (LowRedundancyBlocks.getPriority)."""
    if live == 0 and leaving:
        return HIGHEST
    if live == 0:
        return MISSING_SINGLE if replication == 1 else MISSING
    if live == 1:
        return HIGHEST
    return VERY_LOW if live * 3 < replication else LOW


def need_of(
    live: int, awaited: int, leaving: int, wanted: int, is_misplaced: Callable[[], bool]
) -> tuple[int | None, bool]:
    """Returns the queue of a complete block with so many replicas, or None, and whether the block
    is endangered. `is_misplaced` is costly, and is called only if the result depends on it."""
    if live + awaited < wanted:
        return priority(live, wanted, leaving), is_endangered(live, wanted, leaving)
    return BADLY_DISTRIBUTED if not awaited and is_misplaced() else None, False


class NeededCopies:
    def __init__(self, groups: GroupRepairs) -> None:
        self._groups = groups
        self.rows = [WaitingRows(groups.blocks.sizes) for _ in range(QUEUES)]
        self.queues = [BlockQueue(groups.blocks, waiting.rows, int) for waiting in self.rows]
        """The same rows, by block id."""
        self._count = 0

    def queue_at(self, row: int) -> int | None:
        """Returns the queue of the replicated block in this row."""
        for queue, waiting in enumerate(self.rows) if self._count else ():
            if waiting.rows.count and row in waiting.rows:
                return queue
        return None

    def add(self, block_id: BlockId, row: int, queue: int) -> None:
        """Adds a block that is in no queue."""
        self._count += 1
        self.rows[queue].rows.add(row)

    def discard(self, block_id: BlockId) -> None:
        if self._count:
            row = self._groups.blocks.row(block_id)
            if (queue := self.queue_at(row)) is not None:
                self._count -= self.rows[queue].rows.discard(row)

    def move_all(self, rows: Numbers, before: int, after: int) -> None:
        """Moves distinct blocks from one queue to another. A negative number means no queue."""
        if before >= 0:
            self.rows[before].rows.discard_all(packed(rows))
            self._count -= len(rows)
        if after >= 0:
            self.rows[after].rows.add_all(packed(rows))
            self._count += len(rows)

    def clear(self) -> None:
        """Empties all queues, including those of groups."""
        for groups in self._groups.queues:
            groups.rows.clear()
        for rows in (*self.rows, *self._groups.waiting):
            rows.clear()
        self._count = 0

    @property
    def count(self) -> int:
        """The number of blocks and groups that lack replicas, missing and misplaced ones
        included."""
        return self._count + self._groups.queued_count

    @property
    def misplaced_count(self) -> int:
        """The number of blocks that have enough replicas, but in too few racks or upgrade domains,
        and wait for a copy."""
        return len(self.queues[BADLY_DISTRIBUTED]) + len(self._groups.queues[Urgency.MISPLACED])

    @property
    def missing_count(self) -> int:
        lost_groups = len(self._groups.queues[Urgency.LOST])
        return len(self.queues[MISSING]) + self.missing_single_count + lost_groups

    @property
    def missing_single_count(self) -> int:
        """The number of missing blocks of files with replication 1."""
        return len(self.queues[MISSING_SINGLE])

    @property
    def highest_priority_count(self) -> int:
        """The number of blocks with a single good replica, or with good replicas only on DataNodes
        that are leaving."""
        return len(self.queues[HIGHEST])

    def waiting(self) -> list[BlockId]:
        """Returns the blocks that wait for copies, those with the fewest replicas first."""
        levels = zip(self.queues[:MISSING], self._groups.queues)
        return [block_id for queues in levels for block_id in chain(*queues)]

    def missing(self, start: int = 0, stop: int | None = None) -> list[BlockId]:
        """Returns the blocks without a good replica and the lost groups, or a part of them."""
        queues = chain(*self.queues[MISSING:], self._groups.queues[Urgency.LOST])
        return list(islice(queues, start, stop))

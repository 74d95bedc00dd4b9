"""Core. Replicas that one DataNode must delete, in turns."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.containers.paged_dict import PagedDict
from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.queues.packed_deletions import (
    UNIT_IDS_END,
    Deletion,
    PackedDeletions,
    Records,
    join,
    pack,
)


class Deletions:
    """The deletions of one DataNode, by block id. Postponed deletions have a separate queue of the
    same priority."""

    __slots__ = ("_again", "_later", "_next", "_packed", "_sizes", "_unconfirmed")

    def __init__(self, sizes: Sizes = ORDINARY) -> None:
        self._sizes = sizes
        self._packed = PackedDeletions(sizes)
        """The new deletions that were added together. All other new ones are in `_next`."""
        self._next: PagedDict[Deletion] = PagedDict()
        self._later: PagedDict[Deletion] = PagedDict()
        """The postponed deletions that have not had another turn yet."""
        self._again: PagedDict[Deletion] = PagedDict()
        """The deletions that were postponed since `_later` was filled. Their turn comes when
        `_later` is empty. In a single dict, the first pages could keep the others waiting."""
        self._unconfirmed = PackedDeletions(sizes)
        """The deletions that the DataNode has not reported yet, with the time from which they are
        awaited and the number of commands so far. They do not count as queued."""

    @property
    def is_settled(self) -> bool:
        """Whether no deletion is queued or unconfirmed."""
        return not (self._unconfirmed or self)

    def __bool__(self) -> bool:
        return bool(self._packed or self._next or self._later or self._again)

    def __len__(self) -> int:
        return sum(map(len, self._queues), len(self._packed)) if self else 0

    @property
    def unit_count(self) -> int:
        """The number of deletions of units of block groups."""
        counts = (queue.count_below(UNIT_IDS_END) for queue in self._queues if queue)
        return sum(counts, self._packed.unit_count)

    def ids(self) -> list[BlockId]:
        return self._packed.ids() + [BlockId(one) for queue in self._queues for one in queue]

    @property
    def _queues(self) -> tuple[PagedDict[Deletion], ...]:
        return self._next, self._later, self._again

    def add(self, block_id: BlockId, deletion: Deletion) -> None:
        self._packed.discard(block_id)
        self._later.discard(block_id)
        self._again.discard(block_id)
        self._next[block_id] = deletion

    def add_all(self, records: Records) -> None:
        for queue in filter(None, self._queues):
            queue.discard_all(records["id"].tolist())
        self._packed.add_all(records)

    def get(self, block_id: BlockId) -> Deletion | None:
        found = self._next.get(block_id) or self._later.get(block_id) or self._again.get(block_id)
        return found or self._packed.get(block_id)

    def discard(self, block_id: BlockId) -> None:
        self._packed.discard(block_id)
        for queue in self._queues:
            queue.discard(block_id)
        self.stop_awaiting(block_id)

    def await_report(self, block_id: BlockId, deletion: Deletion, now_ms: int, sent: int) -> None:
        """Keeps a deletion for `take_overdue`. `sent` is the number of its commands so far."""
        self._unconfirmed.add(block_id, deletion, now_ms, sent)

    def awaits(self, block_id: BlockId, gen_stamp: int) -> bool:
        """Returns whether `take_overdue` will return the deletion of this replica."""
        deletion = self._unconfirmed.get(block_id)
        return deletion is not None and deletion[1] == gen_stamp

    def stop_awaiting(self, block_id: BlockId) -> None:
        self._unconfirmed.discard(block_id)

    def await_reports(self, sent: Records, now_ms: int) -> None:
        """Works like `await_report` for deletions that were just sent for the first time."""
        sent["awaited_ms"], sent["sent"] = now_ms, 1
        self._unconfirmed.add_all(sent)

    def stop_awaiting_all(self, block_ids: NDArray[np.int64]) -> None:
        self._unconfirmed.discard_all(block_ids)

    def take_overdue(self, before_ms: int, limit: int) -> list[tuple[BlockId, Deletion, int]]:
        """Removes and returns deletions that have been awaited since before this time, each with
        the number of its commands."""
        taken = self._unconfirmed.take(limit, before_ms)
        return [(one[0], one[1:4], one[5]) for one in taken.tolist()]

    def absorb(self, others: PagedDict[Deletion]) -> None:
        """Moves all entries of `others` here and leaves `others` empty."""
        self._next.absorb(others)

    def take_records(self, limit: int) -> Records:
        """Removes and returns the next entries. Half of them are postponed deletions, or more
        if there are few others: a steady flow of new deletions must not keep the postponed ones
        waiting."""
        if not self._later:
            self._later, self._again = self._again, self._later
        new = limit - min(len(self._later), limit // 2)
        taken = self._next.take(new - min(len(self._packed), new // 2))
        packed = self._packed.take(new - len(taken))
        taken |= self._later.take(limit - len(taken) - len(packed))
        if taken and len(packed):  # `absorb` may have repeated an id.
            packed = packed.compress(~np.isin(packed["id"], list(taken)))
        return join(pack(taken.items()), packed)

    def postpone(self, block_id: BlockId, deletion: Deletion) -> None:
        """Puts an entry back that was taken but has to wait."""
        self._again[block_id] = deletion

    def take_all(self) -> list[PagedDict[Deletion]]:
        """Removes all entries, and returns those that the caller has to free in steps."""
        taken = list(self._queues)
        self._packed, self._unconfirmed = PackedDeletions(self._sizes), PackedDeletions(self._sizes)
        self._next, self._later, self._again = PagedDict(), PagedDict(), PagedDict()
        return taken

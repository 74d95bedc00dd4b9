"""Core. Replicas that one DataNode must delete, in turns."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence, Sized
from itertools import islice, repeat

from hdfsd.base.containers.paged_dict import PagedDict
from hdfsd.base.ids import BlockId, GenStamp

Deletion = tuple[int, GenStamp, int]
"""The length and generation stamp of a replica, and the time of the decision to delete it. The
garbage collector does not track tuples of numbers; three million objects would block the event loop
for a quarter of a second."""
UNIT_IDS_END = -(1 << 63) + (1 << 44)
"""The end of the ids of block groups, which count up from the lowest id. Hardly any random id of
an old block is so low."""


class Deletions:
    """The deletions of one DataNode, by block id. Postponed deletions have a separate queue of the
    same priority."""

    __slots__ = ("_again", "_later", "_next", "_unconfirmed")

    def __init__(self) -> None:
        self._next: PagedDict[Deletion] = PagedDict()
        self._later: PagedDict[Deletion] = PagedDict()
        """The postponed deletions that have not had another turn yet."""
        self._again: PagedDict[Deletion] = PagedDict()
        """The deletions that were postponed since `_later` was filled. Their turn comes when
        `_later` is empty. In a single dict, the first pages could keep the others waiting."""
        self._unconfirmed: dict[int, tuple[Deletion, int, int]] = {}
        """The deletions that the DataNode has not reported yet, with the time from which they are
        awaited and the number of commands so far. They do not count as queued."""

    @property
    def is_settled(self) -> bool:
        """Whether no deletion is queued or unconfirmed."""
        return not (self._unconfirmed or any(self._queues))

    def __bool__(self) -> bool:
        return bool(self._next or self._later or self._again)

    def __len__(self) -> int:
        return sum(map(len, self._queues)) if self else 0

    @property
    def unit_count(self) -> int:
        """The number of deletions of units of block groups."""
        return sum(queue.count_below(UNIT_IDS_END) for queue in self._queues) if self else 0

    def ids(self) -> list[BlockId]:
        return [BlockId(block_id) for queue in self._queues for block_id in queue]

    @property
    def _queues(self) -> tuple[PagedDict[Deletion], ...]:
        return self._next, self._later, self._again

    def add(self, block_id: BlockId, deletion: Deletion) -> None:
        self._later.discard(block_id)
        self._again.discard(block_id)
        self._next[block_id] = deletion

    def add_all(self, block_ids: Sequence[int], deletions: Iterable[Deletion]) -> None:
        self._later.discard_all(block_ids)
        self._again.discard_all(block_ids)
        self._next.update(zip(block_ids, deletions))

    def get(self, block_id: BlockId) -> Deletion | None:
        return self._next.get(block_id) or self._later.get(block_id) or self._again.get(block_id)

    def discard(self, block_id: BlockId) -> None:
        for queue in self._queues:
            queue.discard(block_id)
        self.stop_awaiting(block_id)

    def await_report(self, block_id: BlockId, deletion: Deletion, now_ms: int, sent: int) -> None:
        """Keeps a deletion for `take_overdue`. `sent` is the number of its commands so far."""
        self.stop_awaiting(block_id)
        self._unconfirmed[block_id] = deletion, now_ms, sent

    def stop_awaiting(self, block_id: BlockId) -> None:
        self._unconfirmed.pop(block_id, None)

    def await_reports(self, sent: Mapping[int, Deletion], now_ms: int) -> None:
        """Works like `await_report` for deletions that were just sent for the first time."""
        self.stop_awaiting_all(sent)
        self._unconfirmed.update(zip(sent, zip(sent.values(), repeat(now_ms), repeat(1))))

    def stop_awaiting_all(self, block_ids: Iterable[int]) -> None:
        unconfirmed = self._unconfirmed
        for block_id in block_ids if unconfirmed else ():
            unconfirmed.pop(block_id, None)
        if not unconfirmed:
            unconfirmed.clear()  # An emptied dict keeps its memory otherwise.

    def take_unconfirmed(self) -> Sized:
        """Stops awaiting all deletions, and returns them for the caller to free."""
        taken, self._unconfirmed = self._unconfirmed, {}
        return taken

    def take_overdue(self, before_ms: int, limit: int) -> list[tuple[BlockId, Deletion, int]]:
        """Removes and returns deletions that have been awaited since before this time, each with
        the number of its commands."""
        taken = []
        for block_id, (deletion, since_ms, sent) in islice(self._unconfirmed.items(), limit):
            if since_ms >= before_ms:
                break
            taken.append((BlockId(block_id), deletion, sent))
        for block_id, _, _ in taken:
            del self._unconfirmed[block_id]
        return taken

    def absorb(self, others: PagedDict[Deletion]) -> None:
        """Moves all entries of `others` here and leaves `others` empty."""
        self._next.absorb(others)

    def take(self, limit: int) -> Iterator[tuple[int, Deletion]]:
        """Removes and returns the next entries. Half of them are postponed deletions, or more
        if there are few others: a steady flow of new deletions must not keep the postponed ones
        waiting."""
        if not self._later:
            self._later, self._again = self._again, self._later
        taken = self._next.take(limit - min(len(self._later), limit // 2))
        taken |= self._later.take(limit - len(taken))
        return iter(taken.items())

    def postpone(self, block_id: BlockId, deletion: Deletion) -> None:
        """Puts an entry back that was taken but has to wait."""
        self._again[block_id] = deletion

    def take_all(self) -> list[PagedDict[Deletion]]:
        """Removes and returns all entries, because the caller has to free them in steps."""
        taken = list(self._queues)
        self._unconfirmed.clear()
        self._next, self._later, self._again = PagedDict(), PagedDict(), PagedDict()
        return taken

"""Core. The state of a writer: its epoch, its open segment, and its committed and waiting batches.

- Q3 (P2): an epoch is used by only one writer: it is above every epoch that a majority has
  promised.
- Q4 (P1): a batch is released when a majority has acknowledged it, in the order of txids; a segment
  is finalized, or followed by the next, only when all of its batches are released.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from enum import Enum

from hdfsd.base.errors import ensure
from hdfsd.base.ids import Epoch, TxId


class Phase(Enum):
    NEW = "new"
    RECOVERING = "recovering"
    BETWEEN_SEGMENTS = "between segments"
    IN_SEGMENT = "in a segment"
    LOST = "lost"


class WriterStep(Enum):
    RECOVER = "recover"
    RECOVERED = "recovered"
    START = "start"
    WRITE = "write"
    FINALIZE = "finalize"
    LOSE = "lose"


TRANSITIONS: Mapping[tuple[Phase, WriterStep], Phase] = {
    (Phase.NEW, WriterStep.RECOVER): Phase.RECOVERING,
    (Phase.RECOVERING, WriterStep.RECOVERED): Phase.BETWEEN_SEGMENTS,
    (Phase.BETWEEN_SEGMENTS, WriterStep.START): Phase.IN_SEGMENT,
    (Phase.IN_SEGMENT, WriterStep.WRITE): Phase.IN_SEGMENT,
    (Phase.IN_SEGMENT, WriterStep.FINALIZE): Phase.BETWEEN_SEGMENTS,
    **{(phase, WriterStep.LOSE): Phase.LOST for phase in Phase},
}
"""The next phase for each phase and step. A missing key is a step that the caller must not take."""


MOVED_EPOCH = Epoch(2**63 - 1)
"""The epoch that the journals promise when the edits have been moved to another journal. It is the
last epoch that Java can represent, so that Hadoop's NameNodes can't become the writer either."""


def next_epoch(promised: Collection[Epoch]) -> Epoch:
    """Returns an epoch above every promise of a majority. The journals refuse it if another writer
    was faster."""
    return Epoch(max(promised) + 1)


def segment_to_recover(newest_segments: Iterable[TxId | None]) -> TxId | None:
    """Returns the first txid of the segment that may be unfinished, or None if no journal has a
    segment."""
    return max((first for first in newest_segments if first is not None), default=None)


@dataclass(slots=True)
class PendingBatch[T]:
    """A batch that waits for its majority; `waiter` belongs to the driver."""

    first_txid: TxId
    last_txid: TxId
    waiter: T


class WriterState[T]:
    """The phase and the txids of a writer, which determine what it may do next."""

    def __init__(self) -> None:
        self.phase = Phase.NEW
        self.epoch = Epoch(0)
        self.segment_first = TxId(0)
        self.next_txid = TxId(0)
        self.committed = TxId(0)
        self._waiting: deque[PendingBatch[T]] = deque()

    def begin_recovery(self) -> None:
        self._transition(WriterStep.RECOVER)

    def recovered(self, epoch: Epoch, last_txid: TxId) -> None:
        """Records that the journal ends at `last_txid`, finalized on a majority. 0 means that the
        journal is empty."""
        self._transition(WriterStep.RECOVERED)
        self.epoch, self.committed = epoch, last_txid
        self.next_txid = TxId(last_txid + 1)

    def start(self, first_txid: TxId) -> None:
        ensure("Q4", not self._waiting, "a segment starts while batches wait", self.describe())
        ensure("Q4", first_txid > self.committed, first_txid, self.describe())
        self._transition(WriterStep.START)
        self.segment_first = self.next_txid = first_txid

    def batch(self, first_txid: TxId, count: int, waiter: T) -> PendingBatch[T]:
        """Records a batch; the caller sends it."""
        if self.phase is not Phase.IN_SEGMENT:
            self._transition(WriterStep.WRITE)
        if first_txid != self.next_txid or count <= 0:
            ensure("Q4", False, first_txid, self.describe())
        batch = PendingBatch(first_txid, TxId(first_txid + count - 1), waiter)
        self.next_txid = TxId(first_txid + count)
        self._waiting.append(batch)
        return batch

    def finalize(self, first_txid: TxId, last_txid: TxId) -> None:
        expected = (self.segment_first, TxId(self.next_txid - 1))
        ensure("Q4", (first_txid, last_txid) == expected, first_txid, last_txid, self.describe())
        ensure("Q4", not self._waiting, "finalized while batches wait", self.describe())
        self._transition(WriterStep.FINALIZE)

    def commit(self, txid: TxId) -> list[T]:
        """Records that a majority has everything up to `txid`. Returns the waiters to release, in
        order."""
        if txid <= self.committed:
            return []
        released = []
        while self._waiting and self._waiting[0].last_txid <= txid:
            batch = self._waiting.popleft()
            self.committed = batch.last_txid
            released.append(batch.waiter)
        return released

    def lose(self) -> list[T]:
        """Records that the quorum or the epoch is lost for good. Returns the waiters to notify."""
        self._transition(WriterStep.LOSE)
        waiters = [batch.waiter for batch in self._waiting]
        self._waiting.clear()
        return waiters

    @property
    def oldest(self) -> PendingBatch[T] | None:
        """The batch that has waited longest."""
        return self._waiting[0] if self._waiting else None

    @property
    def newest(self) -> PendingBatch[T] | None:
        return self._waiting[-1] if self._waiting else None

    def describe(self) -> str:
        return (
            f"{self.phase.value}, epoch {self.epoch}, segment {self.segment_first},"
            f" next {self.next_txid}, committed {self.committed}, {len(self._waiting)} waiting"
        )

    def _transition(self, step: WriterStep) -> None:
        target = TRANSITIONS.get((self.phase, step))
        if target is None:
            ensure("Q4", False, f"{step.value} while {self.describe()}")
        assert target is not None
        self.phase = target

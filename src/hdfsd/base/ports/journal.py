"""Data. The shared journal as a NameNode uses it: one writer, many readers.

It is implemented for `qjournal://` (quorum.journal.QuorumJournal), `file://`
(shared_dir.writer) and `bookkeeper://` (bookkeeper.journal.BookKeeperJournal). Guarantees:

- P1: a future of `write` is done only when the batch is durable on the journal's own terms (fsynced
  on a majority of JournalNodes). Futures are done in the order of the writes.
- P2: after `recover` by another process, every method of the writer fails with QuorumLost. A writer
  that failed once can't be used again; a new one is created after a restart of the process.
- P3: `recover` decides what every later recovery would decide.
- `edits` returns only durable transactions, which no later recovery can discard.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol, runtime_checkable

from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, Epoch, NamespaceInfo, NodeId, TxId


@dataclass(frozen=True, slots=True)
class SegmentInfo:
    """A segment as a reader sees it; `last_txid` is inclusive."""

    first_txid: TxId
    last_txid: TxId
    in_progress: bool


@dataclass(frozen=True, slots=True)
class EditsChunk:
    """Durable transactions in order: `data` is whole op frames, back to back, no segment header.

    A `count` of 0 with empty data means that nothing newer is durable yet.
    """

    first_txid: TxId
    count: int
    data: bytes
    layout_version: int
    is_end: bool = False
    """Whether nothing newer was durable when the chunk was read, according to the journals that
    replied."""

    @property
    def last_txid(self) -> TxId:
        """Returns the last transaction in the chunk, or `first_txid - 1` when it is empty."""
        return TxId(self.first_txid + self.count - 1)


@dataclass(frozen=True, slots=True)
class JournalHealth:
    """The writer's view of one journal, for status pages and metrics."""

    journal: NodeId
    acked_txid: TxId
    """The last transaction that the journal acknowledged; 0 before the first."""
    lag_txns: int
    """The number of committed transactions that the journal has not acknowledged."""
    lag_ms: int
    """The age of the oldest batch that the journal has not acknowledged; 0 when there is none."""
    queued_bytes: int
    in_sync: bool
    reason: str
    """Why the journal is out of sync; empty when it is in sync."""


class JournalWriter(Protocol):
    """The one writer of a journal. Raises QuorumLost, with all reasons, when a majority failed.

    If the journal can't store every transaction that Hadoop's readers accept, the writer has an
    attribute `op_bytes_max`: the size of the largest one.
    """

    @property
    def epoch(self) -> Epoch:
        """Returns this writer's epoch, or 0 before `recover`."""
        ...

    @property
    def committed_txid(self) -> TxId:
        """Returns the last transaction known to be durable, or 0 when there is none."""
        ...

    async def recover(self) -> TxId:
        """Fences older writers with a new epoch and closes an unfinished segment.

        Returns the last transaction of the journal, 0 when it is empty.
        """
        ...

    async def start_segment(
        self, first_txid: TxId, layout_version: int = NAMENODE_LAYOUT_VERSION
    ) -> None:
        """Opens a segment; its first write must start at `first_txid`."""
        ...

    def write(self, first_txid: TxId, count: int, data: bytes) -> asyncio.Future[None]:
        """Sends a batch of whole op frames at once, without waiting for earlier ones.

        The future is done when the batch is durable, or fails with QuorumLost.
        """
        ...

    async def confirm(self) -> None:
        """Waits until a majority has confirmed, after the call began, that this is still the
        writer.

        Raises QuorumLost when another writer has taken over, or no majority can be reached (P2).
        """
        ...

    async def journal_returned(self) -> None:
        """Waits until a node that may lack a part of the open segment is back. It can take part
        again only from the next segment on, so the caller should start one now."""
        ...

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None:
        """Closes the open segment; all its writes must have been acknowledged."""
        ...

    async def purge(self, min_txid: TxId) -> None:
        """Lets the journals delete segments that end below `min_txid`; failures are only logged."""
        ...

    async def format(self, namespace: NamespaceInfo, force: bool = False) -> None:
        """Empties the journal on every node. Raises IOFault with the nodes on which that failed."""
        ...

    async def has_data(self) -> bool:
        """Returns whether any node is formatted. All must answer: raises QuorumLost otherwise."""
        ...

    def health(self) -> Sequence[JournalHealth]:
        """Returns one row per journal, in configured order."""
        ...

    async def close(self) -> None: ...


class JournalReader(Protocol):
    """The reading side of a journal, for standbys, checkpointers and bootstrap. Methods raise
    QuorumLost without a majority."""

    async def manifest(
        self, since_txid: TxId, in_progress_ok: bool = False
    ) -> Sequence[SegmentInfo]:
        """Returns the segments that hold `since_txid` or later transactions, in order and without
        gaps.

        The open segment, if requested, ends at its last durable transaction.
        """
        ...

    async def edits(self, since_txid: TxId, max_txns: int = 5000) -> EditsChunk:
        """Returns durable transactions from `since_txid` on, at most about `max_txns` of them.

        Raises CorruptData when no source holds `since_txid` though later ones exist.
        """
        ...

    async def newest_txid(self) -> TxId:
        """Returns the last durable transaction, or 0 when the journal is empty."""
        ...

    async def close(self) -> None: ...


class Journal(JournalWriter, JournalReader, Protocol):
    """A journal that can be both read and written: a standby reads, and writes once it is
    active."""


class LeftJournal(Journal, Protocol):
    """A journal whose edits can be moved to another one. Afterwards it can still be read, but
    `recover` fails until it is formatted."""

    async def mark_moved(self, successor: str) -> None:
        """Makes the journal refuse all writers from now on, both hdfsd's and Hadoop's. The refusal
        tells hdfsd's writers where the edits are. `recover` must have been called. Raises
        QuorumLost."""
        ...

    async def is_moved(self) -> bool: ...


@runtime_checkable
class DiscardingJournal(Protocol):
    """A journal that can discard durable transactions. This is only for the rollback of an upgrade,
    which returns to the namespace before those transactions."""

    async def discard_segments(self, first_txid: TxId) -> None:
        """Sets aside all segments from this transaction on, in all copies of the journal. The
        writer has called `recover`, and can't be used afterwards. Raises IOFault with the copies in
        which that failed, for example because `first_txid` is within a segment."""
        ...

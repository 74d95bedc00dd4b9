"""Core. Where a BackupNode stands in the stream of edits (Hadoop's BackupImage). Enforces F6.

It writes every transaction that it receives to its own edits directories. It applies them to the
namespace as they arrive only if it has all earlier ones; otherwise it first catches up.
"""

from __future__ import annotations

from enum import Enum

from hdfsd.base.errors import IllegalState
from hdfsd.base.ids import TxId
from hdfsd.namenode.secondary.signature import Segment


class Phase(Enum):
    WAITING = "waits for the next segment"
    """Transactions are ignored (Hadoop's DROP_UNTIL_NEXT_ROLL)."""
    CATCHING_UP = "catches up"
    """Transactions are only written (Hadoop's JOURNAL_ONLY)."""
    IN_SYNC = "in sync"
    """Transactions are written and applied (Hadoop's IN_SYNC)."""


class Ending(Enum):
    """What becomes of the open segment when the next one starts."""

    NOTHING_OPEN = "nothing is open"
    COMPLETE = "complete"
    TORN = "torn"
    """The last transactions of the segment did not arrive."""
    REPEATED = "repeated"
    """The same segment is started again, and it is still empty."""


class StreamPosition:
    def __init__(self, applied_txid: TxId) -> None:
        self.phase = Phase.WAITING
        self.written_txid = applied_txid
        """The last transaction that was received."""
        self.segment_first_txid = TxId(0)
        """The first transaction of the open segment; 0 if no segment is open."""
        self.contiguous_from = TxId(applied_txid + 1)
        """The first transaction from which all up to `written_txid` were received."""
        self.freezes_next = False
        """Whether transactions of the next segment are only written, not applied."""

    def start_segment(self, first_txid: TxId, applied_txid: TxId) -> Ending:
        """Moves to a new segment and returns how the open one ends. Raises IllegalState if the
        NameNode would write transactions a second time."""
        if first_txid <= applied_txid:
            raise IllegalState(
                f"The NameNode starts a segment at transaction {first_txid}, but this BackupNode"
                f" has applied {applied_txid}"
            )
        is_next = self.written_txid == first_txid - 1
        ending = Ending.COMPLETE if is_next else Ending.TORN
        if not self.segment_first_txid:
            ending = Ending.NOTHING_OPEN
        elif is_next and self.segment_first_txid == first_txid:
            ending = Ending.REPEATED
        if not is_next:
            self.contiguous_from = first_txid
        self.segment_first_txid, self.written_txid = first_txid, TxId(first_txid - 1)
        has_all = applied_txid == first_txid - 1
        self.phase = Phase.IN_SYNC if has_all and not self.freezes_next else Phase.CATCHING_UP
        return ending

    def expects(self, first_txid: TxId) -> bool:
        """Returns whether to write the transactions that begin with this one, or to ignore them.
        Raises IllegalState after a gap, which makes the rest of the segment useless."""
        if self.phase is Phase.WAITING:
            return False
        if first_txid != self.written_txid + 1:
            self.phase = Phase.WAITING
            raise IllegalState(
                f"received txid batch starting at {first_txid} but expected txn"
                f" {self.written_txid + 1}"
            )
        return True

    def wrote(self, last_txid: TxId) -> None:
        self.written_txid = last_txid

    def has_caught_up(self, applied_txid: TxId) -> bool:
        """Ends the phase CATCHING_UP if everything received is applied."""
        if self.phase is Phase.CATCHING_UP and applied_txid == self.written_txid:
            self.phase = Phase.IN_SYNC
        return self.phase is not Phase.CATCHING_UP

    def missing(self, applied_txid: TxId) -> Segment | None:
        """Returns the transactions that have to be fetched from the NameNode, or None if there are
        none."""
        first, last = TxId(applied_txid + 1), TxId(self.contiguous_from - 1)
        return Segment(first, last) if first <= last else None

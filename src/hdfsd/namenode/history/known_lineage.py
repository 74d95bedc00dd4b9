"""Core. Remembers the timelines from which a namespace has its edits. Enforces P24.

This reveals a journal that was put back and written again while this NameNode was away, even if no
command has announced that.
"""

from __future__ import annotations

from hdfsd.base.ids import TxId, era_of
from hdfsd.base.ports.journal import EditsChunk
from hdfsd.journal.history.lineage import UNKNOWN, Lineage, Timeline, foreign_timeline
from hdfsd.namenode.history.histories import OtherHistory


class KnownLineage:
    """The lineage of one NameNode's namespace. namenode.history.image_lineage stores it."""

    def __init__(self) -> None:
        self.own = UNKNOWN

    def check(self, chunk: EditsChunk, journal: Lineage) -> None:
        """Raises OtherHistory unless a chunk that was read with this lineage may be applied."""
        own = self.own.up_to(chunk.first_txid - 1)
        if foreign := foreign_timeline(own, journal, is_continued=chunk.count > 0):
            raise OtherHistory(
                f"the namespace has transaction {own.decided.txid} from another writer than the"
                f" journal, in which epoch {foreign.epoch} began at transaction"
                f" {foreign.first_txid}. One of them has missed a way back in time, such as the"
                " return to a copy of the JournalNodes' directories"
            )
        if chunk.count:
            self.advance(journal, chunk.last_txid)

    def advance(self, journal: Lineage, txid: TxId) -> None:
        """Records that the namespace has the journal's durable transactions up to `txid`."""
        if journal:
            self.own = journal.with_decided(txid)


def timeline_of_image(own: Lineage, txid: TxId) -> Timeline | None:
    """Returns the timeline of the last transaction in one of this NameNode's images, if that is
    known."""
    return own.timeline_at(txid) if txid <= own.decided.txid else None


def is_image_diverged(own: Lineage, txid: TxId, theirs: Timeline) -> bool:
    """Returns whether another NameNode's image contradicts the lineage. The image ends at `txid`,
    and that transaction belongs to the timeline `theirs`."""
    ours = own.timeline_at(txid)
    if ours is None or ours == theirs or era_of(ours.epoch) != era_of(theirs.epoch):
        return False
    # An observer or a deposed NameNode may not have heard of a later writer yet.
    return theirs.epoch <= ours.epoch or theirs.first_txid <= own.decided.txid

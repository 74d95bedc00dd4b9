"""Core. Decides which copy of an unfinished segment a new writer must propagate (HDFS-3077,
recovery).

Enforces Q1 (a committed txid is never lost), Q2 (two decisions about one segment agree) and R5.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from hdfsd.base.errors import InvariantBroken, ensure
from hdfsd.base.ids import Epoch, NodeId, TxId


class LostEdits(InvariantBroken):
    """A journal knows of committed transactions that no copy has (Q1). Without a bug, this means
    that directories were put back or damaged."""


@dataclass(frozen=True, slots=True)
class SegmentCopy:
    """One journal's copy of a segment; `last_txid` is inclusive. An accepted recovery may report an
    unfinished copy as finalized."""

    first_txid: TxId
    last_txid: TxId
    finalized: bool

    def describe(self) -> str:
        state = "finalized" if self.finalized else "in progress"
        return f"{self.first_txid}..{self.last_txid} {state}"


@dataclass(frozen=True, slots=True)
class PrepareAnswer:
    """One journal's answer about the segment to recover."""

    journal: NodeId
    segment: SegmentCopy | None
    """The journal's copy, as an accepted recovery describes it if there is one. None if the journal
    has no such segment."""
    accepted_epoch: Epoch
    """The epoch in which the journal accepted a recovery of this segment; 0 if it accepted none."""
    writer_epoch: Epoch
    """The last epoch that started a segment on this journal; 0 if none did."""
    committed_txid: TxId
    """The highest txid that the journal knows to be on a quorum; 0 if it knows of none."""

    @property
    def seen_epoch(self) -> Epoch:
        return max(self.accepted_epoch, self.writer_epoch)

    def describe(self) -> str:
        if self.segment is None:
            return f"{self.journal} does not have the segment"
        accepted = f", accepted in epoch {self.accepted_epoch}" if self.accepted_epoch else ""
        drawn = self.segment.describe()
        return f"{self.journal} has {drawn}, writer epoch {self.writer_epoch}{accepted}"


@dataclass(frozen=True, slots=True)
class RecoveryDecision:
    """The copy that every journal is asked to accept. `segment` is None if the segment was never on
    a quorum."""

    segment: SegmentCopy | None
    source: NodeId | None
    reason: str
    seen_epoch: Epoch | None = None
    """The epoch of the chosen unfinished copy: copies with the same epoch and length are identical.
    This is None if the chosen copy is finalized, because an unfinished copy of the same length may
    then differ."""


def decide(answers: Sequence[PrepareAnswer]) -> RecoveryDecision:
    """Picks what every later recovery would pick too; `answers` come from a quorum.

    The order is that of Hadoop's SegmentRecoveryComparator. Raises InvariantBroken when journals
    that follow the protocol could not have given these answers.
    """
    holders = [(a, a.segment) for a in answers if a.segment is not None]
    if not holders:
        return RecoveryDecision(None, None, "no journal of this quorum holds the segment")
    firsts = {segment.first_txid for _, segment in holders}
    ensure("Q2", len(firsts) == 1, "answers about different segments", _describe(answers))
    finalized = {segment.last_txid for _, segment in holders if segment.finalized}
    ensure("Q2", len(finalized) <= 1, "finalized with different ends", _describe(answers))
    best, segment = max(holders, key=lambda holder: _rank(*holder))
    newest = max(answers, key=lambda a: a.committed_txid)
    if newest.committed_txid > segment.last_txid:
        raise LostEdits(
            f"Q1: would end at {segment.last_txid} but {newest.journal} saw"
            f" {newest.committed_txid} committed; {_describe(answers)}"
        )
    seen_epoch = None if segment.finalized else best.seen_epoch
    return RecoveryDecision(segment, best.journal, _explain(best, segment, holders), seen_epoch)


def overclaiming(answers: Sequence[PrepareAnswer]) -> set[NodeId]:
    """Returns the journals whose committed txid lies beyond the best copy. Either that number is
    damaged or the copies have lost edits, so a recovery needs a majority without these journals."""
    holders = [(a, a.segment) for a in answers if a.segment is not None]
    if not holders:
        return set()
    _, best = max(holders, key=lambda holder: _rank(*holder))
    return {a.journal for a in answers if a.committed_txid > best.last_txid}


def outvote(answers: Sequence[PrepareAnswer], needed: int) -> Sequence[PrepareAnswer]:
    """Returns the answers without the committed txids that lie beyond the best copy, which are set
    to 0. If fewer than `needed` other journals have answered, the answers are returned
    unchanged."""
    wrong = overclaiming(answers)
    if len(answers) - len(wrong) < needed:
        return answers
    return [replace(a, committed_txid=TxId(0)) if a.journal in wrong else a for a in answers]


def finalized_on(answers: Sequence[PrepareAnswer]) -> set[NodeId]:
    """Returns the journals on which a recovery would change nothing. A journal that reports an
    accepted recovery has not finalized its own copy yet."""
    return {
        a.journal for a in answers if a.segment and a.segment.finalized and not a.accepted_epoch
    }


def _rank(answer: PrepareAnswer, segment: SegmentCopy) -> tuple[bool, Epoch, TxId]:
    # A finalized copy is already decided; otherwise the newest epoch wins, then the longest copy.
    if segment.finalized:
        return (True, Epoch(0), segment.last_txid)
    return (False, answer.seen_epoch, segment.last_txid)


def _explain(
    best: PrepareAnswer, segment: SegmentCopy, holders: Sequence[tuple[PrepareAnswer, SegmentCopy]]
) -> str:
    name = f"{best.journal} with {segment.describe()}"
    others = [(a, s) for a, s in holders if a is not best]
    if not others:
        return f"{name}: the only copy of this quorum"
    if segment.finalized:
        if all(s.finalized for _, s in others):
            return f"{name}: all copies are finalized and have the same end"
        return f"{name}: a finalized copy takes precedence"
    if any(a.seen_epoch < best.seen_epoch for a, _ in others):
        kind = "accepted recovery" if best.accepted_epoch >= best.writer_epoch else "writer"
        return f"{name}: {kind} of epoch {best.seen_epoch} is the newest"
    if any(s.last_txid < segment.last_txid for _, s in others):
        return f"{name}: the longest copy of epoch {best.seen_epoch}"
    return f"{name}: all copies of epoch {best.seen_epoch} have the same end"


def _describe(answers: Sequence[PrepareAnswer]) -> str:
    return "; ".join(a.describe() for a in answers)

"""Core. Counts the answers of journals and decides whether a majority is reached, still possible,
or impossible."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence, Set
from enum import Enum
from typing import NamedTuple

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import NodeId, TxId
from hdfsd.journal.history import eras
from hdfsd.journal.history.lineage import UNKNOWN, Lineage, diverged, newest_lineage
from hdfsd.journal.rules.voters import Voters, majority


def committed(acked: Sequence[TxId]) -> TxId:
    """Returns the highest txid that a majority has acknowledged; `acked` has one entry per
    journal."""
    return sorted(acked, reverse=True)[majority(len(acked)) - 1]


def credible_committed(claims: Sequence[int], end_txid: int, needed: int) -> TxId:
    """Returns the highest of the committed txids that the journals report (`claims`), leaving out
    those that must be damaged (R5).

    `end_txid` is the last transaction that any of them holds. Every majority holds all committed
    transactions, so `needed` journals that claim no more than that refute a higher claim.
    """
    consistent = [claim for claim in claims if claim <= end_txid]
    return TxId(max(consistent if len(consistent) >= needed else claims, default=0))


def outvoted[T](pasts: Mapping[T, tuple[int | None, Lineage]]) -> list[T]:
    """Returns the journals whose era or lineage differs from that of the others (Q8, Q9)."""
    found = eras.outvoted({journal: era for journal, (era, _) in pasts.items()})
    return found + diverged({j: lineage for j, (_, lineage) in pasts.items() if j not in found})


class Progress(NamedTuple):
    """This record says which journals have served a late request, and which have failed."""

    served: Set[NodeId]
    failures: Mapping[NodeId, str]
    alive: Set[NodeId]
    """The journals that answer a probe."""


class VoteResult(Enum):
    PENDING = "pending"
    WON = "won"
    LOST = "lost"


class Tally[T]:
    """The answers of a set of journals to one request: each answers or fails once, unless its
    failure is forgotten."""

    def __init__(
        self,
        journals: Sequence[NodeId],
        needed: int | None = None,
        groups: Sequence[Collection[str]] = (),
    ) -> None:
        """Creates a tally that is won with `needed` answers, by default those of a majority. With
        `groups`, it needs a majority of each of them instead."""
        self._voters = Voters(groups) if groups else None
        assert len(set(journals)) == len(journals)
        self._journals = tuple(journals)
        self._needed = majority(len(journals)) if needed is None else needed
        self._answers: dict[NodeId, T] = {}
        self._failures: dict[NodeId, str] = {}
        self._pasts: dict[NodeId, tuple[int | None, Lineage]] = {}
        self._outvoted: set[NodeId] = set()
        """The journals whose answers do not count, because others have another history."""

    def answer(
        self, journal: NodeId, value: T, era: int | None = None, lineage: Lineage = UNKNOWN
    ) -> None:
        self._record(journal)
        self._answers[journal] = value
        if era is not None or lineage:
            self._pasts[journal] = era, lineage
            if any(past != (era, lineage) for past in self._pasts.values()):
                self._outvoted = set(outvoted(self._pasts))

    def lineage(self) -> tuple[Lineage, bool]:
        """Returns the newest lineage of the answers that count, and whether a quorum has sent one.
        Only a quorum's lineage is sure to name every writer.."""
        known = {j: one for j, (_, one) in self._pasts.items() if one and j not in self._outvoted}
        return newest_lineage(known.values()), self.is_quorum(known)

    def fail(self, journal: NodeId, reason: str) -> None:
        self._record(journal)
        self._failures[journal] = reason

    def forget_failure(self, journal: NodeId) -> None:
        """Lets a journal that was asked again answer or fail once more."""
        del self._failures[journal]

    def has_result(self, journal: NodeId) -> bool:
        """Returns whether the journal has answered or failed."""
        return journal in self._answers or journal in self._failures

    def _record(self, journal: NodeId) -> None:
        assert journal in self._journals, journal
        assert journal not in self._answers, journal
        assert journal not in self._failures, journal

    @property
    def verdict(self) -> VoteResult:
        if self.is_won_without(()):
            return VoteResult.WON
        if self.complete or not self.is_quorum(self._journals - self._failures.keys()):
            return VoteResult.LOST
        return VoteResult.PENDING

    def require(self, what: str, timeout_ms: int = 0) -> Mapping[NodeId, T]:
        """Returns the answers, or raises QuorumLost if they are too few after `timeout_ms`."""
        if self.verdict is not VoteResult.WON:
            silent = f"no answer in {timeout_ms} ms" if timeout_ms else "no answer"
            raise QuorumLost(what, self.reasons(silent))
        return self.answers

    def is_won_without(self, left_out: Collection[NodeId]) -> bool:
        """Returns whether the answers of the other journals are enough."""
        return self.is_quorum(self._answers.keys() - left_out - self._outvoted)

    def is_quorum(self, counted: Collection[NodeId]) -> bool:
        """Returns whether the answers of these journals would be enough."""
        return self._voters.is_quorum(counted) if self._voters else len(counted) >= self._needed

    @property
    def complete(self) -> bool:
        """Whether every journal has answered or failed."""
        return len(self._answers) + len(self._failures) == len(self._journals)

    @property
    def answers(self) -> Mapping[NodeId, T]:
        """The answers in the order of the journals, not in that of their arrival."""
        return {j: one for j, one in self.answers_of_all_eras.items() if j not in self._outvoted}

    @property
    def answers_of_all_eras(self) -> Mapping[NodeId, T]:
        return {j: self._answers[j] for j in self._journals if j in self._answers}

    @property
    def failures(self) -> Mapping[NodeId, str]:
        return {j: self._failures[j] for j in self._journals if j in self._failures}

    def reasons(self, silent: str) -> Mapping[str, str]:
        """Returns why each journal did not answer. `silent` is the reason for those that have not
        responded yet."""
        causes = self._failures | dict.fromkeys(self._outvoted, eras.OTHER_ERA)
        open_journals = (j for j in self._journals if j in causes or j not in self._answers)
        return {j: causes.get(j, silent) for j in open_journals}

    def describe(self) -> str:
        def mark(journal: NodeId) -> str:
            if journal in self._answers:
                return "+"
            return "-" if journal in self._failures else "?"

        drawn = " ".join(f"{j}{mark(j)}" for j in self._journals)
        return f"{drawn} of {self._needed} needed: {self.verdict.value}"

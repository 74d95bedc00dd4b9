"""Core. Gives the error of a JournalNode its kind, on which a takeover bases its decisions.

Hadoop's JournalNodes send all these refusals as IOException, so only their words tell them apart.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum, auto
from typing import Self

from hdfsd.base.errors import QuorumLost, RemoteFault
from hdfsd.base.ids import NodeId
from hdfsd.journal.rules.members import OUTDATED

ALREADY_PROMISED = "<= last promise"
"""The part of a JournalNode's refusal of newEpoch that Hadoop's has too."""


class Stalled(QuorumLost):
    """A step gave up on silent journals, because the others may form a quorum in a new epoch."""


class UnusableSource(QuorumLost):
    """A recovery has failed because the journals could not fetch the chosen copy."""

    def __init__(self, lost: QuorumLost, source: NodeId) -> None:
        super().__init__(lost.what, lost.reasons)
        self.source = source


class ShortRecovery(QuorumLost):
    """A recovery would drop durable edits, which a journal outside its quorum may still have."""


class Refusal(Enum):
    EPOCH_SPENT = auto()
    OUTDATED_MEMBERS = auto()
    FETCH_FAILED = auto()
    OTHER = auto()


_WORDS = {
    Refusal.EPOCH_SPENT: ALREADY_PROMISED,
    Refusal.OUTDATED_MEMBERS: OUTDATED,
    Refusal.FETCH_FAILED: "/getJournal?",
}


class Refused(str):
    """The message of a JournalNode that runs and has refused a request."""

    __slots__ = ("kind",)
    kind: Refusal

    def __new__(cls, text: str) -> Self:
        refused = super().__new__(cls, text)
        refused.kind = next((k for k, words in _WORDS.items() if words in text), Refusal.OTHER)
        return refused


def failure_of(error: BaseException | None) -> str:
    """Returns the reason for which a request has failed. None means that it was cancelled."""
    return Refused(str(error)) if isinstance(error, RemoteFault) else str(error or "cancelled")


def refusers[K](reasons: Mapping[K, str], *kinds: Refusal) -> list[K]:
    """Returns the journals that have sent one of these kinds of refusals."""
    return [one for one, why in reasons.items() if isinstance(why, Refused) and why.kind in kinds]

"""Core. Judges a seed: which changes must exist, what is a false alarm, and what is excused."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence, Set
from dataclasses import dataclass
from functools import reduce

from tests.interop.swaps.plan import HADOOP, LAST, State, Step

ALARM = re.compile(r"(another|other) history|has diverged|would be lost|the shared journal ends at")
"""No plan loses an edit or lets a daemon miss a rollback, so each of these claims is false."""


class Fault(Exception):
    """Something that must not happen. `daemon` is empty if no daemon may be excused for it."""

    def __init__(self, what: str, daemon: str = "", evidence: str = "") -> None:
        super().__init__(f"{daemon} {what}".strip())
        self.daemon, self.evidence = daemon, evidence


def alarm_in(log: str) -> str:
    """Returns the first line with a false alarm, or an empty string."""
    return next(filter(ALARM.search, log.splitlines()), "")


class Ledger:
    """The names that clients have tried to create, each with what they know about the result."""

    def __init__(self) -> None:
        self.tried: set[str] = set()
        self.acknowledged: set[str] = set()
        self._before_upgrade: set[str] = set()
        self._maybe_in_image: set[str] = set()

    def begin_upgrade(self) -> None:
        self._before_upgrade = set(self.acknowledged)

    def have_rollback_image(self) -> None:
        self._maybe_in_image = set(self.tried)

    def roll_back(self) -> None:
        self.acknowledged, self.tried = set(self._before_upgrade), set(self._maybe_in_image)

    def compare(self, found: Set[str]) -> None:
        """Raises Fault unless a listing is right. A name that was listed must stay from now on."""
        if lost := self.acknowledged - found:
            raise Fault(f"{len(lost)} changes are lost", evidence=" ".join(sorted(lost)))
        if surplus := found - self.tried:
            raise Fault(f"{len(surplus)} undone changes are back", "", " ".join(sorted(surplus)))
        self.acknowledged |= found


def _lost_majority_to_full_disks(done: Sequence[Step]) -> bool:
    """Whether the NameNode has lacked a majority in its segment since a disk was full."""
    before = reduce(State.after, done[:-1], State())
    return bool(before.active) and not before.is_sound


def _has_rolled_back_with_hadoop(done: Sequence[Step]) -> bool:
    return any(step.action == "roll_back" and HADOOP in step.words for step in done)


def _has_had_hadoops_journalnode(done: Sequence[Step]) -> bool:
    return any(re.fullmatch(f"start jn. {HADOOP}", str(step)) for step in done)


@dataclass(frozen=True, slots=True)
class Excuse:
    """A known weakness of a NameNode that is not under test. Today's code then takes its place,
    and must do what it could not."""

    reason: str
    code: str
    evidence: str
    """A regular expression for the NameNode's refusal, alarm or last words."""
    applies: Callable[[Sequence[Step]], bool]


EXCUSES = (
    Excuse(
        "Hadoop's NameNode ends when full disks take its majority",
        HADOOP,
        "failed for required journal|too few journals successfully started",
        _lost_majority_to_full_disks,
    ),
    Excuse(
        "the last release ends when full disks take its majority",
        LAST,
        "No space left",
        _lost_majority_to_full_disks,
    ),
    Excuse(
        "the last release believes a lineage from before Hadoop's rollback",
        LAST,
        "other history",
        _has_rolled_back_with_hadoop,
    ),
    Excuse(
        "the last release believes that an upgrade goes on after Hadoop's rollback",
        LAST,
        "Preparing for upgrade",
        _has_rolled_back_with_hadoop,
    ),
    Excuse(
        "the last release gets no list from Hadoop's JournalNodes with old unfinished segments",
        LAST,
        "Invalid log manifest",
        _has_had_hadoops_journalnode,
    ),
    Excuse(
        "the last release misses the unfinished segment of one of Hadoop's JournalNodes",
        LAST,
        "would be lost",
        _has_had_hadoops_journalnode,
    ),
)


def excuse_for(fault: Fault, code: str, done: Sequence[Step]) -> str:
    """Returns why a fault of a daemon with this code does not count, or an empty string. `done`
    ends with the step in which the fault was noticed."""
    for excuse in EXCUSES if fault.daemon.startswith("nn") else ():
        if excuse.code == code and re.search(excuse.evidence, fault.evidence):
            if excuse.applies(done):
                return excuse.reason
    return ""

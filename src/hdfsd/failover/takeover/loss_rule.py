"""Core. Decides when the lock's holder hands over because its machine loses packets (F8).

Two controllers must agree, each from its own attempts to connect. The standby loses many attempts
to the holder, and next to none to a majority of the JournalNodes. The holder loses many attempts to
a majority of the JournalNodes. So neither a bad path between the two, nor a bad link of the
standby, nor a bad network causes a failover.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from itertools import pairwise

from hdfsd.journal.rules.voters import majority

SURVEY_ATTEMPTS = 40
LOSSY_MIN = 12
"""The number of lost attempts from which a path is lossy. An attempt needs two packets, so this is
a sixth of the packets in each direction."""
CLEAN_MAX = 1
"""The most lost attempts of a clean path. It is so far below LOSSY_MIN that an equal loss on all
paths practically never passes for the fault of one machine."""
GAPS_MIN = 4
"""The least number of separate runs of lost attempts on a lossy path. A path that is cut for a
while loses many attempts too, but in one run."""
HANDOVER_MS = 10_000
"""How long a holder that hands over stays out of the election."""
REST_MS = 600_000
"""How long a controller that has handed over takes part in no other handover. Losses that follow
the active NameNode, such as those from its clients' traffic, thus cause only one failover."""


def gaps_in(answers: Collection[bool]) -> int:
    """Returns how often an answered attempt follows a lost one."""
    return sum(after and not before for before, after in pairwise(answers))


@dataclass(frozen=True, slots=True)
class PathSurvey:
    """The outcomes of a series of attempts to connect to one daemon's machine."""

    target: str
    answers: Sequence[bool]

    @property
    def is_lossy(self) -> bool:
        return self.answers.count(False) >= LOSSY_MIN and gaps_in(self.answers) >= GAPS_MIN

    @property
    def is_clean(self) -> bool:
        return self.answers.count(False) <= CLEAN_MAX


def describe(paths: Sequence[PathSurvey]) -> str:
    losses = ", ".join(f"{path.answers.count(False)} to {path.target}" for path in paths)
    return f"of {SURVEY_ATTEMPTS} attempts to connect, it lost {losses}"


def standby_is_better(holder: PathSurvey, journals: Sequence[PathSurvey]) -> bool:
    """Returns whether a standby's path to the holder is lossy, while its paths to a majority of the
    JournalNodes are clean."""
    return holder.is_lossy and sum(path.is_clean for path in journals) >= majority(len(journals))


def holder_is_lossy(journals: Sequence[PathSurvey]) -> bool:
    """Returns whether the holder's paths to a majority of the JournalNodes are lossy."""
    return sum(path.is_lossy for path in journals) >= majority(len(journals))


@dataclass(slots=True)
class LastHandover:
    """The times that follow from this controller's last handover."""

    out_until_ms: int = 0
    rests_until_ms: int = 0

    def record(self, now_ms: int) -> None:
        self.out_until_ms, self.rests_until_ms = now_ms + HANDOVER_MS, now_ms + REST_MS

    def allows_another(self, now_ms: int) -> bool:
        return now_ms >= self.rests_until_ms

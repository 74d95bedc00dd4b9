"""Core. Derives from the NameNodes' logs which one was active when, and in which epoch."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

LINE = re.compile(r"(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d),(\d{3}) [A-Z]+ hdfsd\.([\w.]+): (.*)")
LOGGERS = ("journal.quorum.writer", "namenode.ha.lifecycle", "namenode.ha.active_log")
EPOCH = re.compile(r"epoch (\d+) established|the journal is recovered: epoch (\d+),")
"""Only writers on JournalNodes log the first line, also when they recover without a transition."""
ACTIVE = re.compile(r"\w+ → active in ")
PASSIVE = re.compile(r"active → \w+ in ")


@dataclass(frozen=True, slots=True)
class Stint:
    """The time from the start of a NameNode's epoch until it had certainly stopped being active."""

    namenode: str
    epoch: int
    claimed_s: float
    """When it knew that it owns the epoch."""
    active_s: float = math.inf
    """When it began to serve; infinite if it never did."""
    ended_s: float = math.inf

    def overlaps(self, began_s: float, ended_s: float) -> bool:
        return self.active_s <= ended_s and began_s <= self.ended_s


def stints_of(namenode: str, lines: Iterable[str], ends_s: Sequence[float]) -> list[Stint]:
    """`ends_s`: when its processes ended; the log contains all of them, one after another."""
    found: list[Stint] = []
    for at_s, text in _events(lines):
        if match := EPOCH.match(text):
            epoch = int(match[1] or match[2])
            if not found or found[-1].epoch != epoch:
                found.append(Stint(namenode, epoch, at_s))
        elif found and ACTIVE.match(text):
            found[-1] = _with(found[-1], active_s=at_s)
        elif found and PASSIVE.match(text) and math.isinf(found[-1].ended_s):
            found[-1] = _with(found[-1], ended_s=at_s)
    return [_ended(stint, ends_s) for stint in found]


def _with(stint: Stint, *, active_s: float | None = None, ended_s: float | None = None) -> Stint:
    return Stint(
        stint.namenode,
        stint.epoch,
        stint.claimed_s,
        stint.active_s if active_s is None else active_s,
        stint.ended_s if ended_s is None else ended_s,
    )


def _ended(stint: Stint, ends_s: Sequence[float]) -> Stint:
    death = min((end for end in ends_s if end >= stint.claimed_s), default=math.inf)
    return _with(stint, ended_s=min(death, stint.ended_s))


def _events(lines: Iterable[str]) -> Iterator[tuple[float, str]]:
    for line in lines:
        if (match := LINE.match(line)) and match[3] in LOGGERS:
            moment = datetime.strptime(match[1], "%Y-%m-%d %H:%M:%S").replace(tzinfo=UTC)
            yield moment.timestamp() + int(match[2]) / 1000, match[4]


class Reign:
    """All stints, ordered by epoch."""

    def __init__(self, stints: Iterable[Stint]) -> None:
        self.stints = sorted(stints, key=lambda stint: (stint.epoch, stint.claimed_s))

    def led_only_before(self, namenode: str, began_s: float, ended_s: float) -> Stint | None:
        """The stint in which it replied, if a successor was active before the call began."""
        who = [s for s in self.stints if s.namenode == namenode and s.overlaps(began_s, ended_s)]
        if not who:
            return None
        newest = who[-1]
        successors = (s.active_s for s in self.stints if s.epoch > newest.epoch)
        return newest if min(successors, default=math.inf) < began_s else None

"""Core. What a mirror stores beside its target, and the names and retention of its snapshots."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from dataclasses import asdict, dataclass, field
from datetime import UTC, datetime
from enum import StrEnum
from functools import partial
from itertools import groupby
from typing import NamedTuple

from hdfsd.base.errors import HdfsdError

VERSION = 1
HOUR_MS, DAY_MS = 3_600_000, 86_400_000
_TIME_FORMAT = "%Y%m%dT%H%M%S.%f"


class NeedsOperator(HdfsdError):
    """The mirror must not go on, and another attempt would not change that."""


class Step(StrEnum):
    """The work with which a round continues."""

    IDLE = "idle"
    DETACH = "detach"
    FILL = "fill"
    COMMIT = "commit"


class Keep(NamedTuple):
    """The numbers of earlier hours and days whose last snapshots stay. Periods without changes have
    no snapshots, and do not count."""

    hourly: int = 24
    daily: int = 7

    def expired(self, names: list[str]) -> list[str]:
        """Returns the snapshots to delete. `names` begins with the oldest."""
        kept = set(names[-1:])
        for count, period_ms in ((self.hourly, HOUR_MS), (self.daily, DAY_MS)):
            periods = [list(same) for _, same in groupby(names, partial(_period, period_ms))]
            if count and periods:
                kept.update(period[-1] for period in periods[-count - 1 :])
                # Without this one, a new mirror would have no older snapshot in its first hour.
                kept.add(periods[-1][0])
        return [name for name in names if name not in kept]


@dataclass(frozen=True, slots=True, kw_only=True)
class State:
    source: str
    job: str
    """A random name that all snapshots and temporary files of this mirror contain."""
    is_raw: bool
    """Whether encrypted files are copied as they are stored, with their zones and keys."""
    last: str = ""
    """The newest snapshot that is complete on both sides."""
    pending: str = ""
    """The source's snapshot that the present round copies."""
    step: Step = Step.IDLE
    current_ms: int
    """The last time at which the source was known to equal `last`, or else the mirror's start."""
    promotions: int = 0
    """How often either side has been promoted. The side with the higher number is the newer one."""
    is_promoted: bool = False
    keep: Keep = field(default_factory=Keep)
    """The retention. It is stored, so that a run without `--keep` deletes no more than usual."""
    problem: str = ""
    """The reason why the last round failed."""

    def encoded(self) -> bytes:
        return json.dumps({"version": VERSION, **asdict(self)}).encode()

    @classmethod
    def decoded(cls, data: bytes) -> State:
        """Raises NeedsOperator for a damaged state, or for that of a later release."""
        try:
            fields = dict(json.loads(data))
            if (version := fields.pop("version")) != VERSION:
                raise ValueError(f"it has version {version}, and this release reads {VERSION}")
            return cls(**{**fields, "step": Step(fields["step"]), "keep": Keep(*fields["keep"])})
        except (KeyError, TypeError, ValueError) as error:
            raise NeedsOperator(f"the mirror's state can't be read: {error}") from None

    def lag_s(self, now_ms: int) -> float:
        """Returns for how long changes of the source would be lost with it."""
        return max(0, now_ms - self.current_ms) / 1000

    def next_name(self, now_ms: int) -> str:
        """Returns the name of a new snapshot. It sorts after `last`, even if the clock went
        back."""
        earliest_ms = time_of(self.last) + 1 if self.last else 0
        return f"mirror-{self.job}-{time_text(max(now_ms, earliest_ms))}"

    def own(self, names: Iterable[str]) -> list[str]:
        """Returns the snapshots that this mirror has named, oldest first."""
        form = re.compile(rf"mirror-{self.job}-\d{{8}}T\d{{6}}\.\d{{3}}Z")
        return sorted(filter(form.fullmatch, names))


def time_text(time_ms: int) -> str:
    return f"{datetime.fromtimestamp(time_ms / 1000, UTC).strftime(_TIME_FORMAT)[:-3]}Z"


def time_of(name: str) -> int:
    """Returns the time in a snapshot's name, in milliseconds."""
    return round(datetime.fromisoformat(name.rpartition("-")[2]).timestamp() * 1000)


def _period(period_ms: int, name: str) -> int:
    return time_of(name) // period_ms

"""Core. Finds the pauses of applications in the record of their calls."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field

LONG_S = 1.5
"""A pause of this length counts as one. It is above the time-out of one attempt to connect."""
OK, FAILED, BROKEN = "ok", "failed", "broken"
"""The outcomes of a call. A broken stream ends its worker."""


@dataclass(frozen=True, slots=True)
class Call:
    row: str
    began_s: float
    ended_s: float
    outcome: str


@dataclass(frozen=True, slots=True)
class Pause:
    """The time from a call to the next success of its worker."""

    row: str
    began_s: float
    seconds: float
    is_over: bool = True


@dataclass(slots=True)
class Row:
    """What the workers of one row have seen."""

    longest_s: float = 0.0
    is_over: bool = True
    """Whether the longest pause had ended when the observation did."""
    long_pauses: int = 0
    """The greatest number of long pauses of one worker."""
    later_s: float = 0.0
    """The longest pause of a worker that began after its first long one."""
    failures: Counter[str] = field(default_factory=Counter)


def pauses_of(calls: Sequence[Call], since_s: float, now_s: float) -> Iterator[Pause]:
    """Yields the pauses of one worker that end after `since_s`. The last may still last."""
    began_s = None
    for call in calls:
        began_s = call.began_s if began_s is None else began_s
        if call.outcome == OK:
            if call.ended_s > since_s:
                yield Pause(call.row, began_s, call.ended_s - began_s)
            began_s = None
    last = calls[-1]
    began_s = last.ended_s if began_s is None else began_s
    if last.outcome != BROKEN and now_s - began_s > LONG_S:
        # The pipeline of a new file is reported only with the end of its call.
        row = "write" if last.row == "write-first" else last.row
        yield Pause(row, began_s, now_s - began_s, is_over=False)


def is_calm(calls: Sequence[Call], since_s: float, now_s: float) -> bool:
    """Returns whether a worker has had only quick successes since that time, or has ended."""
    recent = [call for call in calls if call.ended_s > since_s]
    return calls[-1].outcome == BROKEN or (
        any(call.began_s > since_s for call in recent)
        and all(call.outcome == OK for call in recent)
        and all(pause.seconds < LONG_S for pause in pauses_of(calls, since_s, now_s))
    )


def rows_of(workers: Iterable[Sequence[Call]], since_s: float, now_s: float) -> dict[str, Row]:
    rows: dict[str, Row] = {}
    for calls in workers:
        long_pauses: Counter[str] = Counter()
        for pause in pauses_of(calls, since_s, now_s):
            row = rows.setdefault(pause.row, Row())
            if pause.seconds > row.longest_s:
                row.longest_s, row.is_over = pause.seconds, pause.is_over
            if long_pauses.total():
                row.later_s = max(row.later_s, pause.seconds)
            long_pauses[pause.row] += pause.seconds >= LONG_S
            row.long_pauses = max(row.long_pauses, long_pauses[pause.row])
        for call in calls:
            if call.outcome != OK and call.ended_s > since_s:
                rows.setdefault(call.row, Row()).failures[call.outcome] += 1
    return rows

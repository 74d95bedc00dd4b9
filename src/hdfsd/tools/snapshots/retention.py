"""Core. Decides which snapshot a policy takes next, and which ones have expired.

Like restic, a policy keeps the newest snapshot of each of the last hours, days and weeks that have
one. Expiry depends only on the names and never on the present time, so a pause expires nothing, and
two machines always agree. The dates in the names may still come from wrong clocks. A snapshot
therefore stays if it is among the last ones either by its date or by its creation.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from operator import attrgetter

from hdfsd.base.snapshot_policy import HOUR_MS, Policy, Scheduled, scheduled_among

DOUBTED = 2
"""The first snapshots after a pause or a jump of the clock may have wrong dates, so this many of
them let no older snapshot expire. If the clocks of two machines disagree, the wrong one takes at
most this many in a row."""


def due(policy: Policy, names: Iterable[str], now_ms: int) -> str | None:
    """Returns the name of the snapshot to take now, if any. Machines that see the same snapshots
    choose the same name, which the NameNode accepts only once."""
    taken = sorted(scheduled_among(names), reverse=True)
    if not policy.is_due(taken, now_ms):
        return None
    return Scheduled(taken[0].number + 1 if taken else 1, now_ms // HOUR_MS).name


def expired(policy: Policy, names: Iterable[str]) -> list[str]:
    """Returns the snapshots to delete, oldest first. Only those that a policy has named expire."""
    taken = sorted(scheduled_among(names), reverse=True)
    kept = taken
    # Deleting snapshots can remove the evidence that the clock has jumped, and then more of them
    # expire. The loop finds those too, so that another machine that applies the same policy finds
    # nothing more to delete.
    while (fewer := _kept(policy, kept)) != kept:
        kept = fewer
    return [one.name for one in sorted(set(taken) - set(kept))]


def _kept(policy: Policy, newest_first: Sequence[Scheduled]) -> list[Scheduled]:
    kept = _newest_of_periods(policy, newest_first)
    for last in _ends_of_series(policy, newest_first):
        earlier = [one for one in newest_first if one <= last and one.hour <= last.hour]
        by_date = sorted(earlier, key=attrgetter("hour", "number"), reverse=True)
        kept |= _newest_of_periods(policy, by_date)
    return sorted(kept, reverse=True)


def _newest_of_periods(policy: Policy, newest_first: Sequence[Scheduled]) -> set[Scheduled]:
    kept: set[Scheduled] = set()
    for period in policy.periods:
        newest: dict[int, Scheduled] = {}
        for one in newest_first:
            newest.setdefault(period.of(one.hour), one)
        kept.update(list(newest.values())[: period.kept])
    return kept


def _ends_of_series(policy: Policy, newest_first: Sequence[Scheduled]) -> Iterator[Scheduled]:
    """Yields the snapshots whose dates may be the true present: the newest one, and each one
    before a recent pause or jump."""
    period = policy.periods[0]
    yield from newest_first[:1]
    for later, one in pairwise(newest_first):
        is_recent = newest_first[0].number - one.number <= DOUBTED
        if is_recent and period.of(later.hour) - period.of(one.hour) not in (0, 1):
            yield one

"""Years of the schedule, with pauses and with clocks that jump."""

from __future__ import annotations

import random
from collections.abc import Iterable
from copy import deepcopy
from datetime import UTC, datetime
from functools import cache

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hdfsd.base.snapshot_policy import HOUR_MS, Policy, is_overdue
from hdfsd.tools.snapshots import retention
from tests.soak.seeds import FRESH_SEED, soak_after

DAY_H, WEEK_H, YEAR_H = 24, 7 * 24, 365 * 24
START_H = 57 * YEAR_H
USUAL = Policy(24, 7, 4)
FOREIGN = frozenset({"monday", "mirror-0a1b2c3d-20190101T000000.000Z", "s20190101-000000.000"})
POLICIES = st.builds(Policy, *[st.integers(0, 5)] * 3).filter(any)
JUMPS_H = (1, 2, 5, 30, 9 * DAY_H, YEAR_H, 50 * YEAR_H)


class Directory:
    """The snapshots of one directory, each with the true hour of its creation."""

    def __init__(self, policy: Policy) -> None:
        self.policy, self.hour = policy, START_H
        self.taken: dict[str, int] = {}

    def run(self, ahead_h: int = 0) -> None:
        """Runs the schedule by a clock that is so far ahead, and checks what must always hold."""
        now_ms = (self.hour + ahead_h) * HOUR_MS + 60_000
        if name := retention.due(self.policy, self.names, now_ms):
            assert name not in self.taken
            self.taken[name] = self.hour
        before = len(self.taken)
        for old in retention.expired(self.policy, self.names):
            assert old != name
            del self.taken[old]  # This fails for a foreign snapshot.
        assert 1 <= len(self.taken) <= (2 + retention.DOUBTED) * sum(self.policy)
        if len(self.taken) < before:
            assert len(self.taken) >= min(count for count in self.policy if count)
            assert not retention.expired(self.policy, self.names)
        assert not is_overdue(self.policy.encoded(), self.names, now_ms)

    def run_for(self, hours: int, *clocks: int) -> None:
        for _ in range(hours):
            self.hour += 1
            for ahead_h in clocks or (0,):
                self.run(ahead_h)

    @property
    def names(self) -> set[str]:
        return self.taken.keys() | FOREIGN

    @property
    def hours(self) -> set[int]:
        return set(self.taken.values())


def by_the_calendar(policy: Policy, hours: Iterable[int]) -> set[int]:
    """The simple model: the last of these hours in each of the last periods that have one."""
    times = {hour: datetime.fromtimestamp(hour * 3600, UTC) for hour in sorted(hours)}
    kept: set[int] = set()
    for count, period in zip(policy, ("%F %H", "%F", "%G %V"), strict=True):
        last = {f"{time:{period}}": hour for hour, time in times.items()}
        kept.update(sorted(last.values(), reverse=True)[:count])
    return kept


@cache
def _settled(policy: Policy) -> Directory:
    directory = Directory(policy)
    directory.run_for(policy.weekly * WEEK_H + 7)
    return directory


def settled(policy: Policy = USUAL) -> Directory:
    return deepcopy(_settled(policy))


def test_a_steady_schedule_keeps_what_the_calendar_says() -> None:
    directory = settled()
    assert directory.hours == by_the_calendar(USUAL, range(START_H + 1, directory.hour + 1))
    assert retention.due(USUAL, directory.names, directory.hour * HOUR_MS + HOUR_MS - 1) is None


@settings(max_examples=25, deadline=None)
@given(POLICIES, st.lists(st.sampled_from((0, 1, 1, 1, *JUMPS_H[:-1])), max_size=80))
def test_a_pause_expires_no_more_than_the_calendar_says(policy: Policy, steps: list[int]) -> None:
    directory, hours = Directory(policy), set()
    for step_h in steps + [policy.periods[0].length_h] * (retention.DOUBTED + 1):
        directory.hour += step_h
        directory.run()
        hours |= directory.hours
        assert directory.hours >= by_the_calendar(policy, hours)
    assert directory.hours == by_the_calendar(policy, hours)


@pytest.mark.parametrize("ahead_h", soak_after([9 * DAY_H, -50 * YEAR_H, 5, 50 * YEAR_H, -30], 2))
def test_a_wrong_clock_neither_expires_the_good_snapshots_nor_stops_new_ones(ahead_h: int) -> None:
    directory = settled()
    good, hours = set(directory.taken), directory.hours
    directory.run(ahead_h)
    assert directory.names >= good
    for _ in range(10 * DAY_H):
        directory.run_for(1)
        hours.add(directory.hour)
        assert directory.hours >= by_the_calendar(USUAL, hours)


@pytest.mark.parametrize("ahead_h", soak_after([YEAR_H, -YEAR_H], 1))
def test_two_machines_with_different_clocks_keep_the_whole_history(ahead_h: int) -> None:
    directory = settled(policy := Policy(6, 3, 2))
    directory.run_for(3 * WEEK_H, 0, ahead_h)
    assert directory.hours >= by_the_calendar(policy, range(START_H, directory.hour + 1))


@pytest.mark.parametrize("seed", soak_after([1, 2, *range(FRESH_SEED, FRESH_SEED + 30)], 2))
def test_years_with_pauses_and_jumps(seed: int) -> None:
    dice = random.Random(seed)
    policy = Policy(dice.choice((0, 1, 6)), dice.choice((0, 1, 3)), dice.randint(1, 2))
    directory, period_h = Directory(policy), policy.periods[0].length_h
    while directory.hour < START_H + 5 * YEAR_H:
        clocks = [dice.choice((0, *JUMPS_H)) * dice.choice((1, -1)) for _ in range(2)]
        directory.run_for(dice.choice((1, 2, 30, 100)), *clocks[: dice.randint(1, 2)])
        directory.hour += dice.choice((0, 0, 3, 40, 40 * DAY_H, 200 * DAY_H))
        directory.run_for(dice.choice((0, 1, 50)))

    # A right clock takes snapshots at once, and in the end nothing of the wrong ones is left.
    directory.hour += -directory.hour % WEEK_H
    hours = set()
    for _ in range(5 * WEEK_H):
        directory.run_for(1)
        assert max(directory.hours) > directory.hour - 2 * period_h
        hours |= directory.hours
    assert directory.hours == by_the_calendar(policy, hours)


def test_a_snapshot_that_gets_its_old_name_back_expires_no_other() -> None:
    """While a snapshot has another name, later ones may get lower numbers than it had."""
    directory = settled(policy := Policy(6, 2))
    old = directory.taken
    directory.taken, hours = {}, directory.hours
    directory.run_for(3 * DAY_H)
    hours |= directory.hours
    directory.taken |= {name.replace("Z-", "Z-99"): hour for name, hour in old.items()}
    for _ in range(3 * DAY_H):
        directory.run_for(1)
        hours.add(directory.hour)
        assert directory.hours >= by_the_calendar(policy, hours)
    assert directory.hours == by_the_calendar(policy, hours)

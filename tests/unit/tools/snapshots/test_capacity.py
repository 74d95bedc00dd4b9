"""The room that a policy needs, compared with the schedule itself."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hdfsd.base.snapshot_policy import HOUR_MS, Policy
from hdfsd.tools.snapshots import retention
from hdfsd.tools.snapshots.capacity import Limits, needed, refusal

PLAIN, ORDERED = Limits(10, 20), Limits(10, 20, is_ordered=True)
WEEK_H = 7 * 24
END_OF_A_WEEK_H = 3000 * WEEK_H + 4 * 24 - 1


def peak(policy: Policy, hours: list[int], limits: Limits) -> int:
    """Runs the schedule at these hours, and returns the most snapshots that count at once."""
    live: set[str] = set()
    counted: list[str] = []
    most = 0
    for hour in hours:
        if name := retention.due(policy, live, hour * HOUR_MS):
            live.add(name)
            counted.append(name)
        most = max(most, len(counted) if limits.is_ordered else len(live))
        live -= set(retention.expired(policy, live))
        while counted[0] not in live:
            del counted[0]
    return most


@pytest.mark.parametrize(
    "policy", [Policy(24, 7, 4), Policy(49, 2), Policy(2, 0, 2), Policy(0, 8, 3)]
)
def test_a_pause_at_the_end_of_a_week_needs_all_the_room(policy: Policy) -> None:
    steady = range(END_OF_A_WEEK_H - 4 * WEEK_H, END_OF_A_WEEK_H + 1)
    step_h = policy.periods[0].length_h
    hours = [*steady, *(steady[-1] + WEEK_H * pauses + step_h for pauses in (1, 2, 3))]
    for limits in (PLAIN, ORDERED):
        assert peak(policy, hours, limits) == needed(policy, [], limits)


@settings(max_examples=50, deadline=None)
@given(
    st.builds(Policy, *[st.integers(0, 3)] * 3).filter(any),
    st.lists(st.sampled_from((1, 1, 1, 2, 23, 24, 200)), min_size=1, max_size=60),
    st.sampled_from((PLAIN, ORDERED)),
)
def test_no_pauses_need_more(policy: Policy, steps: list[int], limits: Limits) -> None:
    hours = [END_OF_A_WEEK_H + sum(steps[:end]) for end in range(len(steps))]
    assert peak(policy, hours, limits) <= needed(policy, [], limits)


def test_snapshots_with_other_names_need_room_too() -> None:
    names = ["monday", "scheduled-2027-01-03T14Z-57", "scheduled-2027-01-03T13Z-56#90"]
    assert (needed(Policy(2), names, PLAIN), needed(Policy(2), names, ORDERED)) == (7, 6)


@pytest.mark.parametrize(
    ("wanted", "before", "elsewhere", "reason"),
    [
        (10, 0, 10, None),
        (11, 12, 0, "max.limit allows 10"),
        (10, 0, 11, "filesystem.limit allows 20"),
        (9, 10, 30, None),
    ],
)
def test_refusals(wanted: int, before: int, elsewhere: int, reason: str | None) -> None:
    found = refusal(PLAIN, wanted, before, elsewhere)
    assert found is None if reason is None else reason in str(found)

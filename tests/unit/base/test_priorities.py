"""Urgent work gets most of the time, and no work starves."""

from __future__ import annotations

from collections import Counter

import pytest

from hdfsd.base.priorities import SHARES, STEP_S_MAX, Priority, Scheduler, steps_while


def turns(scheduler: Scheduler[Priority], count: int, step_s: float = 0.01) -> list[Priority]:
    taken = []
    for _ in range(count):
        taken.append(work := scheduler.take())
        scheduler.add(work, work, step_s)
    return taken


@pytest.mark.parametrize("step_s", [0, 0.01, 3600])
def test_shares_do_not_depend_on_the_number_of_works(step_s: float) -> None:
    scheduler = Scheduler[Priority]()
    for work in [*Priority, *[Priority.REQUEST] * 10]:
        scheduler.add(work, work, 0)
    counts = Counter(turns(scheduler, 100 * sum(SHARES), step_s))
    assert [counts[one] / 100 for one in Priority] == pytest.approx(SHARES, rel=0.05)


def test_long_steps_get_fewer_turns() -> None:
    scheduler, counts = Scheduler[Priority](), Counter[Priority]()
    steps_s = {Priority.REPAIR: 0.005, Priority.REQUEST: 0.05}
    for work in steps_s:
        scheduler.add(work, work, 0)
    for _ in range(1100):
        counts[work := scheduler.take()] += 1
        scheduler.add(work, work, steps_s[work])
    assert counts[Priority.REQUEST] == pytest.approx(100, abs=5)


def test_an_idle_priority_saves_up_nothing() -> None:
    scheduler = Scheduler[Priority]()
    scheduler.add(Priority.URGENT, Priority.URGENT, 0)
    turns(scheduler, 1000)
    scheduler.add(Priority.HOUSEKEEPING, Priority.HOUSEKEEPING, 0)
    assert turns(scheduler, 10).count(Priority.HOUSEKEEPING) == 1


def test_a_suspended_step_causes_no_long_rest() -> None:
    scheduler = Scheduler[str]()
    scheduler.add("work", Priority.REPAIR, 3600)
    assert [scheduler.take_rest_s(is_serving=True) for _ in range(2)] == [STEP_S_MAX, 0]


@pytest.mark.parametrize("count", [0, 2])
def test_no_step_is_taken_once_the_condition_fails(count: int) -> None:
    done: list[int] = []
    list(steps_while(lambda: len(done) < count, map(done.append, range(5))))
    assert len(done) == count

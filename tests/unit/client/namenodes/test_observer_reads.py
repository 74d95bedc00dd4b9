"""The steps of a read with observers."""

from __future__ import annotations

from collections.abc import Callable, Mapping

import pytest

from hdfsd.client.namenodes.observer_reads import ObserverRead, Observers, ReadAction

MSYNC, PROBE, READ_OBSERVER, READ_ACTIVE = (
    ReadAction.MSYNC,
    ReadAction.PROBE,
    ReadAction.READ_OBSERVER,
    ReadAction.READ_ACTIVE,
)
NEVER = -1


def observers(count: int = 3, *, auto_msync_ms: int = NEVER, probe_ms: int = 1_000) -> Observers:
    return Observers(range(count), auto_msync_ms=auto_msync_ms, probe_ms=probe_ms)


def walk(
    known: Observers,
    now_ms: float,
    roles: Mapping[int, bool],
    answers: Callable[[int], bool] = lambda index: True,
    *,
    on_active: bool = False,
) -> list[tuple[ReadAction, int]]:
    """The steps of one read. `roles`: which NameNodes are observers; `answers`: which reply."""
    reading, steps = ObserverRead(known, now_ms), []
    for _ in range(50):
        step = reading.next(now_ms)
        assert step.reason
        steps.append((step.action, step.index))
        if step.action is MSYNC:
            known.active_replied(now_ms)
        elif step.action is PROBE:
            known.probed(step.index, is_observer=roles[step.index])
        elif step.action is READ_ACTIVE:
            known.active_replied(now_ms)
            return steps
        elif answers(step.index):
            return steps
        else:
            reading.failed(step.index, on_active=on_active)
    raise AssertionError(f"no end: {steps}")


def test_the_first_read_syncs_with_the_active_and_finds_an_observer() -> None:
    known, roles = observers(), {0: False, 1: False, 2: True}
    assert walk(known, 0, roles) == [
        (MSYNC, -1),
        (PROBE, 0),
        (PROBE, 1),
        (PROBE, 2),
        (READ_OBSERVER, 2),
    ]
    assert walk(known, 5, roles) == [(READ_OBSERVER, 2)], "what is known is not asked again"


def test_no_msync_is_needed_after_a_write() -> None:
    known = observers()
    known.active_replied(0)
    assert walk(known, 1, {0: True, 1: False, 2: False}) == [(PROBE, 0), (READ_OBSERVER, 0)]


def test_the_next_observer_is_used_after_a_failure() -> None:
    known, roles = observers(), {0: True, 1: False, 2: True}
    known.active_replied(0)
    walk(known, 1, roles)
    steps = walk(known, 2, roles, lambda index: index != 0)
    assert steps == [(READ_OBSERVER, 0), (PROBE, 1), (PROBE, 2), (READ_OBSERVER, 2)]


def test_the_active_answers_if_all_observers_fail_and_they_are_tried_again() -> None:
    known, roles = observers(), {0: True, 1: False, 2: True}
    known.active_replied(0)
    steps = walk(known, 1, roles, lambda index: False)
    assert steps == [
        (PROBE, 0),
        (READ_OBSERVER, 0),
        (PROBE, 1),
        (PROBE, 2),
        (READ_OBSERVER, 2),
        (READ_ACTIVE, -1),
    ]
    assert walk(known, 2, roles) == [(PROBE, 0), (READ_OBSERVER, 0)]


def test_without_an_observer_none_is_tried_for_a_while() -> None:
    known, roles = observers(probe_ms=1_000), {0: False, 1: False, 2: False}
    probes = [(PROBE, 0), (PROBE, 1), (PROBE, 2), (READ_ACTIVE, -1)]
    assert walk(known, 0, roles) == [(MSYNC, -1), *probes]
    assert walk(known, 999, roles) == [(READ_ACTIVE, -1)]
    assert walk(known, 1_000, roles) == probes
    assert walk(known, 3_000, {**roles, 1: True}) == [(PROBE, 0), (PROBE, 1), (READ_OBSERVER, 1)]
    assert walk(known, 3_001, roles) == [(READ_OBSERVER, 1)]


def test_a_call_that_an_observer_can_not_answer_goes_to_the_active_at_once() -> None:
    known, roles = observers(), {0: True, 1: True, 2: True}
    known.active_replied(0)
    steps = walk(known, 1, roles, lambda index: False, on_active=True)
    assert steps == [(PROBE, 0), (READ_OBSERVER, 0), (READ_ACTIVE, -1)]
    assert walk(known, 2, roles) == [(READ_OBSERVER, 0)], "it is none the worse for it"


@pytest.mark.parametrize(
    ("period_ms", "now_ms", "due"),
    [(NEVER, 10_000_000, False), (0, 0, True), (100, 100, False), (100, 101, True)],
)
def test_an_msync_is_due_after_the_configured_time(
    period_ms: int, now_ms: float, due: bool
) -> None:
    known = observers(auto_msync_ms=period_ms)
    assert known.must_msync(0), "at first it is never known"
    known.active_replied(0)
    assert known.must_msync(now_ms) is due
    steps = walk(known, now_ms, {0: True, 1: False, 2: False})
    assert steps == [*([(MSYNC, -1)] if due else []), (PROBE, 0), (READ_OBSERVER, 0)]


def test_overlapping_failures_skip_an_observer_once() -> None:
    known = observers()
    known.active_replied(0)
    first, second = ObserverRead(known, 0), ObserverRead(known, 0)
    assert (first.next(0).index, second.next(0).index) == (0, 0)
    known.probed(0, is_observer=True)
    assert first.next(0).action is second.next(0).action is READ_OBSERVER
    first.failed(0)
    second.failed(0)
    assert known.current == 1
    known.probed(0, is_observer=True)
    assert known.is_observer is None, "what is heard late of another one says nothing of this one"
    assert (first.next(0).index, second.next(0).index) == (1, 1)


def test_observers_are_tried_in_the_given_order() -> None:
    known = Observers((2, 0, 1), auto_msync_ms=NEVER, probe_ms=1)
    known.active_replied(0)
    steps = walk(known, 0, {0: True, 1: False, 2: False})
    assert steps == [(PROBE, 2), (PROBE, 0), (READ_OBSERVER, 0)]

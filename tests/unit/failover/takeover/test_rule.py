from __future__ import annotations

import pytest

from hdfsd.failover.takeover import rule
from hdfsd.failover.takeover.rule import ATTEMPTS, Suspicion

UNREACHABLE = rule.Testimony({}, None)


def silent_for(millis: int) -> rule.Testimony:
    return rule.Testimony({"jn1": millis, "jn2": millis}, millis)


def watched(yield_ms: int = 0) -> Suspicion:
    suspicion = Suspicion(1000, yield_ms)
    suspicion.answered()
    return suspicion


def verdicts(suspicion: Suspicion, testimonies: list[rule.Testimony]) -> list[bool]:
    found = []
    for testimony in testimonies:
        suspicion.failed(testimony)
        found.append(suspicion.is_lost)
    return found


def test_a_machine_is_lost_after_all_attempts_and_the_whole_silence() -> None:
    found = verdicts(watched(), [silent_for(200 * n) for n in range(1, 7)])
    assert found == [False, False, False, False, True, True]


def test_a_long_silence_of_the_writer_does_not_replace_the_attempts() -> None:
    assert verdicts(watched(), [silent_for(60_000)] * ATTEMPTS) == [False] * 4 + [True]


def test_a_machine_is_not_lost_while_the_journalnodes_hear_its_writer() -> None:
    assert not any(verdicts(watched(), [silent_for(999)] * 50))


def test_attempts_do_not_count_while_the_journalnodes_are_unreachable() -> None:
    found = verdicts(watched(), [UNREACHABLE] * 50 + [silent_for(60_000)] * ATTEMPTS)
    assert found.index(True) == 50 + ATTEMPTS - 1


@pytest.mark.parametrize("testimony", [UNREACHABLE, silent_for(0)])
def test_a_verdict_ends_when_the_journalnodes_no_longer_support_it(
    testimony: rule.Testimony,
) -> None:
    assert verdicts(watched(), [silent_for(5000)] * ATTEMPTS + [testimony])[-2:] == [True, False]


def test_one_answer_starts_the_count_again() -> None:
    suspicion = watched()
    verdicts(suspicion, [silent_for(5000)] * ATTEMPTS)
    suspicion.answered()
    assert not suspicion.is_lost
    assert not any(verdicts(suspicion, [silent_for(5000)] * (ATTEMPTS - 1)))


def test_a_machine_that_has_never_answered_may_be_behind_a_firewall() -> None:
    assert not any(verdicts(Suspicion(1000), [silent_for(60_000)] * 50))


def test_a_controller_that_yields_waits_that_much_longer() -> None:
    found = verdicts(watched(yield_ms=2000), [silent_for(200 * n) for n in range(1, 20)])
    assert found.index(True) + 1 == 3000 // 200


def test_a_holder_that_hands_over_keeps_the_lock_until_its_writer_is_silent() -> None:
    suspicion = watched()
    for testimony in (UNREACHABLE, silent_for(999)):
        suspicion.handing_over(testimony)
        assert not suspicion.is_lost
    for millis in (1000, 1001):
        suspicion.handing_over(silent_for(millis))
        assert suspicion.is_lost


def test_a_machine_is_erratic_for_a_while_after_two_gaps_in_its_answers() -> None:
    suspicion = watched()
    for is_erratic in (False, True, True):
        verdicts(suspicion, [silent_for(0)] * 3)
        assert suspicion.connections > 1
        suspicion.answered()
        assert (suspicion.is_erratic, suspicion.connections) == (is_erratic, 1)
    for _ in range(rule.RECENT_ATTEMPTS):
        suspicion.answered()
    assert not suspicion.is_erratic


@pytest.mark.parametrize(("yield_ms", "attempts"), [(0, 5), (250, 6), (450, 7)])
def test_only_the_last_attempt_needs_the_silence(yield_ms: int, attempts: int) -> None:
    suspicion, limit_ms = Suspicion(1003, yield_ms), 1003 + yield_ms
    assert (suspicion.attempt_ms, suspicion.failures, suspicion.is_lost) == (200, 0, False)
    suspicion.answered()
    silences = [0] * (attempts - 1) + [limit_ms - 1, limit_ms]
    assert verdicts(suspicion, list(map(silent_for, silences))) == [False] * attempts + [True]
    assert suspicion.failures == attempts


def test_a_testimony_names_each_journalnode() -> None:
    assert silent_for(7).describe() == "jn1 7 ms ago, jn2 7 ms ago"

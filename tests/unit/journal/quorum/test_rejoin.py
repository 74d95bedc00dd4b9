"""When the log is rolled so that a returned journal can rejoin."""

from __future__ import annotations

from hdfsd.base.ids import NodeId
from hdfsd.journal.quorum.rejoin import PAUSE_MS_MAX, RejoinBackoff

J1, J2, J3 = NodeId("j1"), NodeId("j2"), NodeId("j3")


def test_journals_restarted_in_turn_never_wait() -> None:
    backoff = RejoinBackoff()
    for now_ms in range(0, 100_000, 1_000):
        journal = (J1, J2, J3)[now_ms // 1_000 % 3]
        assert backoff.wait_ms(journal, now_ms) == 0
        backoff.record_roll(journal, now_ms)


def test_a_journal_that_comes_and_goes_waits_longer_each_time() -> None:
    backoff, now_ms, waits = RejoinBackoff(), 5, []
    for _ in range(10):
        waits.append(backoff.wait_ms(J1, now_ms) // 1_000)
        now_ms += backoff.wait_ms(J1, now_ms)
        backoff.record_roll(J1, now_ms)
    assert waits == [0, 1, 2, 4, 8, 16, 32, 64, 120, 120]


def test_two_absent_journals_do_not_cause_endless_log_rolls() -> None:
    """Two of the five journals have full disks."""
    backoff, now_ms, rolls = RejoinBackoff(), 0, 0
    while now_ms < 3_600_000 and rolls < 1_000:
        wait_ms, journal = min((backoff.wait_ms(journal, now_ms), journal) for journal in (J1, J2))
        now_ms += wait_ms
        backoff.record_roll(journal, now_ms)
        rolls += 1
    assert rolls < 100


def test_after_a_quiet_time_it_does_not_wait() -> None:
    backoff = RejoinBackoff()
    for now_ms in (0, 1_000, 3_000):
        backoff.record_roll(J1, now_ms)
    assert backoff.wait_ms(J1, 3_000) == 4_000
    later_ms = 3_000 + 2 * PAUSE_MS_MAX
    assert backoff.wait_ms(J1, later_ms) == 0
    backoff.record_roll(J1, later_ms)
    assert backoff.wait_ms(J1, later_ms) == 1_000


def test_a_return_counts_as_soon_for_twice_the_last_pause() -> None:
    for after_ms, wait_ms in [(1_999, 2_000), (2_000, 1_000), (2_001, 1_000)]:
        backoff, now_ms = RejoinBackoff(), 1_023 + after_ms
        backoff.record_roll(J1, 1_023)
        backoff.record_roll(J1, now_ms)
        assert backoff.wait_ms(J1, now_ms + 7) == wait_ms - 7

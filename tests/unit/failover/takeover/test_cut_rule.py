from __future__ import annotations

import pytest

from hdfsd.failover.takeover.cut_rule import DOUBT_MS, REPORTS, REST_MS, CutSuspicion

LIMIT_MS = 900


def report(cut: CutSuspicion, now_ms: int, times: int = REPORTS) -> bool:
    for _ in range(times):
        cut.testified(LIMIT_MS, now_ms, has_reported=True)
    return cut.is_cut_off


def test_a_cut_needs_several_reports() -> None:
    cut = CutSuspicion(LIMIT_MS)
    assert not report(cut, 0, REPORTS - 1)
    assert report(cut, 0, 1)


def test_a_silent_writer_that_reports_nothing_is_neither_cut_off_nor_asked_more_often() -> None:
    cut = CutSuspicion(LIMIT_MS)
    for _ in range(2 * REPORTS):
        cut.testified(60_000, 0, has_reported=False)
    assert (cut.is_cut_off, cut.due_ms) == (False, LIMIT_MS // 2)


@pytest.mark.parametrize("silent_ms", [None, 0, LIMIT_MS - 1])
def test_the_evidence_ends_unless_a_quorum_misses_the_writer(silent_ms: int | None) -> None:
    cut = CutSuspicion(LIMIT_MS)
    report(cut, 0)
    cut.testified(silent_ms, 0, has_reported=True)
    assert not report(cut, DOUBT_MS, REPORTS - 1)


def test_reports_do_not_count_soon_after_the_standby_was_cut_off_itself() -> None:
    cut = CutSuspicion(LIMIT_MS)
    cut.testified(None, 0, has_reported=False)
    assert not report(cut, DOUBT_MS - 1)
    assert report(cut, DOUBT_MS)


def test_only_a_takeover_for_a_cut_is_followed_by_a_rest() -> None:
    cut = CutSuspicion(LIMIT_MS)
    cut.holder_changed(0)
    assert report(cut, 0)
    cut.holder_changed(0)
    cut.doubt(1)
    assert not report(cut, REST_MS - 1)
    assert report(cut, REST_MS)


def test_the_journalnodes_are_asked_when_the_limit_would_be_reached() -> None:
    cut = CutSuspicion(LIMIT_MS)
    cut.testified(LIMIT_MS - 100, 5_000, has_reported=False)
    assert cut.due_ms == 5_100


@pytest.mark.parametrize("pause_ms", [DOUBT_MS, REST_MS])
def test_a_pause_begins_with_its_cause(pause_ms: int) -> None:
    cut, now_ms = CutSuspicion(LIMIT_MS), 65_535
    assert not cut.is_writer_missed
    if pause_ms == REST_MS:
        assert report(cut, 5, REPORTS + 1)
        cut.holder_changed(now_ms)
        assert not cut.is_writer_missed
    else:
        cut.doubt(now_ms)
    assert not report(cut, now_ms + pause_ms - 1)
    assert not report(cut, now_ms + pause_ms, REPORTS - 1)
    assert report(cut, now_ms + pause_ms, 1)


def test_only_new_evidence_hastens_the_next_question() -> None:
    cut = CutSuspicion(901)
    for silent_ms, has_reported, wait_ms in (
        (0, False, 450),
        (901, False, 0),
        (950, False, 450),
        (901, True, 0),
        (900, True, 1),
    ):
        cut.testified(silent_ms, 1023, has_reported=has_reported)
        assert (cut.due_ms - 1023, cut.is_writer_missed) == (wait_ms, silent_ms > 900)

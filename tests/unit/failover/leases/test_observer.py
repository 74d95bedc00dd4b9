from __future__ import annotations

from dataclasses import replace
from itertools import product

import pytest

from hdfsd.base.errors import OutcomeUnknown
from hdfsd.base.ports.lease_store import Holder, Record, Stored
from hdfsd.failover.leases.observer import LeaseObserver

A, B = Holder("a", b"A", 8000), Holder("b", b"B", 8000)
OF_A, OF_B = Stored(Record("1", A, b"A", 1), ("1",)), Stored(Record("2", B, b"B", 2), ("2",))


def observed(*reads: tuple[Stored, int]) -> LeaseObserver:
    observer = LeaseObserver(8000)
    for stored, now_ms in reads:
        observer.observe(stored, now_ms)
    return observer


def test_a_lease_expires_for_others_when_it_was_seen_unchanged_for_its_duration() -> None:
    observer = observed((OF_A, 100), (OF_A, 4000), (OF_A, 8000))
    assert (observer.locked("b", b"B"), observer.pause_ms()) == (None, 100)
    observer.observe(OF_A, 8100)
    assert observer.locked("b", b"B") == Record("1", B, b"A", 1)
    assert observer.is_held_by("a")


def test_a_renewal_or_a_gap_between_reads_restarts_the_count() -> None:
    renewed = Stored(OF_A.record, ("9",))
    assert observed((OF_A, 0), (OF_A, 4000), (renewed, 8000)).holder("b") == A
    assert observed((OF_A, 0), (OF_A, 60_000)).holder("b") == A


@pytest.mark.parametrize("backup", [OF_A, Stored(None, ("",))])
def test_the_last_record_stays_valid_after_a_restore(backup: Stored) -> None:
    observer = observed((OF_A, 0), (OF_B, 1), (backup, 2))
    assert (observer.record, observer.repaired("a")) == (OF_B.record, None)
    assert observer.repaired("b") == OF_B.record


def test_only_the_holder_changes_the_breadcrumb() -> None:
    observer = observed((OF_A, 0))
    assert observer.with_breadcrumb("a", None, 1) == Record("", None, None, 2)
    for session, version in (("b", 1), ("a", 0), ("a", None)):
        with pytest.raises(OutcomeUnknown):
            observer.with_breadcrumb(session, b"x", version)


@pytest.mark.parametrize(("lease_ms", "usual_ms"), [(1002, 250), (8000, 2000), (20_000, 2000)])
def test_a_lease_lasts_as_long_as_its_holder_says(lease_ms: int, usual_ms: int) -> None:
    stored, observer = Stored(Record("1", Holder("b", b"B", lease_ms)), ("1",)), observed()
    for left_ms in (lease_ms, lease_ms // 2, usual_ms + 1, usual_ms - 1, 1, 0, -1):
        observer.observe(replace(stored), 1023 + lease_ms - left_ms)
        assert [observer.holder(other) is None for other in "ac"] == [left_ms <= 0] * 2
        assert [one for one in "abc" if observer.is_held_by(one)] == ["b"]
        assert observer.pause_ms() == (min(left_ms, usual_ms) if left_ms > 0 else usual_ms)


@pytest.mark.parametrize(("gap_ms", "is_free"), [(4000, True), (4001, False)])
def test_a_gap_of_more_than_half_a_lease_restarts_the_count(gap_ms: int, is_free: bool) -> None:
    observer = observed(*((OF_A, 1023 + ms) for ms in (0, gap_ms, 8000)))
    assert (observer.holder("b") is None) == is_free


@pytest.mark.parametrize("is_restored", [False, True])
def test_a_lease_that_the_store_times_expires_here_only_after_a_restore(is_restored: bool) -> None:
    timed = Stored(Record("0", Holder("b", b"B", None)), ("2",))
    reads = [(OF_A if is_restored else timed, ms) for ms in (2, 4000, 8000, 8002)]
    observer = observed((OF_A, 0), (timed, 1), *reads)
    assert (observer.is_restored, observer.holder("c") is None) == (is_restored, is_restored)


def test_a_lock_is_seized_only_from_the_lost_holder_that_wrote_the_breadcrumb() -> None:
    for named, crumb, lost in product((b"A", b"C"), repeat=3):
        observer = observed((Stored(Record("1", Holder("a", named, 8000), crumb, 5), ()), 0))
        expected = Record("1", B, crumb, 6) if len({named, crumb, lost}) == 1 else None
        assert observer.seized("b", lost, b"B") == expected
    assert observed().seized("b", b"A", b"B") is None
    assert observed((Stored(Record("1"), ()), 0)).seized("b", b"A", b"B") is None


def test_the_versions_of_a_breadcrumb_only_count_up() -> None:
    observer = observed((Stored(Record("1", A, b"A", 5), ()), 0))
    assert observer.formatted(keep=True) is observer.unlocked("b") is None
    assert observer.formatted(keep=False) == Record("", None, None, 6)
    assert observer.with_breadcrumb("a", b"x", 5) == Record("", A, b"x", 6)
    assert observer.unlocked("a") == Record("1", None, b"A", 5)


def test_an_election_begins_without_a_breadcrumb() -> None:
    for observer in (observed(), observed((Stored(Record("1", A), ()), 0))):
        assert (observer.breadcrumb(), observer.is_restored) == (None, False)

from __future__ import annotations

import pytest

from hdfsd.base.errors import OutcomeUnknown
from hdfsd.failover.leases.observer import LeaseObserver
from hdfsd.ports.lease_store import Holder, Record, Stored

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

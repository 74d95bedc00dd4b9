"""When each daemon counts as ready."""

from __future__ import annotations

import pytest

from hdfsd.daemons import readiness
from hdfsd.daemons.readiness import REPORTS_PATIENCE_MS, SafeModeWait
from hdfsd.datanode.namenodes.contact import Contact
from hdfsd.failover.elector import ElectionState
from hdfsd.failover.health import HealthState

INFORMED, DOWN, PENDING = Contact(1, 1), Contact(failure="refused"), Contact(1)


@pytest.mark.parametrize(
    ("obstacle", "wait", "is_ready"),
    [
        (None, None, True),
        ("the journal is unread", None, False),
        (None, SafeModeWait("", REPORTS_PATIENCE_MS - 1), False),
        (None, SafeModeWait("", REPORTS_PATIENCE_MS), True),
        (None, SafeModeWait("", REPORTS_PATIENCE_MS, is_ending=True), False),
        (None, SafeModeWait("", REPORTS_PATIENCE_MS, peer_has_blocks=True), False),
    ],
)
def test_a_namenode_waits_only_for_datanodes_that_run(
    obstacle: str | None, wait: SafeModeWait | None, is_ready: bool
) -> None:
    assert readiness.namenode_readiness("standby", obstacle, wait).is_ready is is_ready


@pytest.mark.parametrize(
    ("first", "second", "is_ready"),
    [
        (INFORMED, INFORMED, True),
        (INFORMED, DOWN, True),
        (INFORMED, PENDING, False),
        (DOWN, DOWN, False),
    ],
)
def test_a_datanode_informs_all_namenodes_that_answer(
    first: Contact, second: Contact, is_ready: bool
) -> None:
    assert readiness.datanode_readiness({"nn1": first, "nn2": second}).is_ready is is_ready


def test_a_controller_is_ready_with_a_healthy_namenode_and_a_place_in_the_election() -> None:
    ready = {
        (health, election)
        for health in HealthState
        for election in ElectionState
        if readiness.controller_readiness(health, election, stays_out=False).is_ready
    }
    healthy = HealthState.SERVICE_HEALTHY
    assert ready == {(healthy, ElectionState.ACTIVE), (healthy, ElectionState.STANDBY)}
    assert readiness.controller_readiness(healthy, ElectionState.OUT, stays_out=True).is_ready


@pytest.mark.parametrize("absence", readiness.Absence)
def test_a_journalnode_that_the_writer_does_without_is_not_ready(
    absence: readiness.Absence,
) -> None:
    found = readiness.journalnode_readiness({}, is_learning=False, absences={"ns": absence})
    assert not found.is_ready
    assert found.awaits_operator is (absence is not readiness.Absence.BEHIND)


def test_a_journalnode_is_ready_unless_a_journal_is_damaged() -> None:
    assert readiness.journalnode_readiness({}, is_learning=False).is_ready
    assert readiness.journalnode_readiness({"ns": ""}, is_learning=True).is_ready
    assert not readiness.journalnode_readiness({"ns": "bad VERSION"}, is_learning=False).is_ready

"""Who was active when, from records that are incomplete after a crash."""

from __future__ import annotations

from typing import Any

from hdfsd.failover.reports.active_periods import (
    REPLACED,
    STARTED_AGAIN,
    ActivePeriod,
    active_periods,
)

LOST = "it closed the connection"


def record(source: str, target: str, began_ms: int, millis: int = 0) -> dict[str, Any]:
    return {"from": source, "to": target, "began_wall_ms": began_ms, "millis": millis}


def failover(began_ms: int, millis: int, *, succeeded: bool = True) -> dict[str, Any]:
    times = {"began_wall_ms": began_ms, "millis": millis}
    return {"cause": f"cause of {began_ms}", "succeeded": succeeded, **times}


def node(
    name: str,
    *records: dict[str, Any],
    state: str | None = "standby",
    since_ms: int = 0,
    failovers: tuple[dict[str, Any], ...] = (),
    health: tuple[tuple[int, str, str], ...] = (),
) -> dict[str, Any]:
    changes = [{"wall_ms": ms, "state": state, "reason": why} for ms, state, why in health]
    return {
        "id": name,
        "state": state,
        "last_transition_wall_ms": since_ms,
        "transition_records": list(records),
        "controller": {"failovers": list(failovers), "health_changes": changes},
    }


def test_a_killed_namenode_is_followed_by_the_other_one() -> None:
    killed = node(
        "nn1",
        record("initializing", "standby", 600),
        failovers=(failover(100, 20), failover(110, 5, succeeded=False)),
        health=((90, "SERVICE_HEALTHY", "fine"), (500, "SERVICE_NOT_RESPONDING", LOST)),
    )
    follower = node(
        "nn2",
        record("initializing", "standby", 50),
        record("standby", "active", 510, 30),
        state="active",
        failovers=(failover(505, 35),),
    )
    assert active_periods([killed, follower]) == [
        ActivePeriod("nn1", 120, "cause of 100", 500, LOST),
        ActivePeriod("nn2", 540, "cause of 505", None, "", 40),
    ]


def test_a_change_that_an_operator_made_without_controllers() -> None:
    one = node("nn1", record("standby", "active", 100), record("active", "standby", 200, 7))
    two = node("nn2", record("standby", "active", 300, 10), state="active")
    assert active_periods([one, two]) == [
        ActivePeriod("nn1", 100, "", 200, "it became standby"),
        ActivePeriod("nn2", 310, "", None, "", 110),
    ]


def test_a_namenode_that_was_started_again_may_become_active_again() -> None:
    one = node("nn1", record("initializing", "standby", 400), failovers=(failover(100, 0),))
    again = node("nn1", record("standby", "active", 450), state="active")
    assert active_periods([one, again]) == [
        ActivePeriod("nn1", 100, "cause of 100", 400, STARTED_AGAIN),
        ActivePeriod("nn1", 450, "", None, "", 50),
    ]


def test_a_missing_end_is_the_beginning_of_the_next_failover() -> None:
    one = node("nn1", failovers=(failover(100, 0),), state=None)
    two = node("nn2", failovers=(failover(300, 25),), state="active")
    assert active_periods([one, two])[0] == ActivePeriod("nn1", 100, "cause of 100", 300, REPLACED)


def test_hadoops_namenode_reports_its_last_transition_only() -> None:
    nodes = [node("nn1", state="active", since_ms=77), node("nn2", since_ms=99)]
    assert active_periods(nodes) == [ActivePeriod("nn1", 77)]
    assert active_periods(nodes)[0].as_json() == {
        "namenode": "nn1",
        "began_wall_ms": 77,
        "cause": "",
        "ended_wall_ms": None,
        "ended_by": "",
        "gap_ms": None,
    }


def test_nobody_was_active() -> None:
    assert active_periods([node("nn1"), node("nn2", since_ms=5)]) == []


def test_the_successor_knows_what_ended_a_period() -> None:
    one = node("nn1", failovers=(failover(100, 0),), state=None)
    found = {**failover(300, 25), "former": "nn1", "former_ended_by": "it died"}
    two = node("nn2", record("standby", "active", 305, 10), failovers=(found,), state="active")
    assert [period.ended_by for period in active_periods([one, two])] == ["it died", ""]

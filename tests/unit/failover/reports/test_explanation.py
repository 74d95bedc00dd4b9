"""The explanation for programs; its text is tested in tests/unit/cli."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.ids import Address
from hdfsd.failover.causes import OWN_BREADCRUMB
from hdfsd.failover.policy import ServiceState
from hdfsd.failover.reports.explanation import NodeReport, explanation, timing_of
from hdfsd.failover.timeline import FAILOVERS_MAX, LOCK_FREED

ADDRESS = Address("nn1", 8020)


def test_a_namenode_reports_its_transactions_journals_and_page() -> None:
    addresses = NameNodeAddresses("ns", "nn1", ADDRESS, None, None, Address("nn1", 9870), ADDRESS)
    journal = {"Journal": "jn1", "LagTxns": 3}
    node = NodeReport(
        addresses, ServiceState.ACTIVE, since_wall_ms=5, journals=[journal], applied_txid=7
    )
    report = explanation("ns", [node], timing_of(Configuration.defaults()), 9)
    shown = report["namenodes"][0]
    assert (shown["applied_txid"], shown["journals"]) == (7, [journal])
    assert shown["page"] == "http://nn1:9870"
    assert [period["began_wall_ms"] for period in report["active_periods"]] == [5]


def after_a_failover(records: list[tuple[str, str, int]], **failover: Any) -> dict[str, Any]:
    """Explains a failover at 500 to the NameNode `to`, when nn1 has these transitions."""
    winner = failover.pop("to", "nn2")
    failover |= {"cause": LOCK_FREED, "began_wall_ms": 500, "millis": 9, "succeeded": True}
    nodes = {
        name: NodeReport(NameNodeAddresses("ns", name, ADDRESS, None, None, ADDRESS, ADDRESS))
        for name in ("nn1", "nn2")
    }
    nodes["nn1"].transition_records = [
        {"from": old, "to": new, "began_wall_ms": ms, "millis": 0} for old, new, ms in records
    ]
    nodes[winner].state = ServiceState.ACTIVE
    nodes[winner].controller = {"election": {"state": "ACTIVE"}, "failovers": [failover]}
    return explanation("ns", list(nodes.values()), timing_of(Configuration.defaults()), 900)


def test_a_namenode_that_was_restarted_before_its_lock_expired_had_died() -> None:
    dead = "the process of nn1 was dead (killed, crashed or stopped) and was started again"
    started = [("initializing", "standby", 400)]
    assert after_a_failover(started, former="nn1")["active"]["because"] == dead
    again = after_a_failover(
        [*started, ("standby", "active", 505)], to="nn1", steps=[{"detail": OWN_BREADCRUMB}]
    )
    assert again["active"]["because"] == dead


@pytest.mark.parametrize(
    "records",
    [
        [("initializing", "standby", 100), ("standby", "active", 110)],
        [("initializing", "standby", 800)],
        [("observer", "standby", 100)],
    ],
    ids=["it stayed alive", "it was restarted later", "its record is incomplete"],
)
def test_no_death_is_claimed_without_evidence(records: list[tuple[str, str, int]]) -> None:
    assert after_a_failover(records, former="nn1")["active"]["because"] == LOCK_FREED


@pytest.mark.parametrize("winner", ["nn2", "nn3"])
@pytest.mark.parametrize("retries", [0, 1, FAILOVERS_MAX])
def test_a_failed_attempt_is_no_death(winner: str, retries: int) -> None:
    nodes = {
        name: NodeReport(NameNodeAddresses("ns", name, ADDRESS, None, None, ADDRESS, ADDRESS))
        for name in ("nn1", "nn2", "nn3")
    }
    nodes["nn2"].transition_records = [
        {"from": "initializing", "to": "standby", "began_wall_ms": 1, "millis": 0}
    ]
    again: dict[str, Any] = {"steps": [{"detail": OWN_BREADCRUMB}]}
    attempts = [
        ("nn2", {"former": "nn1", "former_ended_by": "nn1 ended"}),
        *[("nn2", again)] * retries,
        (winner, (again if winner == "nn2" else {"former": "nn2"}) | {"succeeded": True}),
    ]
    for ms, (name, fields) in enumerate(attempts):
        one = {"cause": LOCK_FREED, "began_wall_ms": 500, "millis": ms, "succeeded": False} | fields
        kept = [*nodes[name].controller.get("failovers", ()), one][-FAILOVERS_MAX:]
        nodes[name].controller = {"election": {"state": "ACTIVE"}, "failovers": kept}
    nodes[winner].state = ServiceState.ACTIVE
    report = explanation("ns", list(nodes.values()), timing_of(Configuration.defaults()), 900)
    assert report["active"]["because"] == ("nn1 ended" if retries < 2 else LOCK_FREED)
    assert "nn2 was dead" not in str(report)

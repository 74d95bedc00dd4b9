"""Explanations built from recorded answers; tests/system and tests/interop use real ones."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.ids import Address
from hdfsd.cli.admin.haadmin_explain import format_lines
from hdfsd.failover.policy import ServiceState
from hdfsd.failover.reports.explanation import NodeReport, explanation, timing_of

WALL_MS = 1_700_000_000_000
CONF = Configuration.parse(
    [],
    {
        "dfs.ha.automatic-failover.enabled": "true",
        "ha.zookeeper.quorum": "zk:2181",
        "dfs.ha.fencing.methods": "shell(fence)",
    },
)


def addresses(node_id: str) -> NameNodeAddresses:
    address = Address(node_id, 8020)
    return NameNodeAddresses("ns1", node_id, address, None, None, address, address)


def controller(state: str, **changes: Any) -> dict[str, Any]:
    return {
        "election": {
            "state": state,
            "means": state.lower(),
            "since_wall_ms": WALL_MS,
            "reason": "it happened",
        },
        "health": {"state": "SERVICE_HEALTHY", "since_wall_ms": WALL_MS, "reason": "it answers"},
        "hold_ms": 0,
        "lock": {"holder": "nn1", "mine": state == "ACTIVE"},
        "failovers": [],
        **changes,
    }


def failover(succeeded: bool | None, began_wall_ms: int = WALL_MS) -> dict[str, Any]:
    return {
        "cause": "the lock was freed",
        "began_wall_ms": began_wall_ms,
        "millis": 42,
        "succeeded": succeeded,
        "outcome": "no method worked",
        "namenode_record": "standby → active at txid 7" if succeeded else "",
        "steps": [{"step": "lock taken", "millis": 3, "detail": "said"}],
    }


def seen(node_id: str, state: ServiceState | None, **facts: Any) -> NodeReport:
    return NodeReport(addresses(node_id), state, controller_lives=True, **facts)


def report_of(*nodes: NodeReport) -> dict[str, Any]:
    return explanation("ns1", nodes, timing_of(CONF), WALL_MS)


def test_two_controllers_that_explain_themselves() -> None:
    node = controller("ACTIVE", failovers=[failover(False), failover(True, WALL_MS + 1000)])
    two = controller("STANDBY", failovers=[failover(True, WALL_MS + 500)])
    report = report_of(
        seen("nn1", ServiceState.ACTIVE, controller=node, transitions=["standby → active"]),
        seen("nn2", ServiceState.STANDBY, controller=two),
    )
    assert report["active"] == {
        "id": "nn1",
        "since_wall_ms": WALL_MS + 1042,
        "because": "the lock was freed",
    }
    assert [f["namenode"] for f in report["failovers"]] == ["nn1", "nn2", "nn1"]
    text = "\n".join(format_lines(report))
    assert "because the lock was freed." in text
    assert "nn2 becomes active, after it fences the old active by shell(fence)" in text
    assert "sees that the lock is held by nn1" in text
    assert "NameNode: standby → active" in text
    assert "nn1 did not become active in 42 ms" in text
    assert "ended: no method worked" in text
    assert "3 ms  lock taken: said" in text
    assert "    NameNode: standby → active at txid 7" in text


def test_hadoops_controllers_and_namenodes() -> None:
    report = report_of(
        seen("nn1", ServiceState.ACTIVE, controller_trouble="unknown", since_wall_ms=WALL_MS),
        seen("nn2", ServiceState.STANDBY, controller_trouble="unknown protocol"),
    )
    assert report["active"] == {"id": "nn1", "since_wall_ms": WALL_MS, "because": ""}
    assert "nn2 becomes active" in report["forecast"][0]["then"]
    text = format_lines(report)
    assert "  controller: unknown protocol" in text
    assert text[-1] == "  no controller has a record of any"


@pytest.mark.parametrize(
    ("changes", "why"),
    [
        ({"hold_ms": 700}, "its controller ceded, and waits 700 ms more"),
        ({"eligible": False}, "it is never elected (hdfsd.ha.election.eligible=false)"),
        (
            {"health": {"state": "SERVICE_NOT_RESPONDING", "since_wall_ms": 1, "reason": "gone"}},
            "its controller is out of the election: SERVICE_NOT_RESPONDING: gone",
        ),
    ],
)
def test_why_no_namenode_would_take_over(changes: dict[str, Any], why: str) -> None:
    report = report_of(
        seen("nn1", ServiceState.ACTIVE, controller=controller("ACTIVE")),
        seen("nn2", ServiceState.STANDBY, controller=controller("OUT", **changes)),
    )
    assert report["forecast"][0]["then"].endswith(f"NO NameNode takes over (nn2: {why})")
    assert any("stays out of the election for 700 ms" in line for line in format_lines(report)) == (
        "hold_ms" in changes
    )


def test_no_daemon_answers() -> None:
    gone = NodeReport(
        addresses("nn1"), trouble="connection refused", controller_trouble="refused too"
    )
    report = report_of(gone)
    assert report["active"] is None
    text = format_lines(report)
    assert "There is not exactly one active NameNode." in text
    assert "nn1 at nn1:8020: does not answer, unhealthy: connection refused" in text

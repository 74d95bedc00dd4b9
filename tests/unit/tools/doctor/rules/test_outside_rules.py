"""An outage of DNS, the KDC or LDAP becomes one finding that names the service."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

import pytest

from hdfsd.daemons.web.metrics.outside_services import BEAN
from hdfsd.tools.doctor.description import Cluster
from hdfsd.tools.doctor.diagnosis import diagnose
from tests.support.fakes.described_cluster import Case, check, healthy, namenode_with

HEALTHY = healthy()


def state(reason: str, valid_ms: int | None = None) -> dict[str, object]:
    return {"Reason": reason, "FailingMillis": 125_000 if reason else 0, "ValidMillis": valid_ms}


def seen_by_namenodes(service: str, *states: Mapping[str, object]) -> Cluster:
    cluster = HEALTHY
    for index, (node, one) in enumerate(zip(HEALTHY.namenodes(), states)):
        longer = replace(node.page.value, beans={**node.page.value.beans, BEAN: {service: one}})
        cluster = namenode_with(cluster, index, page=replace(node.page, value=longer))
    return cluster


CASES: Mapping[str, Case] = {
    "outside-service-failing": (
        seen_by_namenodes("LDAP", state("refused"), state("")),
        "LDAP: it has failed for 2 min at nn1: refused. Users whose groups",
    ),
}


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], {})


@pytest.mark.parametrize(
    ("valid_ms", "severity", "text"),
    [
        (7_500_000, "WARNING", "tickets last for another 2 h 5 min"),
        (59_000, "CRITICAL", "tickets last for another 59 s"),
        (None, "CRITICAL", "no valid ticket"),
    ],
)
def test_the_first_ticket_to_expire_counts(valid_ms: int | None, severity: str, text: str) -> None:
    cluster = seen_by_namenodes("KDC", state("silent", 10**8), state("silent", valid_ms))
    (finding,) = diagnose(cluster)
    assert (finding.subject, finding.severity.name) == ("KDC", severity)
    assert finding.problem.endswith(text)


def test_a_controller_reports_in_its_explanation() -> None:
    reply = next(HEALTHY.namenodes()).controller
    explained = {**reply.value, "outside_services": {"DNS": state("silent")}}
    (finding,) = diagnose(namenode_with(HEALTHY, 0, controller=replace(reply, value=explained)))
    assert finding.subject == "DNS"
    assert "at failover controller of nn1: silent" in finding.problem

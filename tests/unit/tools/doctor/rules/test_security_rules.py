"""Failed authentications become one finding for each cause."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

import pytest

from hdfsd.base.errors import ConnectFailed, KerberosFailed
from hdfsd.protocol.security.kerberos.causes import Cause, explained
from hdfsd.tools.doctor.description import Cluster
from hdfsd.tools.doctor.diagnosis import diagnose, not_checked
from hdfsd.tools.doctor.findings import Severity
from hdfsd.tools.doctor.questions import trouble_of
from tests.support.fakes.described_cluster import Case, check, healthy, namenode_with

HEALTHY = healthy()


def failing(error: KerberosFailed | ConnectFailed, *questions: str) -> Cluster:
    cluster = HEALTHY
    for index in (0, 1):
        cluster = namenode_with(cluster, index, **dict.fromkeys(questions, trouble_of(error)))
    return cluster


def told(message: str) -> KerberosFailed:
    return KerberosFailed(explained("can't log in", message))


def with_certificate(days: float) -> Cluster:
    page = next(HEALTHY.namenodes()).page
    bean = {"hdfsd:type=Certificate": {"NotAfter": HEALTHY.wall_ms + int(days * 86_400_000)}}
    longer = replace(page.value, beans={**page.value.beans, **bean})
    return namenode_with(HEALTHY, 0, page=replace(page, value=longer))


@pytest.mark.parametrize(("days", "found"), [(31, []), (8, ["WARNING"]), (1, ["CRITICAL"])])
def test_a_certificate_gets_more_urgent(days: int, found: list[str]) -> None:
    assert [one.severity.name for one in diagnose(with_certificate(days))] == found


KEYTABS = {"NameNode nn1": Cause.OTHER_HOST.told("can't log in", "the keytab has nn/b@R")}
CASES: Mapping[str, Case] = {
    "authentication-failed": (
        failing(told("Clock skew too great"), "status", "datanodes", "page"),
        "nn1, nn2: can't log in: the clocks of the client, the server and the KDC differ too much",
    ),
    "certificate-expires": (with_certificate(29.5), "nn1: the certificate expires within 30 day"),
    "doubtful-access-rule": (
        replace(HEALTHY, machine=replace(HEALTHY.machine, doubtful_rules=["k is no rule"])),
        "k is no rule",
    ),
    "keytab-unusable": (
        replace(HEALTHY, machine=replace(HEALTHY.machine, keytabs=KEYTABS)),
        "NameNode nn1: it can't start: can't log in: the host name differs",
    ),
}


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], {})


def test_a_dead_kdc_is_no_dead_namenode() -> None:
    error = ConnectFailed(explained("can't log in", "Cannot contact any KDC for realm 'R'"))
    (finding,) = diagnose(failing(error, "status", "datanodes", "page"))
    assert (finding.severity, finding.remedy) == (Severity.CRITICAL, Cause.NO_KDC.cure)


def test_a_keytab_makes_a_ticket_optional_but_an_expired_one_is_reported() -> None:
    without = failing(told("No credentials cache found"), "own_login")
    assert diagnose(without) == []
    (line,) = not_checked(without)
    assert line.startswith("your own login")
    assert "run kinit" in line
    (finding,) = diagnose(failing(told("Ticket expired"), "own_login"))
    assert (finding.severity, finding.subject) == (Severity.WARNING, "your login")

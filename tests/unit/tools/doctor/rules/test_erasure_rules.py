"""Policies that a cluster is too small for."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.tools.doctor.description import Cluster, answered
from hdfsd.tools.doctor.diagnosis import diagnose
from hdfsd.tools.doctor.findings import Finding, Severity
from tests.support.fakes.described_cluster import (
    SINGLE,
    Case,
    check,
    healthy,
    namenode_with,
    page,
    settings,
)

DEFAULT, XOR = "RS-6-3-1024k", "XOR-2-1-1024k"


def cluster_of(datanodes: int, racks: int = 1, **attributes: Any) -> Cluster:
    cluster = healthy(settings(SINGLE))
    node = cluster.nameservices[0].namenodes[0]
    assert node.page.value
    assert node.datanodes.value
    first = node.datanodes.value[0]
    rows = [replace(first, name=f"dn{n}", rack=f"/r{n % racks}") for n in range(datanodes)]
    bean = {"Hadoop:service=NameNode,name=ECBlockGroupsState": attributes}
    beans = page({**node.page.value.beans, **bean})
    return namenode_with(cluster, datanodes=answered(rows), page=beans)


def findings(datanodes: int, racks: int = 1, *, enabled: str = "", used: str = "") -> list[Finding]:
    return [*diagnose(cluster_of(datanodes, racks, EnabledEcPolicies=enabled, UsedEcPolicies=used))]


CASES: Mapping[str, Case] = {
    "too-few-datanodes-for-policy": (cluster_of(8, UsedEcPolicies=DEFAULT), "only 8 accept blocks"),
    "too-few-racks-for-policy": (cluster_of(9, 2, UsedEcPolicies=DEFAULT), "needs 3 racks"),
}


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], {})


def test_the_default_policy_counts_only_if_it_is_used() -> None:
    assert findings(3, enabled=DEFAULT) == findings(9, enabled=DEFAULT) == []
    [found] = findings(3, enabled=DEFAULT, used=DEFAULT)
    assert (found.rule, found.severity) == ("too-few-datanodes-for-policy", Severity.CRITICAL)
    assert DEFAULT in found.subject
    assert "only 3 accept blocks: files can't be written with fewer than 6" in found.problem
    assert found.remedy.startswith("add 6 DataNodes")


def test_fewer_datanodes_than_units_weaken_a_policy_even_if_it_is_disabled() -> None:
    [found] = findings(7, used=DEFAULT)
    assert found.severity is Severity.WARNING
    assert "survive the loss of 1 DataNodes instead of 3" in found.problem
    assert findings(6, used=DEFAULT)[0].severity is Severity.CRITICAL


def test_an_unused_policy_gets_advice() -> None:
    [found] = findings(3, 3, enabled=f"RS-10-4-1024k, {DEFAULT}, {XOR}")
    assert found.severity is Severity.ADVICE
    assert "-disablePolicy -policy RS-10-4-1024k" in found.remedy


def test_racks() -> None:
    assert findings(9, 3, used=DEFAULT) == []
    [found] = findings(9, 2, used=DEFAULT)
    assert (found.rule, found.severity) == ("too-few-racks-for-policy", Severity.WARNING)
    assert "needs 3 racks, but the cluster has 2" in found.problem
    assert findings(9, 1, used=DEFAULT)[0].severity is Severity.ADVICE


def test_hadoops_namenode_uses_its_only_policy_if_it_has_groups() -> None:
    assert not diagnose(cluster_of(7, EnabledEcPolicies=DEFAULT, TotalECBlockGroups=0))
    [found] = diagnose(cluster_of(7, EnabledEcPolicies=DEFAULT, TotalECBlockGroups=1))
    assert found.severity is Severity.WARNING

"""The order of findings, second looks, and that every rule has a test and every fault a rule."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.tools.doctor.description import Cluster, Contact, Reply
from hdfsd.tools.doctor.diagnosis import (
    PASSING,
    RULES,
    confirmed,
    diagnose,
    needs_second_look,
    not_checked,
)
from hdfsd.tools.doctor.findings import Severity
from tests.support.fakes.described_cluster import (
    HA,
    SINGLE,
    UNREACHABLE,
    datanode_with,
    dead,
    healthy,
    journalnode_with,
    namenode_says,
    namenode_with,
    rules_of,
    settings,
    with_attributes,
)

HEALTHY = healthy()
HERE = Path(__file__).parent


def down() -> Cluster:
    cluster = HEALTHY
    for index in (0, 1):
        cluster = namenode_with(dead(cluster, index), index, controller=UNREACHABLE)
    for index in range(3):
        cluster = journalnode_with(cluster, index, formatted=UNREACHABLE, page=UNREACHABLE)
    return cluster


@pytest.mark.parametrize("base", [HA, SINGLE])
def test_nothing_is_wrong_with_a_healthy_cluster(base: dict[str, str]) -> None:
    assert diagnose(healthy(settings(base))) == []


def test_every_rule_has_a_case() -> None:
    """Each file in `rules` has a table `CASES`, with one cluster for each rule."""
    texts = [path.read_text() for path in HERE.glob("rules/test_*_rules.py")]
    cases = {name for text in texts for name in re.findall(r'^    "([\w-]+)": \(?', text, re.M)}
    assert RULES.keys() - cases == {"cluster-down"}
    assert RULES.keys() >= PASSING


def test_a_cluster_that_is_down_has_one_finding() -> None:
    assert rules_of(down()) == {"cluster-down"}
    (finding,) = diagnose(down())
    assert "node1:8020, node2:8020" in finding.problem


def test_without_a_cluster_only_the_configuration_counts() -> None:
    members = [
        replace(
            service,
            namenodes=[type(node)(node.addresses) for node in service.namenodes],
            journalnodes=[type(n)(n.address, n.journal_id) for n in service.journalnodes],
            datanodes=[],
        )
        for service in HEALTHY.nameservices
    ]
    assert diagnose(Cluster(HEALTHY.conf, asked=False, nameservices=members)) == []


def test_the_most_urgent_comes_first_and_each_only_once() -> None:
    cluster = namenode_says(
        healthy(settings(dfs__replicatoin="2")), "=FSNamesystem", MissingBlocks=1
    )
    cluster = namenode_says(cluster, "=FSNamesystem", CorruptBlocks=1)
    found = diagnose(cluster)
    assert [finding.rule for finding in found] == [
        "blocks-missing",
        "blocks-corrupt",
        "misspelt-key",
    ]
    assert [finding.severity for finding in found] == list(Severity)


def test_each_daemon_with_the_same_fault_is_listed() -> None:
    cluster = HEALTHY
    for index in (0, 1):
        page = HEALTHY.nameservices[0].datanodes[index].page
        failed = with_attributes(page, "FSDatasetState", NumFailedVolumes=1)
        cluster = datanode_with(cluster, index, page=failed)
    found = diagnose(cluster)
    assert [f.subject for f in found] == ["DataNode 10.0.0.1:9866", "DataNode 10.0.0.2:9866"]


def test_an_error_that_several_rules_meet_is_reported_once() -> None:
    without_address = settings(**{"dfs.namenode.rpc-address.ns.nn2": None})
    assert rules_of(healthy(without_address)) == {"namenode-missing"}


def test_rules_can_be_ignored() -> None:
    cluster = namenode_says(HEALTHY, "=FSNamesystem", MissingBlocks=1)
    assert diagnose(cluster, {"blocks-missing"}) == []


def test_what_may_pass_counts_only_if_it_stays() -> None:
    missing = diagnose(namenode_says(HEALTHY, "=FSNamesystem", MissingBlocks=1))
    full = diagnose(namenode_says(HEALTHY, "=FSNamesystem", CapacityRemaining=1))
    assert needs_second_look(missing)
    assert not needs_second_look(full)
    assert confirmed(missing, []) == []
    assert confirmed(missing, missing) == list(missing)
    assert confirmed([], missing) == []
    assert confirmed([], full) == list(full)


def test_a_value_that_cant_be_read_does_not_stop_the_other_rules() -> None:
    cluster = healthy(settings(dfs__replication="many", dfs__permissions__enabled="false"))
    assert rules_of(cluster) == {"invalid-value", "permissions-off"}


def test_what_daemons_refuse_is_listed() -> None:
    refused: Reply[None] = Reply(Contact.REFUSED, "Access denied for user me")
    cluster = namenode_with(HEALTHY, status=refused, datanodes=refused)
    assert not_checked(HEALTHY) == []
    assert not_checked(cluster) == [
        "nn1 (node1:8020) does not show its state: Access denied for user me",
        "nn1 (node1:8020) does not show its DataNodes: Access denied for user me",
    ]
    assert rules_of(cluster) == set()

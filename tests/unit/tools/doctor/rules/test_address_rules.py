"""Each fault between machines is recognised, and only that one."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

import pytest

from hdfsd.tools.doctor.description import Cluster
from tests.support.fakes.described_cluster import (
    FOREIGN,
    HA,
    Case,
    check,
    healthy,
    journalnode_with,
    namenode_says,
    namenode_with,
    rules_of,
    settings,
    with_attributes,
)

HEALTHY = healthy()


def resolved(**addresses: Sequence[str]) -> Cluster:
    known = {**HEALTHY.machine.addresses, **addresses}
    return replace(HEALTHY, machine=replace(HEALTHY.machine, addresses=known))


def clock(cluster: Cluster, index: int, ahead_ms: int) -> Cluster:
    """Sets the clock of a NameNode."""
    reply = cluster.nameservices[0].namenodes[index].page
    assert reply.value is not None
    value = replace(reply.value, clock_ahead_ms=(ahead_ms - 500, ahead_ms + 500))
    return namenode_with(cluster, index, page=replace(reply, value=value))


def foreign_journalnode() -> Cluster:
    node = HEALTHY.nameservices[0].journalnodes[1]
    return journalnode_with(
        HEALTHY, 1, page=with_attributes(node.page, "JournalNodeInfo", ClusterIds=["CID-9"])
    )


SAME = settings({**HA, "dfs.namenode.rpc-address.ns.nn2": "node1:8020"})
CASES: Mapping[str, Case] = {
    "address-used-twice": (healthy(SAME), "nn1 and nn2 have the same"),
    "unknown-host": (resolved(node2=()), "node2: the configuration names this host"),
    "wrong-address": (namenode_with(HEALTHY, 1, page=FOREIGN), "at node2:9870: Unknown protocol"),
    "other-cluster": (foreign_journalnode(), "JournalNode node2:8485: it belongs to cluster CID-9"),
    "loopback-address": (resolved(node1=("127.0.1.1",)), "node1: its name resolves to 127.0.1.1"),
    "clocks-apart": (clock(HEALTHY, 1, 60_000), "nn2 (node2:8020): its clock is 60 s ahead of"),
}


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], {})


def test_a_cluster_on_one_machine_may_use_loopback_addresses() -> None:
    assert rules_of(resolved(node1=("127.0.0.1",), node2=("::1",))) == set()


def test_small_differences_between_clocks_do_not_matter() -> None:
    assert rules_of(clock(HEALTHY, 1, -4_000)) == set()
    assert rules_of(clock(HEALTHY, 1, -40_000)) == {"clocks-apart"}


def test_a_namenode_of_another_cluster() -> None:
    other = namenode_says(HEALTHY, "NameNodeInfo", 1, ClusterId="CID-2")
    assert rules_of(other) == {"other-cluster"}

"""What the rules read from the answers, also from Hadoop's daemons and those that say little."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.failover.policy import ServiceState
from hdfsd.tools.doctor.description import Contact, Reply, number
from tests.support.fakes.described_cluster import (
    SINGLE,
    healthy,
    namenode_says,
    namenode_with,
    settings,
)

HEALTHY = healthy()
REFUSED: Reply[None] = Reply(Contact.REFUSED, "only for superusers")


def test_the_state_of_a_namenode_without_ha_is_in_its_page() -> None:
    (node,) = healthy(settings(SINGLE)).namenodes()
    assert node.state is ServiceState.ACTIVE
    assert node.name == "node1:8020"
    assert replace(node, datanodes=Reply(Contact.UNREACHABLE)).state is None


def test_whoever_is_no_superuser_sees_the_state_too() -> None:
    cluster = namenode_with(HEALTHY, status=REFUSED, datanodes=REFUSED)
    leader = cluster.nameservices[0].leader
    assert leader is not None
    assert leader.is_alive


def test_numbers_that_are_missing_or_texts() -> None:
    assert number({"a": 3}, "a") == 3
    assert number({"a": "x"}, "a", 7) == 7
    assert number({}, "a") == 0


def test_who_made_the_namenodes() -> None:
    assert not HEALTHY.is_hadoops
    cluster = namenode_says(HEALTHY, "NameNodeInfo", 0, Version="3.4.1, r4d78")
    assert not cluster.is_hadoops
    assert namenode_says(cluster, "NameNodeInfo", 1, Version="3.4.1, r4d78").is_hadoops


def test_settings_in_effect_count_before_those_of_the_file() -> None:
    node = HEALTHY.nameservices[0].namenodes[0]
    assert HEALTHY.conf_of(node).get("dfs.replication") == "3"
    running = replace(node, settings=Reply(Contact.ANSWERED, value=settings(dfs__replication="2")))
    assert HEALTHY.conf_of(running).get("dfs.replication") == "2"

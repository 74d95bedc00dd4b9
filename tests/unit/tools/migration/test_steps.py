"""The order of the steps for each kind of cluster."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import pairwise

from hdfsd.tools.doctor.diagnosis import RULES
from hdfsd.tools.migration.steps import Step, own_nameservices, steps_in, steps_out
from tests.support.fakes.described_cluster import settings

SINGLE = {"fs.defaultFS": "hdfs://one:8020", "dfs.namenode.secondary.http-address": "two:9868"}
SECOND = {
    "dfs.nameservices": "ns,other",
    "dfs.ha.namenodes.other": "a,b,c",
    **{f"dfs.namenode.rpc-address.other.{node}": f"{node}:8020" for node in "abc"},
    "dfs.namenode.shared.edits.dir.other": "qjournal://node1:8485;node2:8485;node3:8485/other",
}


def starts(steps: Sequence[Step]) -> list[str]:
    """Returns each start of a daemon as `PROGRAM DAEMON HOST`."""
    commands = ((command.split(), step.host) for step in steps for command in step.commands)
    return [f"{words[0]} {words[3]} {host}" for words, host in commands if "start" in words]


def test_every_daemon_is_replaced_once_in_each_direction() -> None:
    services = own_nameservices(settings())
    journals = [f"journalnode node{number}" for number in (1, 2, 3)]
    pairs = ["namenode node1", "zkfc node1", "namenode node2", "zkfc node2"]
    data = ["datanode each DataNode"]
    assert starts(steps_in(services)) == [f"hdfsd {one}" for one in journals + data + pairs]
    assert starts(steps_out(services)) == [f"hdfs {one}" for one in pairs + data + journals]


def test_only_standbys_stop_and_shared_journalnodes_stop_once() -> None:
    steps, active = steps_in(own_nameservices(settings(**SECOND))), ""
    for step in steps:
        assert step.checks
        if "-failover" in step.while_failing:
            active = step.member
        elif "hdfs --daemon stop namenode" in step.commands:
            assert active not in ("", step.member)
    assert sum("journalnode" in start for start in starts(steps)) == 3
    assert sum("namenode" in start for start in starts(steps)) == 5
    assert sum(step.while_failing.count("-rollEdits") == 2 for step in steps) == 3


def test_nameservices_of_other_clusters_are_left_out() -> None:
    conf = settings(dfs__internal__nameservices="ns", **SECOND)
    assert [service.name for service in own_nameservices(conf)] == ["ns"]


def test_a_cluster_without_ha() -> None:
    assert starts(steps_in(own_nameservices(settings(SINGLE)))) == [
        "hdfsd datanode each DataNode",
        "hdfsd namenode one",
        "hdfsd secondarynamenode two",
    ]


def test_hadoops_secondary_starts_after_its_namenode() -> None:
    found = starts(steps_out(own_nameservices(settings(SINGLE))))
    assert found[:2] == ["hdfs namenode one", "hdfs secondarynamenode two"]


def test_each_of_hadoops_namenodes_gets_a_new_image() -> None:
    steps = steps_out(own_nameservices(settings(**SECOND)))
    pairs = [pair for pair in pairwise(steps) if "hdfs --daemon start namenode" in pair[1].commands]
    assert len(pairs) == 5
    for save, swap in pairs:
        assert re.search(rf"//{swap.host}:\d+ -saveNamespace", save.checks[0].command)


def test_an_older_hadoop_gets_a_rolling_upgrade() -> None:
    steps = steps_in(own_nameservices(settings()), upgrades=True)
    commands = " ".join(command for step in steps for command in step.commands)
    found = re.findall(r"-rollingUpgrade (\w+)", commands)
    assert found == ["prepare", "started", "started", "finalize"]


def test_checks_name_rules_that_doctor_has() -> None:
    steps = [*steps_in(own_nameservices(settings())), *steps_in(own_nameservices(settings(SINGLE)))]
    for check in (check for step in steps for check in step.checks if "[" in check.lacks):
        assert any(f"[{rule}]".startswith(check.lacks) for rule in RULES), check


def test_each_start_is_followed_by_a_check_of_the_daemons_kind() -> None:
    for services in map(own_nameservices, (settings(), settings(SINGLE))):
        for step in (step for step in steps_in(services) if starts([step])):
            assert any("hdfsd" in check.prints for check in step.checks), step
        for step in (step for step in steps_out(services) if starts([step])):
            assert any("hdfsd" in check.lacks for check in step.checks), step

"""Each fault of the election is recognised, and only that one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.ports.coordination import ElectionCopy
from hdfsd.failover.calls import ServiceStatus
from hdfsd.failover.policy import ServiceState
from hdfsd.tools.doctor.description import Cluster, answered
from hdfsd.tools.doctor.rules.failover_rules import zookeeper_server_differs
from tests.support.fakes.described_cluster import (
    NOW,
    UNREACHABLE,
    Case,
    check,
    controller_says,
    healthy,
    namenode_with,
    rules_of,
    settings,
)

HEALTHY = healthy()
STANDBY = answered(ServiceStatus(ServiceState.STANDBY, True, ""))
SHARED = {"dfs__namenode__shared__edits__dir": "file:///mnt/edits"}
LOCK = {"ha__zookeeper__quorum": None, "hdfsd__ha__lock__dir": "/var/lock/hdfsd"}
ONE_MACHINE = {
    "dfs.namenode.rpc-address.ns.nn1": "node1:8020",
    "dfs.namenode.rpc-address.ns.nn2": "node1:8021",
}


def fencing(methods: str, **more: str | None) -> Cluster:
    return healthy(settings(dfs__ha__fencing__methods=methods, **more))


def failover(minutes_ago: int, **more: Any) -> dict[str, Any]:
    began = {"began_wall_ms": NOW - minutes_ago * 60_000, "succeeded": True, "outcome": ""}
    return {**began, "cause": "the lock was freed", **more}


def failed_failover() -> Cluster:
    tried = [failover(9), failover(1, succeeded=False, outcome="no fencing method succeeded")]
    return controller_says(namenode_with(HEALTHY, 0, status=STANDBY), 1, failovers=tried)


def on_one_machine(kind: str) -> Cluster:
    cluster = healthy(settings({**settings_of_one_machine()}, **LOCK))
    machine = replace(cluster.machine, mounts={"/var/lock/hdfsd": (kind, "rw")})
    return replace(cluster, machine=machine)


def settings_of_one_machine() -> Mapping[str, str]:
    from tests.support.fakes.described_cluster import HA

    return {**HA, **ONE_MACHINE}


def zookeepers(*modes: str | None) -> Cluster:
    """None: it does not answer."""
    replies = [UNREACHABLE if mode is None else answered(mode) for mode in modes]
    servers = [address for address, _ in HEALTHY.zookeepers]
    return replace(HEALTHY, zookeepers=list(zip(servers, replies, strict=True)))


def with_copies(*copies: ElectionCopy) -> Cluster:
    servers = [address for address, _ in HEALTHY.zookeepers]
    return replace(HEALTHY, election_copies={"/hadoop-ha/ns": dict(zip(servers, copies))})


WHOLE = ElectionCopy(frozenset({"server.1=node1"}), True, 7, 8)
FORGOTTEN = ElectionCopy(WHOLE.members, False)
CASES: Mapping[str, Case] = {
    "zookeeper-server-differs": (with_copies(WHOLE, FORGOTTEN, WHOLE), "node2:2181"),
    "election-without-lock": (
        healthy(settings(ha__zookeeper__quorum=None)),
        "ha.zookeeper.quorum is not set",
    ),
    "lock-directory-of-each-machine": (healthy(settings(**LOCK)), "on node1, node2"),
    "fencing-unusable": (fencing("org.example.Fencer"), "there is no method 'org.example.Fencer'"),
    "fencing-stops-nothing": (fencing("shell(/bin/true)", **SHARED), "/mnt/edits"),
    "failover-failed": (failed_failover(), "nn2 could not become active: no fencing method"),
    "lock-unreadable": (
        controller_says(HEALTHY, lock={"error": "bytes of another program"}),
        "bytes of another program",
    ),
    "controller-of-another-namenode": (
        controller_says(HEALTHY, 1, namenode={"id": "nn1"}),
        "the controller at node2:8019 watches nn1, not nn2",
    ),
    "zookeeper-without-majority": (zookeepers("leader", "", ""), "only 1 of 3"),
    "no-successor": (
        controller_says(
            HEALTHY,
            1,
            election={"state": "OUT", "means": "out", "reason": ""},
            hold_ms=900,
        ),
        "nn2: its controller ceded",
    ),
    "single-candidate": (
        healthy(settings(**{"hdfsd.ha.election.eligible.ns.nn2": "false"})),
        "leaves nn1 as the only candidate",
    ),
    "controller-unreachable": (
        namenode_with(HEALTHY, controller=UNREACHABLE),
        "failover controller of nn1: node1:8019 does not accept connections",
    ),
    "controller-without-session": (
        controller_says(
            HEALTHY, election={"state": "NEUTRAL", "means": "waiting", "reason": "no connection"}
        ),
        "waiting (no connection)",
    ),
    "lease-server-unusable": (
        replace(
            HEALTHY, lease_servers=[("http://a:1", answered(True)), ("http://b:1", UNREACHABLE)]
        ),
        "http://b:1",
    ),
    "lease-service-down": (
        replace(HEALTHY, lease_servers=[("http://a:1", UNREACHABLE)]),
        "no NameNode can take over",
    ),
    "zookeeper-unreachable": (zookeepers("leader", "follower", None), "node3:2181"),
    "fencing-without-key": (
        fencing("sshfence\nshell(/bin/true)"),
        "dfs.ha.fencing.ssh.private-key-files is not set",
    ),
    "fencing-needs-the-machine": (
        fencing("sshfence", **{"dfs.ha.fencing.ssh.private-key-files": "/key"}),
        "has only sshfence",
    ),
    "freeze-noticed-late": (
        healthy(settings(**{"ha.health-monitor.rpc-timeout.ms": "45000"})),
        "noticed only after 46 s",
    ),
    "many-failovers": (
        controller_says(HEALTHY, failovers=[failover(minutes) for minutes in (1, 5, 9, 20)]),
        "4 times within an hour",
    ),
}
CONSEQUENCES = {"lease-service-down": {"lease-server-unusable"}, "failover-failed": {"no-active"}}


@pytest.mark.parametrize("rule", CASES)
def test_the_fault_is_recognised(rule: str) -> None:
    check(rule, CASES[rule], CONSEQUENCES)


def test_the_server_that_differs_is_named_with_the_right_cure() -> None:
    def found(*copies: ElectionCopy) -> list[tuple[str, bool]]:
        findings = zookeeper_server_differs(with_copies(*copies))
        return [(one.subject.split()[-1], "version-2" in one.remedy) for one in findings]

    assert found() == found(WHOLE, WHOLE, WHOLE) == []
    assert found(FORGOTTEN, WHOLE) == [("node1:2181", True)]
    unlocked = replace(WHOLE, lock_zxid=0)
    assert found(unlocked, unlocked, WHOLE) == [("node3:2181", True)]
    foreign = ElectionCopy(frozenset({"server.1=other"}), False)
    assert found(WHOLE, WHOLE, foreign) == [("node3:2181", False)]


def test_a_zookeeper_server_outside_the_quorum_is_named() -> None:
    assert rules_of(zookeepers("leader", "follower", "")) == {"zookeeper-unreachable"}


def test_settings_that_are_no_fault() -> None:
    assert rules_of(on_one_machine("ext4")) == set()
    assert rules_of(on_one_machine("nfs4")) == {"lock-directory-of-each-machine"}
    assert rules_of(fencing("shell(/usr/local/bin/cut-power)", **SHARED)) == set()
    fast = {"ha.health-monitor.rpc-timeout.ms": "2000"}
    assert rules_of(healthy(settings(**fast))) == set()
    own = {"ha.health-monitor.rpc-timeout.ms": "45000", "hdfsd.ha.heartbeat.timeout": "3s"}
    assert rules_of(healthy(settings(**own))) == set()
    by_hand = settings(dfs__ha__automatic_failover__enabled="false", dfs__ha__fencing__methods=None)
    assert rules_of(healthy(by_hand)) == set()


def test_hadoops_controllers_do_not_explain_themselves() -> None:
    cluster = HEALTHY
    for index in (0, 1):
        cluster = namenode_with(cluster, index, controller=answered({}))
    assert rules_of(cluster) == set()


def test_a_controller_out_of_the_election_cant_see_the_lock() -> None:
    out = {"state": "OUT", "means": "out of the election", "reason": "its NameNode is frozen"}
    unseen = controller_says(HEALTHY, lock={"error": "not open"}, election=out)
    assert rules_of(unseen) == set()


def test_old_failovers_and_failed_ones_with_an_active_namenode() -> None:
    old = [failover(minutes) for minutes in (1, 5, 9, 70, 80)]
    assert rules_of(controller_says(HEALTHY, failovers=old)) == set()
    tried = [failover(1, succeeded=False)]
    assert rules_of(controller_says(HEALTHY, failovers=tried)) == set()


def test_a_controller_that_pauses_after_a_failed_takeover_needs_no_view_of_the_lock() -> None:
    election = {"state": "RESTING", "means": "pausing", "reason": ""}
    resting = controller_says(HEALTHY, 1, election=election, lock={"error": "it is not open"})
    assert "lock-unreadable" not in rules_of(resting)

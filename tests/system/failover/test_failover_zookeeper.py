"""Failover through a real ZooKeeper: NameNodes, controllers, sessions and the server fail."""

from __future__ import annotations

import signal

import pytest
from kazoo.client import KazooClient

from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.real.zookeeper import ZooKeeper
from tests.support.waiting import wait_for
from tests.system.witnesses import (
    Watch,
    assert_all_there,
    assert_journals_agree,
    writing,
)

pytestmark = [pytest.mark.system, pytest.mark.zookeeper]


@pytest.fixture(scope="module")
def cluster(zookeeper: ZooKeeper, start_cluster: StartCluster) -> MiniCluster:
    keys = {"dfs.ha.log-roll.period": "1s", "ha.zookeeper.session-timeout.ms": 6000}
    return start_cluster("--zookeeper", zookeeper.quorum, keys=keys)


@pytest.mark.parametrize("kills", [2, pytest.param(10, marks=pytest.mark.soak)])
@pytest.mark.soak
def test_the_active_killed_again_and_again(cluster: MiniCluster, kills: int) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=100 + kills) as work:
        work.wait_for_more()
        for _ in range(kills):
            watch.wait_for_states("ACTIVE", "STANDBY")
            with work.fault():
                watch.kill_active()
                work.wait_for_more(1)
            work.wait_for_more()
    watch.assert_never_two_active()
    work.assert_only_calls_in_flight_failed()
    assert_all_there(cluster, work.writers)
    assert_journals_agree(cluster)


def controller_of(namenode: str) -> str:
    return namenode.replace("nn", "zkfc")


@pytest.mark.soak
@pytest.mark.parametrize("which", ["of the active", "of the standby"])
def test_a_controller_killed(cluster: MiniCluster, which: str) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=len(which)) as work:
        watch.wait_for_states("ACTIVE", "STANDBY")
        work.wait_for_more()
        active = cluster.wait_for_election()
        victim = active if which == "of the active" else {"nn1": "nn2", "nn2": "nn1"}[active]
        with work.fault():
            cluster[controller_of(victim)].kill()
            if victim == active:
                # Nothing monitors the old active now: it is fenced, and the other one takes over.
                watch.wait_for_active(other_than=active)
            work.wait_for_more()
            cluster[controller_of(victim)].start()
        watch.wait_for_states("ACTIVE", "STANDBY")
        if victim != active:
            assert watch.wait_for_active() == active
            assert not [failure for writer in work.writers for failure in writer.failures]
    watch.assert_never_two_active()
    assert_all_there(cluster, work.writers)


def test_a_session_that_expires(cluster: MiniCluster) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=31) as work:
        watch.wait_for_states("ACTIVE", "STANDBY")
        work.wait_for_more()
        active = watch.wait_for_active()
        with work.fault():
            # Without heartbeats ZooKeeper expires the session, which frees the lock.
            cluster.faults.freeze(controller_of(active))
            watch.wait_for_active(other_than=active)
            work.wait_for_more()
            cluster.faults.thaw(controller_of(active))
        watch.wait_for_states("ACTIVE", "STANDBY")
        assert watch.wait_for_active() != active
        work.wait_for_more()
    watch.assert_never_two_active()
    assert_all_there(cluster, work.writers)


@pytest.mark.soak
def test_a_lock_taken_away(cluster: MiniCluster, zookeeper: ZooKeeper) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=32) as work:
        watch.wait_for_states("ACTIVE", "STANDBY")
        work.wait_for_more()
        wait_for("the lock held", lambda: lock_owner(cluster, zookeeper))
        with work.fault():
            delete_lock(cluster, zookeeper)
            work.wait_for_more()
        watch.wait_for_states("ACTIVE", "STANDBY")
        wait_for("the lock held again", lambda: lock_owner(cluster, zookeeper))
        work.wait_for_more()
    watch.assert_never_two_active()
    assert_all_there(cluster, work.writers)


def lock_path(cluster: MiniCluster) -> str:
    ports = [port for daemon in cluster.record.plan.daemons for port in daemon.ports.values()]
    return f"/hdfsd-{min(ports)}/hdfsd/ActiveStandbyElectorLock"


def lock_owner(cluster: MiniCluster, zookeeper: ZooKeeper) -> int:
    """The session that holds the lock; 0 if the lock is free."""
    client = KazooClient(zookeeper.quorum)
    client.start()
    try:
        found = client.exists(lock_path(cluster))
        return int(found.ephemeralOwner) if found else 0
    finally:
        client.stop()
        client.close()


def delete_lock(cluster: MiniCluster, zookeeper: ZooKeeper) -> None:
    """Deletes the lock as a user could; the session of its owner stays alive."""
    client = KazooClient(zookeeper.quorum)
    client.start()
    try:
        client.delete(lock_path(cluster))
    finally:
        client.stop()
        client.close()


@pytest.mark.soak
def test_zookeeper_itself_stands_still(cluster: MiniCluster, zookeeper: ZooKeeper) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=41) as work:
        watch.wait_for_states("ACTIVE", "STANDBY")
        active = watch.wait_for_active()
        zookeeper.signal(signal.SIGSTOP)
        try:
            work.wait_for_more(30)
            assert watch.wait_for_active() == active
        finally:
            zookeeper.signal(signal.SIGCONT)
        work.wait_for_more()
        watch.wait_for_states("ACTIVE", "STANDBY")
    watch.assert_never_two_active()
    assert_all_there(cluster, work.writers)

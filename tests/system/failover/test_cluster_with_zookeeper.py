"""A cluster whose controllers use a real ZooKeeper for their election."""

from __future__ import annotations

import signal

import pytest

from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.real.zookeeper import ZooKeeper

pytestmark = [pytest.mark.system, pytest.mark.zookeeper]


@pytest.fixture(scope="module")
def elected(start_cluster: StartCluster, zookeeper: ZooKeeper) -> MiniCluster:
    return start_cluster(
        "--datanodes",
        "1",
        "--zookeeper",
        zookeeper.quorum,
        keys={"ha.zookeeper.session-timeout.ms": 6000},
    )


def test_a_killed_namenode_is_replaced(elected: MiniCluster) -> None:
    elected.must("dfs", "-mkdir", "/one")
    killed = elected.wait_for_active()["id"]
    elected.kill_active()
    assert f"cause: the process of {killed} was dead" in elected.must("haadmin", "-explain")
    elected.must("dfs", "-mkdir", "/two")
    assert elected.hdfsd("dfs", "-ls", "-C", "/").stdout == b"/one\n/two\n"


def test_a_killed_controller_gives_up_the_lock(elected: MiniCluster) -> None:
    first = elected.wait_for_active()["id"]
    other = {"nn1": "nn2", "nn2": "nn1"}[first]
    elected.hold(f"zkfc{first[-1]}")
    elected.signal(f"zkfc{first[-1]}", signal.SIGKILL)
    # The controller's session expires; the other one fences the NameNode, which is still active.
    elected.wait_for_state(other, "ACTIVE")
    cause = f"cause: the process of the failover controller of {first} was dead"
    assert cause in elected.must("haadmin", "-explain")
    elected.release(f"zkfc{first[-1]}")
    elected.must("dfs", "-mkdir", "/three")


def test_without_zookeeper_nothing_changes(elected: MiniCluster, zookeeper: ZooKeeper) -> None:
    first = elected.wait_for_active()["id"]
    zookeeper.freeze()
    try:
        elected.must("dfs", "-mkdir", "/four")
        assert elected.wait_for_active()["id"] == first
    finally:
        zookeeper.thaw()
    elected.must("dfs", "-mkdir", "/five")
    elected.wait_for_active()

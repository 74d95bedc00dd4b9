"""`/isReady` answers 200 only when the daemon's neighbour may be stopped."""

from __future__ import annotations

import shutil

import pytest

from hdfsd.testing import Cluster, Daemon
from tests.support.real.probes import ask_readiness
from tests.support.real.processes import PATIENCE_S
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

HDFS_CLUSTER = {"datanodes": 1, "settings": {"dfs.replication": 1}}


def until_ready(daemon: Daemon) -> None:
    wait_for(f"{daemon} to be ready", lambda: ask_readiness(daemon.http_url)[0], PATIENCE_S)


def until_it_waits(daemon: Daemon, reason: str) -> None:
    def waits() -> bool:
        is_ready, status = ask_readiness(daemon.http_url)
        return not is_ready and reason in status

    wait_for(f"{daemon} to wait with {reason!r}", waits, PATIENCE_S)


def test_a_rolling_restart_of_the_journalnodes_needs_no_pause(hdfs_cluster: Cluster) -> None:
    for daemon in hdfs_cluster.daemons:
        until_ready(daemon)
    active = hdfs_cluster.active
    pid = active.pid
    for daemon in hdfs_cluster.journalnodes:
        daemon.stop()
        hdfs_cluster.fs.makedirs(f"/without-{daemon.id}")
        daemon.start()
        until_ready(daemon)
    assert (hdfs_cluster.active.id, active.pid) == (active.id, pid)


def test_a_namenode_is_not_ready_before_the_block_reports(hdfs_cluster: Cluster) -> None:
    for number in range(3):
        hdfs_cluster.fs.pipe_file(f"/file{number}", b"data")
    standby = hdfs_cluster.standby
    standby.stop()
    with hdfs_cluster.datanodes[0].freeze():
        standby.start()
        until_it_waits(standby, "Safe mode will be turned off")
    until_ready(standby)


def test_a_journalnode_that_has_lost_its_journal_is_not_ready(hdfs_cluster: Cluster) -> None:
    daemon = hdfs_cluster.journalnodes[2]
    daemon.stop()
    (version,) = (hdfs_cluster.directory / "data" / daemon.id).glob("**/current/VERSION")
    shutil.rmtree(version.parents[1])
    daemon.start()
    until_it_waits(daemon, "is not formatted here")

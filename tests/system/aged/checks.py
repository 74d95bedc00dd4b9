"""Adapter. Checks that a cluster of ten years still has its old data, and takes new data."""

from __future__ import annotations

from uuid import uuid4

from tests.support.aged.history import CONTENT, History
from tests.support.real.mini_cluster import MiniCluster
from tests.system.witnesses import Watch, assert_all_there, client_of, read_whole, writing

HISTORY = History()


def assert_whole(cluster: MiniCluster) -> None:
    cluster.api.wait_until_healthy()
    client = client_of(cluster)
    assert sum(not one.isdir for one in client.list_status("/data", True)) == HISTORY.files
    assert read_whole(client, HISTORY.path(HISTORY.files - 1)) == CONTENT
    assert client.get_file_info("/data/d0/file-0").permission == 0o664
    assert client.get_file_info("/data/d0/.snapshot/s0/file-0").permission == 0o644
    path = f"/tmp/{uuid4()}"
    cluster.must("dfs", "-put", "-", path, stdin=b"new")
    assert read_whole(client, path) == b"new"


def assert_failover_loses_nothing(cluster: MiniCluster) -> None:
    """Kills the active NameNode while clients write, and lets it return as a standby."""
    cluster.api.wait_until_healthy()
    with Watch(cluster) as watch, writing(cluster, count=2) as work:
        work.wait_for_more()
        with work.fault():
            watch.kill_active()
            work.wait_for_more(1)
        work.wait_for_more()
        watch.wait_for_states("ACTIVE", "STANDBY")
    watch.assert_never_two_active()
    work.assert_only_calls_in_flight_failed()
    assert_all_there(cluster, work.writers)
    assert_whole(cluster)

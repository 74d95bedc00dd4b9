"""Many files whose writer was killed, while a DataNode of their pipelines does not answer."""

from __future__ import annotations

import sys

import pytest

from hdfsd.protocol.wire.messages import client_namenode
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.waiting import wait_for
from tests.system.witnesses import ask_active, client_of

pytestmark = [pytest.mark.system, pytest.mark.soak]

FILES = [f"/abandoned{number}" for number in range(40)]
WRITER = """
import sys, time
from hdfs_native import Client
client = Client("hdfs://hdfsd")
writers = [client.create(path) for path in sys.argv[1:]]
for writer in writers:
    writer.write(b"m" * 200_000)
print("written", flush=True)
time.sleep(600)
"""


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster(
        *("-D", "dfs.replication=2"),
        *("-D", "dfs.client.socket-timeout=10000"),
    )


def is_closed(cluster: MiniCluster, path: str) -> bool:
    request = client_namenode.IsFileClosedRequestProto(src=path)
    return bool(ask_active(cluster, "isFileClosed", request).result)


def test_a_silent_datanode_costs_one_time_out_not_one_for_each_block(cluster: MiniCluster) -> None:
    client = client_of(cluster)
    command, conf = (
        [sys.executable, "-c", WRITER, *FILES],
        {"HADOOP_CONF_DIR": str(cluster.conf_dir)},
    )
    writer = cluster.processes.start("writer", command, env=conf)
    writer.wait_for_output("written")
    with cluster.frozen("dn1"):
        writer.kill()
        # Two thirds of the blocks are on dn1: one recovery at a time takes more than two minutes.
        for path in FILES:
            client.recover_lease(path)
        wait_for("all files closed", lambda: all(is_closed(cluster, path) for path in FILES), 90)

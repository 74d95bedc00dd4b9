"""A DataNode, Hadoop's or ours, ends: our NameNode directs writers to the others at once."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from hdfs_native import Client

from tests.interop.clusters import ONE_OF_OURS, MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, NewHadoop
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

CONTENT = b"written" * 1000
FILES = 5


@pytest.fixture(scope="module", params=[HADOOP, HDFSD])
def cluster(request: pytest.FixtureRequest, new_hadoop: NewHadoop) -> Iterator[MixedCluster]:
    """Our NameNode with three DataNodes of one implementation."""
    kinds = ONE_OF_OURS | dict.fromkeys(("dn0", "dn1", "dn2"), request.param)
    with MixedCluster(new_hadoop(), kinds, {"dfs.heartbeat.interval": "3"}) as made:
        (made.local / "file").write_bytes(CONTENT)
        made.create()
        yield made


def write(cluster: MixedCluster, path: str) -> None:
    """Writes with a client that fails when a DataNode refuses the connection."""
    with Client(config_dir=str(cluster.conf)).create(path) as target:
        target.write(CONTENT)


@pytest.mark.soak
def test_writers_are_not_sent_to_a_datanode_that_has_ended(cluster: MixedCluster) -> None:
    shell = cluster.shell
    shell.must("dfs", "-put", "file", "/before")
    wait_for("three replicas", lambda: shell.must("dfs", "-setrep", "-w", "3", "/before") != "")
    cluster.kill("dn1")
    cluster.processes["nn1"].wait_for_output("ended: no new blocks until it is back")
    for number in range(FILES):
        write(cluster, f"/native{number}")
        shell.must("dfs", "-put", "file", f"/java{number}")
    assert "Excluding datanode" not in shell.process.output()

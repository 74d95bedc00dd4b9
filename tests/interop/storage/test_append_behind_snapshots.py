"""An append never changes the bytes of a snapshot, whichever client makes it."""

from __future__ import annotations

import pytest
from hdfs_native import Client

from tests.interop.clusters import running_server
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop

pytestmark = [pytest.mark.interop, pytest.mark.slow]

CLIENTS = (HADOOP, HDFSD, "hdfs-native")


@pytest.mark.soak
def test_a_short_block_in_the_middle_of_a_snapshot_does_not_grow(hadoop: Hadoop) -> None:
    with running_server(hadoop, HDFSD) as cluster:
        shell = cluster.shell_of(HDFSD)
        shell.must("dfs", "-mkdir", "/d")
        for name in CLIENTS:
            shell.must("dfs", "-put", "-", f"/d/{name}", stdin=b"first,")
            shell.must("dfs", "-put", "-", "/d/part", stdin=b"second")
            shell.must("dfs", "-put", "-", "/d/end", stdin=b".")
            shell.must("dfs", "-concat", f"/d/{name}", "/d/part", "/d/end")
        shell.must("dfsadmin", "-allowSnapshot", "/d")
        shell.must("dfs", "-createSnapshot", "/d", "s")
        shell.must("dfs", "-truncate", "6", *(f"/d/{name}" for name in CLIENTS))

        for kind in (HADOOP, HDFSD):
            cluster.shell_of(kind).must("dfs", "-appendToFile", "-", f"/d/{kind}", stdin=b"new")
        with Client(config_dir=str(cluster.conf)).append("/d/hdfs-native") as writer:
            writer.write(b"new")

        shell.must("dfsadmin", "-safemode", "enter")
        shell.must("dfsadmin", "-saveNamespace")
        cluster.stop("nn")
        cluster.start("nn")
        cluster.wait_until_writable("nn")
        for name in CLIENTS:
            assert shell.must("dfs", "-cat", f"/d/{name}") == "first,new"
            assert shell.must("dfs", "-cat", f"/d/.snapshot/s/{name}") == "first,second."

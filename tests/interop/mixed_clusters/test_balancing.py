"""Hadoop's balancer and mover on our cluster, and ours on Hadoop's."""

from __future__ import annotations

import re

import pytest

from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.interop.uneven_cluster import UnevenCluster
from tests.support.real.commands import output_of
from tests.support.real.small_volumes import BY_POOL

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

BLOCKS = 24
TOKENS = {"dfs.block.access.token.enable": "true"}
ENCRYPTED = TOKENS | {"dfs.encrypt.data.transfer": "true"}
ROW = r"(?m)^\w{3} \d+, \d{4}, \d+:\d\d:\d\d.[AP]M +0 +[\d.]+ MB +[\d.]+ [KMGT]B +[\d.]+ MB +\d+  hdfs://"


@pytest.mark.parametrize(
    ("tools", "daemons", "settings"),
    [
        pytest.param(HADOOP, HDFSD, {}, marks=pytest.mark.soak, id="hadoop-on-ours"),
        pytest.param(HADOOP, HDFSD, ENCRYPTED, marks=pytest.mark.soak, id="hadoop-on-ours-keys"),
        pytest.param(HDFSD, HADOOP, ENCRYPTED, marks=pytest.mark.soak, id="ours-on-hadoop-keys"),
    ],
)
def test_balancer_and_mover(
    hadoop: Hadoop, tools: str, daemons: str, settings: dict[str, str]
) -> None:
    with UnevenCluster(hadoop, daemons, 256 << 10, BLOCKS, settings) as cluster:
        cluster.create_uneven()
        shell = cluster.shell_of(HDFSD)
        said = output_of(cluster.tool(tools, "balancer", *BY_POOL, "-threshold", "5"))
        assert re.search(ROW, said), said
        assert "The cluster is balanced. Exiting...\n" in said
        assert 11 <= cluster.replicas("dn1") <= 13

        shell.must("storagepolicies", "-setStoragePolicy", "-path", "/data", "-policy", "COLD")
        said = output_of(cluster.tool(tools, "mover", "-p", "/data"))
        assert "Mover Successful: all blocks satisfy the specified storage policy." in said
        assert cluster.replicas("dn1", "ARCHIVE") == BLOCKS
        cluster.processes.wait_for(
            "the old replicas are deleted",
            lambda: (
                shell.must("fsck", "/data", "-files", "-blocks", "-locations").count(",DISK]") == 0
            ),
        )
        assert shell.ask("dfs", "-cat", "/data")[1] == (cluster.local / "data").read_bytes()
        assert cluster.tool(tools, "balancer", "-threshold", "0").returncode == 255
        assert cluster.tool(tools, "mover", "-p", "relative").returncode == 251

"""Hadoop's NameNode and ours have the same topology, and each accepts the other's placement."""

from __future__ import annotations

import re

import pytest

from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop, compiled_programs

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(600)]

MAPPING = "net.topology.node.switch.mapping.impl"
POLICIES = "org.apache.hadoop.hdfs.server.blockmanagement.BlockPlacementPolicy"
HOSTS = {f"dn{number}": f"127.0.0.1{number}" for number in range(5)}


def verdicts(cluster: MixedCluster) -> list[list[str]]:
    """Returns the numbers of racks, blocks and misplaced blocks by both kinds of `fsck`."""
    pattern = r"(?:Total blocks \(validated\)|Mis-replicated blocks|Number of racks):\D+(\d+)"
    texts = (cluster.shell_of(kind).run("fsck", "/").out for kind in (HADOOP, HDFSD))
    return [re.findall(pattern, text) for text in texts]


@pytest.mark.parametrize("policy", ["Default", "RackFaultTolerant"])
def test_neither_finds_a_misplaced_block_of_the_other(hadoop: Hadoop, policy: str) -> None:
    kinds = {"jn0": HDFSD, "nn1": HADOOP, "nn2": HDFSD} | dict.fromkeys(HOSTS, HDFSD)
    keys = {"dfs.block.replicator.classname": POLICIES + policy, "dfs.replication": "3"}
    keys["dfs.namenode.redundancy.considerLoad"] = "false"
    # Neither NameNode may repair what the other has placed.
    keys["dfs.namenode.redundancy.interval.seconds"] = "3600"
    table = hadoop.root / "racks"
    table.write_text("".join(f"{host} /dc/rack{ord(host[-1]) % 3}\n" for host in HOSTS.values()))
    mapping = compiled_programs(hadoop.lib) / "RacksByName.class"
    with MixedCluster(hadoop, kinds, keys, [mapping]) as cluster:
        cluster.own_settings["nn1"][MAPPING] = "RacksByName"
        cluster.own_settings["nn2"][MAPPING] = "org.apache.hadoop.net.TableMapping"
        cluster.own_settings["nn2"]["net.topology.table.file.name"] = str(table)
        for name, host in HOSTS.items():
            cluster.own_settings[name]["dfs.datanode.hostname"] = host
        cluster.create()
        (cluster.local / "data").write_bytes(bytes(30 * 1024))
        for blocks, other in ((30, "nn2"), (60, "nn1")):
            cluster.shell.must("dfs", "-Ddfs.blocksize=1024", "-put", "data", f"/for-{other}")
            cluster.activate(other)
            cluster.processes.wait_for(
                "all replicas are reported",
                lambda: "Under replicated" not in cluster.shell.run("fsck", "/").out,
            )
            assert verdicts(cluster) == [["3", str(blocks), "0"]] * 2

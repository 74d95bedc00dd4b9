"""A cluster with racks and storage types, whose topology changes while it runs."""

from __future__ import annotations

import re

import pytest

from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.system.witnesses import located, wait_for_replicas

pytestmark = pytest.mark.system


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster("--journalnodes=1", "--racks=/a,/a,/b", "--storage-types=DISK,SSD")


def racks_of_blocks(cluster: MiniCluster) -> list[set[str]]:
    return [{node.location for node in block.locs} for block in located(cluster, "/f")]


def test_blocks_follow_a_changed_table_and_ignore_a_faulty_one(cluster: MiniCluster) -> None:
    nodes = cluster.api.datanodes
    assert [node.rack for node in nodes] == ["/a", "/a", "/b"]
    assert nodes[0].storage_types == ("DISK", "SSD")
    options = ("-Ddfs.blocksize=512", "-Ddfs.replication=2")
    cluster.must("dfs", *options, "-put", "-", "/f", stdin=bytes(16 * 512))
    wait_for_replicas(cluster, "/f", 2)
    assert racks_of_blocks(cluster) == [{"/a", "/b"}] * 16

    table = cluster.conf_dir / "topology.table"
    one, two, three = (line.split()[0] for line in table.read_text().splitlines())
    table.write_text(f"{one} /x\n{two} /y\n{three} /dc/y\n")
    refused = cluster.run("dfsadmin", "-refreshNodes")
    assert refused.returncode != 0
    assert "all racks need the same number of levels" in refused.stderr
    assert re.findall("Rack: (.*)", cluster.must("dfsadmin", "-printTopology")) == ["/a", "/b"]

    # The blocks on dn2 and dn3 are now in one rack.
    table.write_text(f"{one} /x\n{two} /y\n{three} /y\n")
    cluster.must("dfsadmin", "-refreshNodes")
    cluster.wait_for("the repair", lambda: racks_of_blocks(cluster) == [{"/x", "/y"}] * 16)
    wait_for_replicas(cluster, "/f", 2)
    report = cluster.must("fsck", "/f", "-files", "-blocks", "-racks")
    assert report.count(f"/x/{one}") == 16
    assert "Mis-replicated blocks:\t\t0 " in report

"""Our NameNode has a backlog of copies and reconstructions for DataNodes of both kinds."""

from __future__ import annotations

import pytest

from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.interop.repair_cluster import RepairCluster

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

BLOCKS, GROUPS, UNIT_BYTES = 60, 12, 1 << 20
POLICY = "XOR-2-1-1024k"


@pytest.mark.soak
def test_our_datanode_does_most_of_the_work_and_hadoops_keeps_its_pace(hadoop: Hadoop) -> None:
    kinds = {"nn": HDFSD, "dn0": HDFSD, "dn1": HADOOP, "dn2": HADOOP}
    with RepairCluster(hadoop, kinds, {"dfs.heartbeat.interval": "3"}) as cluster:
        cluster.create()
        cluster.join("dn1")
        # With two DataNodes, each block lacks a replica and each group its parity.
        cluster.put_tiny("/tiny", BLOCKS, replication=3)
        cluster.ours.must("ec", "-enablePolicy", "-policy", POLICY)
        cluster.ours.must("ec", "-setPolicy", "-path", "/", "-policy", POLICY)
        cluster.put("/striped", 2 * GROUPS * UNIT_BYTES, block_bytes=UNIT_BYTES)
        cluster.join("dn2")

        def is_repaired() -> bool:
            state = cluster.bean("nn", "FSNamesystemState")
            return not (state["UnderReplicatedBlocks"] or state["PendingReplicationBlocks"])

        cluster.processes.wait_for("all repairs", is_repaired)
        stored = {
            name: {file.name: file.read_bytes() for file in cluster.block_files(name)}
            for name in ("dn0", "dn2")
        }
        parities = [data for name, data in stored["dn2"].items() if name.startswith("blk_-")]
        assert parities == [bytes(UNIT_BYTES)] * GROUPS  # Both data units have the same bytes.
        assert len(stored["dn2"].items() & stored["dn0"].items()) == BLOCKS
        assert cluster.counter("dn0", "EcReconstructionTasks") > 0
        theirs = cluster.counter("dn1", "BlocksReplicated")
        assert theirs < cluster.counter("dn0", "BlocksReplicated")
        assert theirs <= 2 * cluster.counter("dn1", "HeartbeatsNumOps")

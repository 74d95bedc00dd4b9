"""DataNodes work off a backlog between two regular heartbeats, the rarest blocks first."""

from __future__ import annotations

import random
import re

import pytest

from hdfsd.datanode.replicas.repair_pace import ORDERS_MAX
from tests.support.real.mini_cluster import StartCluster
from tests.support.real.units import located_blocks

pytestmark = [pytest.mark.system, pytest.mark.soak]

BLOCKS, BLOCK_BYTES = 60, 512
DATA = random.Random(3).randbytes(BLOCKS * BLOCK_BYTES)


def test_a_backlog_needs_only_one_heartbeat_to_start(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster(
        *("--journalnodes", "1", "--datanodes", "3"),
        keys={"dfs.heartbeat.interval": "1h", "dfs.blocksize": BLOCK_BYTES},
    )

    def blocks(path: str, replicas: int) -> set[int]:
        found = located_blocks(cluster.api, path).blocks
        return {block.b.blockId for block in found if len(block.locs) == replicas}

    def copied(name: str) -> list[int]:
        return [int(found) for found in re.findall(r"copied blk_(\d+)", cluster.log(name))]

    def has_begun(name: str) -> bool:
        # A full report begins with a heartbeat.
        cluster.must("dfsadmin", "-triggerBlockReport", str(cluster.address(name)))
        return bool(copied(name))

    cluster.hold("dn3")
    cluster.kill("dn3")
    cluster.must("dfs", "-put", "-", "/common", stdin=DATA)
    cluster.hold("dn2")
    cluster.kill("dn2")
    cluster.must("dfs", "-Ddfs.replication=2", "-put", "-", "/rare", stdin=DATA)
    rare = blocks("/rare", 1)
    assert len(rare) == BLOCKS
    cluster.release("dn3")
    cluster.wait_for("the first copies", lambda: has_begun("dn1"))
    cluster.wait_for("all rare blocks", lambda: blocks("/rare", 2) == rare)
    cluster.wait_for("all copies", lambda: len(copied("dn1")) == 2 * BLOCKS)
    # The orders that run at a time may end in any order.
    assert len(rare.intersection(copied("dn1")[:BLOCKS])) >= BLOCKS - ORDERS_MAX
    cluster.hold("dn1")
    cluster.kill("dn1")
    assert cluster.hdfsd("dfs", "-cat", "/common", "/rare").stdout == 2 * DATA

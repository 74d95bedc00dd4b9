"""The repair of striped files that hdfs-native has written. Each test ends with a comparison of all
units on the disks with a new encoding of the data."""

from __future__ import annotations

import random
import sys
from pathlib import Path

import pytest

from hdfsd.protocol.wire.messages import client_namenode, hdfs
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.real.units import check_units, located_blocks, stored_units
from tests.system.witnesses import ask_active, client_of

pytestmark = [
    pytest.mark.system,
    pytest.mark.parametrize(
        "fails_over",
        [pytest.param(False, marks=pytest.mark.soak), True],
        ids=["steady", "failover"],
    ),
]

STRIPE_BYTES = 3 * 4096
DATA = random.Random(0).randbytes(1_000_001)
WRITER = """
import random, sys, time
from hdfs_native import Client
writer = Client("hdfs://hdfsd").create(sys.argv[1])
writer.write(random.Random(0).randbytes(1_000_001))
print("written", flush=True)
time.sleep(600)
"""


@pytest.fixture(scope="module")
def excluded(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("hosts") / "excluded"
    path.touch()
    return path


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster, excluded: Path) -> MiniCluster:
    return start_cluster(
        *("--erasure-coding", "RS-3-2-4k", "--datanodes", "6", "--journalnodes", "1"),
        keys={
            "dfs.hosts.exclude": excluded,
            "dfs.namenode.decommission.interval": "1s",
            "dfs.namenode.heartbeat.recheck-interval": 1000,
            "dfs.namenode.reconstruction.pending.timeout-sec": 10,
        },
    )


def write(cluster: MiniCluster, path: str) -> None:
    with client_of(cluster).create(path) as writer:
        writer.write(DATA)
    wait_for_units(cluster, path)


def wait_for_units(cluster: MiniCluster, path: str, *, copies: int = 5) -> None:
    def is_whole() -> bool:
        located = located_blocks(cluster.api, path)
        (indices,) = (group.blockIndices for group in located.blocks)
        return (len(set(indices)), len(indices)) == (5, copies)

    cluster.wait_for(f"all units of {path}", is_whole)


def nodes(cluster: MiniCluster, kind: int) -> list[hdfs.DatanodeInfoProto]:
    request = client_namenode.GetDatanodeReportRequestProto(type=kind)
    return list(ask_active(cluster, "getDatanodeReport", request).di)


@pytest.mark.soak
def test_a_unit_that_is_lost_with_its_datanode_is_rebuilt(
    cluster: MiniCluster, fails_over: bool
) -> None:
    path, api = f"/lost-{fails_over}", cluster.api
    write(cluster, path)
    (holder,) = api.holders(path, unit=1)
    with holder.kill():
        if fails_over:
            api.failover()
        cluster.wait_for("a dead DataNode", lambda: nodes(cluster, client_namenode.DEAD))
        cluster.wait_for("a new holder", lambda: set(api.holders(path, unit=1)) - {holder})
        check_units(api, path, DATA)
    cluster.wait_for("no dead DataNode", lambda: not nodes(cluster, client_namenode.DEAD))

    def copies() -> int:
        directories = [directory for node in api.datanodes for directory in node.dirs]
        return len(next(stored_units(located_blocks(api, path), directories))[1])

    cluster.wait_for("the deletion of the second copy", lambda: copies() == 1)
    check_units(api, path, DATA)


def test_a_decommission_ends(cluster: MiniCluster, excluded: Path, fails_over: bool) -> None:
    path, api = f"/leaving-{fails_over}", cluster.api
    write(cluster, path)
    (holder,) = api.holders(path, unit=3)

    def has_left() -> bool:
        states = [node.adminState for node in nodes(cluster, client_namenode.LIVE)]
        return hdfs.DatanodeInfoProto.DECOMMISSIONED in states

    excluded.write_text(f"127.0.0.1:{cluster.daemon(holder.id).ports['data']}")
    try:
        cluster.must("dfsadmin", "-refreshNodes")
        if fails_over:
            api.failover()
        cluster.wait_for("the end of the decommission", has_left)
        wait_for_units(cluster, path, copies=6)
        check_units(api, path, DATA)
    finally:
        excluded.write_text("")
        cluster.must("dfsadmin", "-refreshNodes")
    wait_for_units(cluster, path)


def test_the_file_of_a_dead_writer_is_closed(cluster: MiniCluster, fails_over: bool) -> None:
    path, api = f"/abandoned-{fails_over}", cluster.api
    command = [sys.executable, "-c", WRITER, path]
    writer = cluster.processes.start("writer", command, env=cluster.env())
    writer.wait_for_output("written")

    def has_stripes() -> bool:
        files = [f for node in api.datanodes for d in node.dirs for f in Path(d).rglob("rbw/blk_*")]
        return sum(not f.suffix and f.stat().st_size >= 4096 for f in files) == 5

    cluster.wait_for("a stripe on the DataNodes", has_stripes)
    writer.kill()
    if fails_over:
        api.failover()
    api.expire_lease(path).heal()
    length = client_of(cluster).get_file_info(path).length
    assert (length % STRIPE_BYTES, length > 0) == (0, True)
    wait_for_units(cluster, path)
    check_units(api, path, DATA[:length])

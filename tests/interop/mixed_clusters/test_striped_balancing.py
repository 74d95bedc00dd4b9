"""Both kinds of balancer, mover and satisfier move units on our cluster, and ours on Hadoop's."""

from __future__ import annotations

import random
import subprocess
from pathlib import Path

import pytest

from hdfsd.testing import Cluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.interop.uneven_cluster import TOOLS, WITHOUT_METRICS, UnevenCluster
from tests.support.real.commands import output_of
from tests.support.real.deployments import must
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.processes import Processes
from tests.support.real.small_volumes import BY_POOL, small_volumes
from tests.support.real.units import check_units, located_blocks, stored_units
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(600)]

SATISFIER = "org.apache.hadoop.hdfs.server.sps.ExternalStoragePolicySatisfier"
UNIT_HAS_MOVED = '"java.util.Map.get(Object)" is null'
"""The error of fsck in Hadoop's NameNode when a unit moves while its group is being listed."""
UNIT_BYTES, GROUPS = 128 << 10, 12
DATA = random.Random(1).randbytes(GROUPS * 3 * UNIT_BYTES - UNIT_BYTES // 2)
SETTINGS = {
    "dfs.blocksize": UNIT_BYTES,
    "dfs.block.access.token.enable": True,
    "dfs.storage.policy.satisfier.mode": "external",
    "dfs.balancer.getBlocks.min-block-size": 1024,
    # Hadoop's balancer computes amounts from the capacity of the whole disk.
    "dfs.balancer.max-size-to-move": 2 * UNIT_BYTES,
    # The decommission changes the balance, possibly after each of the few groups has moved once.
    "dfs.balancer.movedWinWidth": 2000,
    "dfs.namenode.decommission.interval": "1s",
}


def wait_until_all_on(cluster: Cluster, storage_type: str) -> None:
    """Waits until each unit has one copy, on this type of storage, and checks all of them."""
    volumes = {
        directory: kind
        for node in cluster.datanodes
        if node.pid is not None
        for directory, kind in zip(node.dirs, node.storage_types, strict=True)
    }
    wanted = [directory for directory, kind in volumes.items() if kind == storage_type]
    located = located_blocks(cluster, "/data")

    def is_settled() -> bool:
        groups = list(stored_units(located, volumes))
        is_whole = all(list(map(len, units.values())) == [1] * 5 for units in groups)
        return is_whole and groups == list(stored_units(located, wanted))

    wait_for(f"one copy of each unit on {storage_type}", is_settled)
    check_units(cluster, "/data", DATA)
    for group in located_blocks(cluster, "/data").blocks:
        assert len({node.id.datanodeUuid for node in group.locs}) == len(group.locs)


@pytest.mark.parametrize("tools", [HADOOP, HDFSD])
def test_units_are_moved(hadoop: Hadoop, processes: Processes, tmp_path: Path, tools: str) -> None:
    def run(name: str, *words: str) -> str:
        if tools == HDFSD:
            return must(cluster, name, *words)
        java, *rest = hadoop.command(cluster.conf_dir, TOOLS[name], *words)
        command = [java, WITHOUT_METRICS, *rest]
        return output_of(subprocess.run(command, capture_output=True, timeout=300, check=False))

    excluded = tmp_path / "excluded"
    excluded.touch()
    # Hadoop's satisfier reserves the size of the whole group for each unit.
    settings = PATIENT | SETTINGS | small_volumes(tmp_path, 4 * GROUPS * UNIT_BYTES)
    with Cluster(
        directory=tmp_path / "cluster",
        erasure_coding="RS-3-2-64k",
        datanodes=7,
        journalnodes=1,
        storage_types=["DISK", "ARCHIVE"],
        settings=settings | {"dfs.hosts.exclude": excluded},
        timeout=PATIENCE_S,
    ) as cluster:
        leaving, *_, sixth, seventh = cluster.datanodes
        with sixth.stop(), seventh.stop():
            cluster.fs.pipe_file("/data", DATA)
        cluster.wait_until_healthy()

        must(cluster, "storagepolicies", "-setStoragePolicy", "-path", "/data", "-policy", "COLD")
        assert "Mover Successful" in run("mover", "-p", "/data")
        wait_until_all_on(cluster, "ARCHIVE")

        must(cluster, "storagepolicies", "-setStoragePolicy", "-path", "/data", "-policy", "HOT")
        if tools == HDFSD:
            processes.hdfsd("sps", "sps", env=cluster.env)
        else:
            hadoop.start("sps", cluster.conf_dir, SATISFIER)
        must(cluster, "storagepolicies", "-satisfyStoragePolicy", "-path", "/data")
        wait_until_all_on(cluster, "DISK")

        # This comes last, because Hadoop's mover gives up at the units of decommissioned DataNodes.
        wait_for("the usage", lambda: "Would move" in must(cluster, "balancer", *BY_POOL, "--plan"))
        excluded.write_text(f"{cluster._control.address(leaving.id, 'data')}\n")
        must(cluster, "dfsadmin", "-refreshNodes")

        assert "The cluster is balanced." in run("balancer", *BY_POOL, "-threshold", "5")
        wait_for("decommission", lambda: ": Decommissioned" in must(cluster, "dfsadmin", "-report"))
        leaving.stop()
        wait_until_all_on(cluster, "DISK")
        holders = [node for group in range(GROUPS) for node in cluster.holders("/data", group)]
        assert holders.count(sixth) + holders.count(seventh) > GROUPS
        assert cluster.fs.cat_file("/data") == DATA


def test_our_tools_on_hadoops_cluster(hadoop: Hadoop) -> None:
    groups = 8
    keys = {
        "dfs.block.access.token.enable": "true",
        "dfs.storage.policy.satisfier.mode": "external",
    }
    volumes = dict.fromkeys(("dn0", "dn1", "dn2", "dn3"), ("DISK", "ARCHIVE"))
    with UnevenCluster(hadoop, HADOOP, 1 << 20, 2 * groups, keys, volumes) as cluster:
        cluster.create_uneven("XOR-2-1-1024k")
        shell = cluster.shell_of(HDFSD)

        def wait_until_only_on(kind: str) -> None:
            def is_settled() -> bool:
                answer = shell.run("fsck", "/data", "-files", "-blocks", "-locations")
                if UNIT_HAS_MOVED in (text := answer.out):
                    return False
                assert answer.code == 0, answer
                return text.count(f",{kind}]") == text.count("WithStorage[") == 3 * groups

            cluster.processes.wait_for(f"one copy of each unit on {kind}", is_settled)
            assert "All EC block group status: OK" in shell.must(
                "debug", "verifyEC", "-file", "/data"
            )

        text = output_of(cluster.tool(HDFSD, "balancer", *BY_POOL, "-threshold", "5"))
        assert "The cluster is balanced." in text
        assert 3 <= cluster.replicas("dn3") <= groups
        wait_until_only_on("DISK")

        shell.must("storagepolicies", "-setStoragePolicy", "-path", "/data", "-policy", "COLD")
        assert "Mover Successful" in output_of(cluster.tool(HDFSD, "mover", "-p", "/data"))
        wait_until_only_on("ARCHIVE")

        shell.must("storagepolicies", "-setStoragePolicy", "-path", "/data", "-policy", "HOT")
        cluster.processes.start("sps", ["--config", cluster.conf, "sps"], fork=True)
        shell.must("storagepolicies", "-satisfyStoragePolicy", "-path", "/data")
        wait_until_only_on("DISK")
        assert cluster.shell.ask("dfs", "-cat", "/data")[1] == (cluster.local / "data").read_bytes()

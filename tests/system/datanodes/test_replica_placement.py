"""Replicas on the volumes of a cluster with three racks and two storage types."""

from __future__ import annotations

import os
import re
from pathlib import Path

import pytest

from hdfsd.testing import Cluster
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mini_cluster import PATIENT
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.soak]

SPREAD = "org.apache.hadoop.hdfs.server.blockmanagement.BlockPlacementPolicyRackFaultTolerant"


@pytest.mark.parametrize("secure", [False, True])
def test_a_block_keeps_its_policies_when_a_rack_fails_and_returns(
    tmp_path: Path, request: pytest.FixtureRequest, *, secure: bool
) -> None:
    if secure:
        request.getfixturevalue("kerberos")
    settings = {
        **PATIENT,
        "dfs.block.replicator.classname": SPREAD,
        "dfs.namenode.heartbeat.recheck-interval": 1_000,
    }
    with Cluster(
        datanodes=4,
        racks=["/a", "/a", "/b", "/c"],
        storage_types=["DISK", "SSD"],
        secure=secure,
        settings=settings,
        directory=tmp_path,
        timeout=PATIENCE_S,
    ) as cluster:

        def expect(racks: list[str], ssds: int) -> None:
            def found() -> tuple[list[str], int]:
                holders = [node for node in cluster.holders("/d/f") if node is not gone]
                return sorted(node.rack for node in holders), fsck().count(",SSD]")

            wait_for(f"replicas in {racks}", lambda: found() == (racks, ssds), details=found)

        def hdfsd(*arguments: str) -> str:
            return run_hdfsd(*arguments, env={**os.environ, **cluster.env}).stdout.decode()

        def fsck() -> str:
            return hdfsd("fsck", "/d/f", "-files", "-blocks", "-locations")

        gone = None
        cluster.fs.mkdir("/d")
        hdfsd("storagepolicies", "-setStoragePolicy", "-path", "/d", "-policy", "ONE_SSD")
        cluster.fs.pipe_file("/d/f", b"data")
        expect(["/a", "/b", "/c"], 1)
        gone = cluster.datanodes[3]
        fault = gone.kill()
        expect(["/a", "/a", "/b"], 1)
        fault.heal()
        gone = None
        expect(["/a", "/b", "/c"], 1)
        assert cluster.fs.cat_file("/d/f") == b"data"


def test_a_number_of_racks_and_storage_types_for_each_datanode() -> None:
    types = [["DISK"], ["ssd", "ARCHIVE"], ["DISK"]]
    with Cluster(racks=2, storage_types=types, settings=PATIENT, timeout=PATIENCE_S) as cluster:
        nodes = cluster.datanodes
        assert [node.storage_types for node in nodes] == [("DISK",), ("SSD", "ARCHIVE"), ("DISK",)]
        assert nodes[0].rack == nodes[2].rack != nodes[1].rack
        topology = output_of(run_hdfsd("dfsadmin", "-printTopology", env=cluster.env))
        assert re.findall("Rack: (.*)", topology) == [nodes[0].rack, nodes[1].rack]
        cluster.fs.mkdir("/cold")
        words = ("-setStoragePolicy", "-path", "/cold", "-policy", "COLD")
        output_of(run_hdfsd("storagepolicies", *words, env=cluster.env))
        cluster.fs.pipe_file("/cold/f", b"data")
        assert [len(list(top.rglob("blk_*.meta"))) for top in nodes[1].dirs] == [0, 1]
        assert cluster.holders("/cold/f") == [nodes[1]]

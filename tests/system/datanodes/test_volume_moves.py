"""Pins, RAM_DISK volumes, limits and the disk balancer in a secure cluster of real processes."""

from __future__ import annotations

import json
import os
import stat
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.testing import Cluster
from tests.support.real.commands import run_hdfsd
from tests.support.real.deployments import must
from tests.support.real.mini_cluster import PATIENT
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.soak]

DATA = os.urandom(300_000)


@pytest.fixture(scope="module")
def secure(kerberos: None) -> Iterator[Cluster]:
    with Cluster(
        secure=True,
        journalnodes=1,
        datanodes=2,
        storage_types=["DISK", "DISK", "RAM_DISK"],
        settings=PATIENT | {"dfs.datanode.block-pinning.enabled": True, "dfs.replication": 2},
        timeout=PATIENCE_S,
    ) as cluster:
        yield cluster


def located(cluster: Cluster, path: str) -> Any:
    request = client_namenode.GetBlockLocationsRequestProto(src=path, offset=0, length=len(DATA))
    return cluster._control.call_active("getBlockLocations", request).locations.blocks


def files_of(cluster: Cluster, datanode: int, path: str) -> list[Path]:
    name = f"blk_{located(cluster, path)[0].b.blockId}"
    return [file for top in cluster.datanodes[datanode].dirs for file in top.rglob(name)]


def test_the_replica_on_a_favored_node_is_pinned(secure: Cluster) -> None:
    secure.fs.pipe_file("/first", DATA)
    ids = {node.id.ipcPort: node.id for node in located(secure, "/first")[0].locs}
    favored = ids[int(secure.datanodes[1].address.rpartition(":")[2])]
    nodes = [f"{favored.ipAddr}:{favored.xferPort}"]
    with secure.fs.open("/pinned", "wb", favored_nodes=nodes) as file:
        file.write(DATA)
    modes = [files_of(secure, index, "/pinned")[0].stat().st_mode for index in (0, 1)]
    assert [bool(mode & stat.S_ISVTX) for mode in modes] == [False, True]


def test_a_lazy_file_survives_the_loss_of_the_memory(secure: Cluster, tmp_path: Path) -> None:
    (tmp_path / "data").write_bytes(DATA)
    must(secure, "dfs", "-put", "-l", str(tmp_path / "data"), "/lazy")
    index = [node.id for node in secure.datanodes].index(secure.holders("/lazy")[0].id)
    holder = secure.datanodes[index]
    wait_for("a copy", lambda: "lazypersist" in str(files_of(secure, index, "/lazy")))
    holder.kill()
    (in_memory,) = holder.dirs[2].rglob("blk_*[0-9]")
    in_memory.unlink()
    holder.start()
    secure.wait_until_healthy()
    assert secure.fs.cat_file("/lazy") == DATA


def test_a_plan_moves_blocks_and_the_namenode_follows(secure: Cluster) -> None:
    paths = [f"/moved{number}" for number in range(4)]
    for path in paths:
        secure.fs.pipe_file(path, DATA)
    node = located(secure, paths[0])[0].locs[0].id
    address = f"{node.ipAddr}:{node.ipcPort}"

    def storages() -> set[str]:
        blocks = [located(secure, path)[0] for path in paths]
        found = (
            pair for block in blocks for pair in zip(block.locs, block.storageIDs, strict=True)
        )
        return {storage for info, storage in found if info.id.datanodeUuid == node.datanodeUuid}

    wait_for("blocks on both disks", lambda: len(storages()) == 2)
    source, target = storages()
    step = {
        "sourceVolume": {"uuid": source},
        "destinationVolume": {"uuid": target},
        "bytesToMove": 1 << 30,
    }
    plan = {
        "volumeSetPlans": [step],
        "nodeName": node.hostName,
        "nodeUUID": node.datanodeUuid,
        "port": node.ipcPort,
        "timeStamp": int(time.time() * 1000),
    }
    secure.fs.pipe_file("/plan", json.dumps(plan).encode())
    refused = run_hdfsd("diskbalancer", "-execute", "/plan", env=secure.user("alice").env)
    assert (refused.returncode, len(storages())) == (1, 2)
    must(secure, "diskbalancer", "-execute", "/plan")
    wait_for("the end", lambda: "PLAN_DONE" in must(secure, "diskbalancer", "-query", address))
    wait_for("the reports", lambda: storages() == {target})
    assert all(secure.fs.cat_file(path) == DATA for path in paths)
    assert "3 volumes" in must(secure, "diskbalancer", "-report", "-node", node.datanodeUuid)

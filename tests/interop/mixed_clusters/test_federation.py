"""One DataNode under Hadoop's NameNodes of two nameservices, and Hadoop's shell on our federation.

Both nameservices number their blocks from the same id, so any confusion of pools shows in the data.
"""

from __future__ import annotations

import json
import random
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from hdfsd.testing import Cluster
from tests.interop.hadoop import HADOOP, HDFSD, Daemons, Hadoop, NewHadoop
from tests.interop.java_shell import JavaShell
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.timeout(600)]

NAMENODES = {"a": "nn1", "b": "nn2"}
DATA = {"a": random.Random(1).randbytes(300_000), "b": random.Random(2).randbytes(100_000)}


class Federation(Daemons):
    """Two NameNodes of Hadoop, and one DataNode that requires block tokens and encryption."""

    def __init__(self, hadoop: Hadoop) -> None:
        super().__init__(hadoop, {"nn1": HADOOP, "nn2": HADOOP, "dn1": HDFSD})
        self.hdfs_site = {
            "dfs.nameservices": "a,b",
            "dfs.replication": "1",
            "dfs.heartbeat.interval": "1s",
            "dfs.block.access.token.enable": "true",
            "dfs.encrypt.data.transfer": "true",
            "dfs.datanode.hostname": "localhost",
            "dfs.namenode.datanode.registration.ip-hostname-check": "false",
        }
        for service, name in NAMENODES.items():
            self.hdfs_site[f"dfs.namenode.rpc-address.{service}"] = self.at(name)
            self.hdfs_site[f"dfs.namenode.http-address.{service}"] = self.at(name, "http")
            self.own_settings[name] = {
                "dfs.nameservice.id": service,
                "dfs.namenode.name.dir": f"file://{self.directory(name)}",
            }
        self.shell = JavaShell(hadoop, self.conf_of("client"), self.root)

    def url(self, service: str, path: str) -> str:
        return f"hdfs://{self.at(NAMENODES[service])}{path}"

    def namenode_info(self, service: str) -> dict[str, Any]:
        return self.bean(NAMENODES[service], "NameNodeInfo")

    def wait_for_pools(self, *services: str) -> None:
        """Waits until the DataNode has registered with exactly these nameservices."""

        def running() -> set[str]:
            info = self.bean("dn1", "DataNodeInfo")
            actors = json.loads(info.get("BPServiceActorInfo") or "[]")
            return {one["BlockPoolID"] for one in actors if one["ActorState"] == "RUNNING"}

        wanted = {self.namenode_info(service)["BlockPoolId"] for service in services}
        wait_for(f"the pools of {services}", lambda: running() == wanted)

    def put(self, service: str, path: str) -> None:
        self.shell.must("dfs", "-put", "-", self.url(service, path), stdin=DATA[service])

    def assert_intact(self, path: str, *services: str) -> None:
        for service in services:
            code, out, err = self.shell.ask("dfs", "-cat", self.url(service, path))
            assert (code, out == DATA[service]) == (0, True), err

    def serve(self, *services: str) -> None:
        self.own_settings["dn1"]["dfs.internal.nameservices"] = ",".join(services)
        self.conf_of("dn1")
        self.admin("-refreshNamenodes")
        self.wait_for_pools(*services)

    def admin(self, command: str, *words: str) -> Any:
        return self.shell.run("dfsadmin", "-fs", self.url("a", ""), command, self.at("dn1"), *words)


@pytest.fixture(scope="module")
def federation(new_hadoop: NewHadoop) -> Iterator[Federation]:
    with Federation(new_hadoop()) as made:
        for name in NAMENODES.values():
            made.prepare(name, "-format", "-clusterid", "CID-both", kind=HDFSD)
        made.start("nn1", "nn2", "dn1")
        made.wait_for_pools("a", "b")
        for service in NAMENODES:
            made.put(service, "/f")
        yield made


def test_equal_block_ids_stay_apart(federation: Federation) -> None:
    assert len(list(federation.directory("dn1").rglob("blk_1073741825"))) == 2
    federation.assert_intact("/f", "a", "b")
    for service, name in NAMENODES.items():
        web = f"webhdfs://{federation.at(name, 'http')}"
        federation.shell.must("dfs", "-put", "-", f"{web}/web", stdin=DATA[service])
        assert federation.shell.ask("dfs", "-cat", f"{web}/web")[1] == DATA[service]

    def has_usage() -> bool:
        a, b = map(federation.namenode_info, "ab")
        own = a["BlockPoolUsedSpace"], b["BlockPoolUsedSpace"]
        return bool(own[0] > 600_000 > own[1] > 200_000 and a["Used"] == b["Used"] == sum(own))

    wait_for("each pool's own usage beside the total", has_usage)


def test_hadoops_datanode_opens_the_directory_and_back(federation: Federation) -> None:
    for kind in (HADOOP, HDFSD):
        federation.stop("dn1")
        federation.start("dn1", kind=kind)
        federation.wait_for_pools("a", "b")
        federation.assert_intact("/f", "a", "b")
        if kind == HADOOP:
            for service in NAMENODES:
                federation.put(service, "/by-hadoop")
    federation.assert_intact("/by-hadoop", "a", "b")


def test_a_nameservice_is_removed_added_and_deleted(federation: Federation) -> None:
    pool = federation.namenode_info("a")["BlockPoolId"]
    files = federation.directory("dn1") / "current" / pool
    assert "still running" in federation.admin("-deleteBlockPool", pool, "force").err
    federation.serve("b")
    federation.put("b", "/alone")
    federation.serve("a", "b")
    federation.assert_intact("/f", "a", "b")
    federation.serve("b")
    assert "contains some block files" in federation.admin("-deleteBlockPool", pool).err
    assert files.exists()
    assert federation.admin("-deleteBlockPool", pool, "force").code == 0
    assert not files.exists()
    federation.assert_intact("/alone", "b")


def test_hadoops_shell_follows_the_mount_table_of_a_local_federation(
    hadoop: Hadoop, tmp_path: Path
) -> None:
    with (
        Cluster(nameservices=2, journalnodes=1, datanodes=1) as cluster,
        closing(JavaShell(hadoop, cluster.conf_dir, tmp_path)) as shell,
    ):
        shell.must("dfs", "-put", "-", "/fallback", stdin=DATA["a"])
        shell.must("dfs", "-put", "-", "/ns2/linked", stdin=DATA["b"])
        listed = shell.must("dfs", "-ls", "-C", "/").split()
        assert sorted(listed) == ["/fallback", "/ns1", "/ns2"]
        cluster.failover("nn4")
        assert shell.ask("dfs", "-cat", "hdfs://ns1/fallback")[1] == DATA["a"]
        assert shell.ask("dfs", "-cat", "hdfs://ns2/linked")[1] == DATA["b"]

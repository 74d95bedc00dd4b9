"""Directories of a NameNode and a DataNode that come and go while these run, and maintenance."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.testing.minicluster.site_files import site_xml
from tests.support.real.deployments import SingleSite
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

PROVIDER = "org.apache.hadoop.hdfs.server.blockmanagement.CombinedHostFileManager"


@pytest.fixture
def namenode(tmp_path: Path) -> Iterator[SingleSite]:
    """A running NameNode without HA that has two name directories."""
    with SingleSite(tmp_path, {"dfs.namenode.name.dir": f"{tmp_path}/a,{tmp_path}/b"}) as site:
        site.must("namenode", "-format", "-force")
        site.start("namenode")
        yield site


def test_a_name_directory_returns(namenode: SingleSite, tmp_path: Path) -> None:
    first, second, away = tmp_path / "a/current", tmp_path / "b", tmp_path / "away"
    namenode.must("dfs", "-mkdir", "/up")
    os.rename(second, away)
    namenode.must("dfsadmin", "-rollEdits")
    namenode.must("dfs", "-mkdir", "/while-away")
    namenode.must("dfsadmin", "-rollEdits")
    os.rename(away, second)
    said = namenode.must("dfsadmin", "-restoreFailedStorage", "true")
    assert "restoreFailedStorage is set to true" in said

    def names(current: Path) -> list[str]:
        return sorted(path.name for path in current.iterdir())

    wait_for("equal content", lambda: names(second / "current") == names(first))
    for path in first.glob("edits_0*"):
        assert (second / "current" / path.name).read_bytes() == path.read_bytes()


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster, tmp_path_factory: pytest.TempPathFactory) -> MiniCluster:
    hosts = tmp_path_factory.mktemp("hosts") / "hosts.json"
    hosts.write_text("")
    keys = (f"dfs.namenode.hosts.provider.classname={PROVIDER}", f"dfs.hosts={hosts}")
    options = (word for key in keys for word in ("-D", key))
    return start_cluster("--datanodes", "2", "--journalnodes", "1", *options)


def test_a_datanode_uses_one_more_directory(cluster: MiniCluster, tmp_path: Path) -> None:
    site = cluster.conf_dir / "dn1/hdfs-site.xml"
    conf = f"file://{cluster.daemon('dn1').dirs[0]}"
    more = site_xml({"dfs.datanode.data.dir": f"{conf},{tmp_path}/new"})
    changed = more.partition("<configuration>")[2]
    site.write_text(site.read_text().replace("</configuration>", changed))
    node = ("datanode", str(cluster.address("dn1")))
    cluster.must("dfsadmin", "-reconfig", *node, "start")

    def is_finished() -> bool:
        return "finished" in cluster.must("dfsadmin", "-reconfig", *node, "status")

    wait_for("the reconfiguration ends", is_finished)
    said = cluster.must("dfsadmin", "-reconfig", *node, "status")
    assert "SUCCESS: Changed property dfs.datanode.data.dir" in said
    assert (tmp_path / "new/current/VERSION").exists()


def test_a_datanode_goes_into_maintenance(cluster: MiniCluster) -> None:
    def listed() -> str:
        return cluster.must("dfsadmin", "-report", "-inmaintenance")

    port = cluster.address("dn2", "data").port
    hosts = Path(cluster.must("getconf", "-confKey", "dfs.hosts").strip())
    entry = {"hostName": "127.0.0.1", "port": port, "adminState": "IN_MAINTENANCE"}
    assert f":{port}" not in listed()
    hosts.write_text(json.dumps([entry]))
    cluster.must("dfsadmin", "-refreshNodes")
    wait_for("maintenance", lambda: f"127.0.0.1:{port}" in listed())
    hosts.write_text("")
    cluster.must("dfsadmin", "-refreshNodes")
    assert f":{port}" not in listed()

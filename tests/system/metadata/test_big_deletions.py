"""A deleted tree disappears at once; every NameNode frees its inodes and blocks in steps. If the
active is killed before it has had all replicas deleted, the next active deletes the rest. What a
snapshot still shows stays, and is freed in the same way when the snapshot is deleted."""

from __future__ import annotations

from pathlib import Path

import pytest
from hdfs_native import WriteOptions

from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.waiting import wait_for
from tests.system.witnesses import bean, client_of

pytestmark = pytest.mark.system

DIRECTORIES, FILES = 8, 12
TREE = 1 + DIRECTORIES * (1 + FILES)
FSNAMESYSTEM = "Hadoop:service=NameNode,name=FSNamesystem"


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    steps = "dfs.namenode.block.deletion.increment=2"
    return start_cluster("--datanodes", "1", "-D", steps, "-D", "dfs.replication=1")


def make_tree(cluster: MiniCluster, name: str = "f") -> None:
    client = client_of(cluster)
    for number in range(DIRECTORIES * FILES):
        path = f"/big/d{number % DIRECTORIES}/{name}{number}"
        target = client.create(path, WriteOptions(replication=1))
        target.write(b"x" * 100)
        target.close()


def inodes(cluster: MiniCluster) -> set[int]:
    """The inode count of each NameNode."""
    namenodes = cluster.record.plan.of_role("namenode")
    return {bean(cluster, daemon.id, FSNAMESYSTEM)["FilesTotal"] for daemon in namenodes}


def replicas(cluster: MiniCluster) -> int:
    (datanode,) = cluster.record.plan.of_role("datanode")
    found = (path.name for path in Path(datanode.dirs[0]).rglob("blk_*"))
    return sum(not name.endswith(".meta") for name in found)


def wait_until_freed(cluster: MiniCluster, left: int) -> None:
    wait_for(f"{left} inodes on each NameNode", lambda: inodes(cluster) == {left})
    wait_for("no replica on the DataNode", lambda: replicas(cluster) == 0)


def test_what_is_deleted_is_gone_at_once(cluster: MiniCluster) -> None:
    before = max(inodes(cluster))
    client = client_of(cluster)
    make_tree(cluster)
    wait_for("the tree on each NameNode", lambda: inodes(cluster) == {before + TREE})
    assert replicas(cluster) == DIRECTORIES * FILES
    assert client.delete("/big", True)
    assert "/big" not in [row.path for row in client.list_status("/", False)]
    # The path can be reused before the old tree is freed completely.
    client.mkdirs("/big/d0", 0o755, True)
    assert client.delete("/big", True)
    wait_until_freed(cluster, before)


@pytest.mark.soak
def test_the_next_active_frees_the_rest(cluster: MiniCluster) -> None:
    before = max(inodes(cluster))
    make_tree(cluster)
    assert client_of(cluster).delete("/big", True)
    cluster.kill_active()
    wait_until_freed(cluster, before)
    cluster.down()
    cluster.up()
    cluster.wait_for_active()
    wait_for("nothing of it comes back", lambda: inodes(cluster) == {before})


@pytest.mark.soak
def test_a_snapshot_shows_deleted_files_before_and_after_a_failover(cluster: MiniCluster) -> None:
    before = max(inodes(cluster))
    make_tree(cluster)
    for words in (("dfsadmin", "-allowSnapshot", "/"), ("dfs", "-createSnapshot", "/", "s")):
        assert cluster.hdfsd(*words).returncode == 0
    make_tree(cluster, "later")
    client = client_of(cluster)
    assert client.delete("/big", True)
    cluster.kill_active()
    past = "/.snapshot/s/big"
    shown = {Path(row.path).name for row in client.list_status(past, True) if not row.isdir}
    assert shown == {f"f{number}" for number in range(DIRECTORIES * FILES)}
    assert client.read(f"{past}/d0/f0").read() == b"x" * 100
    wait_for(
        "what the snapshot shows, on each NameNode", lambda: inodes(cluster) == {before + TREE}
    )
    wait_for("replicas of that alone", lambda: replicas(cluster) == DIRECTORIES * FILES)
    assert cluster.hdfsd("dfs", "-deleteSnapshot", "/", "s").returncode == 0
    assert not list(client.list_status("/.snapshot", False))
    wait_until_freed(cluster, before)

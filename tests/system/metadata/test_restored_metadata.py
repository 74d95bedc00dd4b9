"""The NameNodes start from an older copy of their metadata; newer blocks are kept (P5)."""

from __future__ import annotations

import shutil
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.real.probes import bean_at
from tests.support.waiting import wait_for
from tests.system.witnesses import client_of, read_whole

pytestmark = pytest.mark.system

STATUS, INFO, SYSTEM = "NameNodeStatus", "NameNodeInfo", "FSNamesystem"
CONTENT = b"newer" * 1000
HEARTBEATS = 5


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster("--datanodes", "1", "-D", "dfs.replication=1")


def metadata(cluster: MiniCluster) -> list[Any]:
    plan = cluster.record.plan
    return [*plan.of_role("namenode"), *plan.of_role("journalnode")]


def with_metadata_down(cluster: MiniCluster, *works: Callable[[Path], None]) -> None:
    """Applies changes to each metadata directory while all daemons that write to it are stopped."""
    daemons = metadata(cluster)
    # The launcher waits longer before each restart, so a daemon may still be down.
    wait_for("all daemons run", lambda: all(row["pid"] for row in cluster.status()))
    for daemon in daemons:
        cluster.hold(daemon.id)
        cluster.kill(daemon.id)
    for daemon in daemons:
        for directory in daemon.dirs:
            for work in works:
                work(Path(directory))
    for daemon in reversed(daemons):  # JournalNodes first.
        cluster.release(daemon.id)


def save_as(name: str) -> Callable[[Path], None]:
    return lambda directory: shutil.copytree(directory, directory.with_suffix(f".{name}")) and None


def restore(name: str) -> Callable[[Path], None]:
    def work(directory: Path) -> None:
        shutil.rmtree(directory)
        shutil.copytree(directory.with_suffix(f".{name}"), directory)

    return work


def active_bean(cluster: MiniCluster, name: str) -> dict[str, Any]:
    """A bean of the active NameNode; empty when no NameNode reports that it is active."""
    for daemon in cluster.record.plan.of_role("namenode"):
        try:
            beans = {bean: ask(daemon, bean) for bean in (STATUS, name)}
        except OSError:
            continue
        if beans[STATUS]["State"] == "active":
            return beans[name]
    return {}


def ask(daemon: Any, bean: str) -> dict[str, Any]:
    return bean_at(f"http://{daemon.address('http')}", f"Hadoop:service=NameNode,name={bean}")


def block_files(cluster: MiniCluster) -> int:
    (node,) = cluster.record.plan.of_role("datanode")
    found = [p for d in node.dirs for p in Path(d).rglob("finalized/**/blk_*")]
    return sum(path.suffix != ".meta" for path in found)


def write(cluster: MiniCluster, path: str) -> None:
    with client_of(cluster).create(path) as target:
        target.write(CONTENT)


def safe_mode(cluster: MiniCluster, word: str) -> list[str]:
    """The command needs an answer from each NameNode."""
    wait_for("a standby", lambda: cluster.in_state("standby"))
    done = cluster.hdfsd("dfsadmin", "-safemode", word)
    assert done.returncode == 0, done.stderr.decode()
    if word == "leave":
        assert (b"forceExit" in done.stderr) == (b"is ON" in done.stdout)
    return [line.split(" in ")[0] for line in done.stdout.decode().splitlines()]


def is_serving(cluster: MiniCluster) -> bool:
    has_room = active_bean(cluster, SYSTEM).get("CapacityTotal", 0) > 0
    return has_room and active_bean(cluster, INFO).get("Safemode") == ""


def found_future(cluster: MiniCluster) -> bool:
    return "generation stamps in future" in active_bean(cluster, INFO).get("Safemode", "")


def test_only_force_exit_deletes_blocks_newer_than_the_metadata(cluster: MiniCluster) -> None:
    write(cluster, "/old")
    with_metadata_down(cluster, save_as("before"))
    wait_for("an active NameNode with its DataNode", lambda: is_serving(cluster))
    write(cluster, "/new")
    with_metadata_down(cluster, save_as("after"), restore("before"))
    wait_for("a safe mode that says why", lambda: found_future(cluster))
    assert active_bean(cluster, STATUS)["BytesWithFutureGenerationStamps"] == len(CONTENT)
    assert "Safe mode is ON" in safe_mode(cluster, "leave")
    time.sleep(HEARTBEATS)
    assert block_files(cluster) == 2
    assert found_future(cluster)

    with_metadata_down(cluster, restore("after"))
    wait_for("safe mode left", lambda: is_serving(cluster))
    assert read_whole(client_of(cluster), "/new") == CONTENT

    with_metadata_down(cluster, restore("before"))
    wait_for("a safe mode that says why", lambda: found_future(cluster))
    assert set(safe_mode(cluster, "forceExit")) == {"Safe mode is OFF"}
    # dn1 has seen an active NameNode with more transactions, and obeys no other until it restarts.
    cluster.kill("dn1")
    wait_for("the newer block deleted", lambda: block_files(cluster) == 1)
    assert read_whole(client_of(cluster), "/old") == CONTENT

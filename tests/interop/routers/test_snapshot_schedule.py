"""Snapshot policies through Hadoop's routers, whose lists of directories ignore the mount table."""

from __future__ import annotations

import json

import pytest

from tests.interop.hadoop import Hadoop
from tests.interop.routers.federation import Federation
from tests.support.real.commands import run_hdfsd
from tests.support.real.deployments import run_as

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(900)]


def follow_policies(fed: Federation, router: str) -> None:
    root = f"hdfs://{fed.cluster.at(router)}"
    below, at_mount = f"{root}/a/deep/data", "hdfs://single/at/b"

    def refusal(*words: str) -> str:
        done = run_hdfsd("--config", str(fed.shell.conf), "snapshots", *words)
        assert done.returncode == 1
        return done.stderr.decode()

    def delete_snapshots() -> None:
        for directory in (below, at_mount):
            for path in fed.ours("dfs", "-ls", "-C", f"{directory}/.snapshot").split():
                fed.ours("dfs", "-deleteSnapshot", directory, path.rpartition("/")[2])

    for directory in (below, at_mount):
        fed.ours("snapshots", "keep", directory, "--weekly=2")
    delete_snapshots()
    rows = json.loads(fed.ours("snapshots", "list", "--json", root))
    assert {row["directory"] for row in rows if row["overdue"]} >= {below, f"{root}/b"}
    assert fed.ours("snapshots", "run", f"{root}/a").startswith(f"took {below}/.snapshot/")
    assert "its own nameservice" in refusal("run", root)
    for path in ("", "/b"):
        assert "its own nameservice" in refusal("keep", root + path, "--daily=1")
    assert "need a superuser" in run_as("alice", fed.shell.conf, "snapshots", "run", root)[2]

    fed.ours("dfs", "-touchz", lost := f"{below}/{router}")
    fed.ours("dfs", "-createSnapshot", below, "by-hand")
    fed.ours("dfs", "-rm", "-skipTrash", lost)
    fed.ours("dfs", "-mkdir", lost)
    assert "1 files restored" in fed.ours("snapshots", "restore", "--exact", lost)

    # The timer covers the routers and both nameservices.
    delete_snapshots()
    assert fed.ours("snapshots", "run", "--all", "hdfs://single").count("took ") == 2
    assert not any(row["overdue"] for row in json.loads(fed.ours("snapshots", "list", "--json")))


def test_policies_below_and_at_mount_points(
    hadoop: Hadoop, monkeypatch: pytest.MonkeyPatch
) -> None:
    fed = Federation(hadoop, None)
    fed.start()
    fed.ours("dfs", "-mkdir", "-p", "/a/deep/data")
    follow_policies(fed, "router1")

    # Without a default nameservice, a router refuses each path outside its mounts.
    keys = fed._router_keys("router2") | {
        "dfs.federation.router.default.nameservice.enable": "false"
    }
    monkeypatch.setattr(fed, "_router_keys", lambda name: keys)
    fed.cluster.kill("router2")
    fed.launch_router("router2")
    fed.wait_until(
        "router2 serves", ("dfs", "-mkdir", "-p", f"hdfs://{fed.cluster.at('router2')}/a/new")
    )
    follow_policies(fed, "router2")

"""The shell's overlapping calls have the results of one call after another."""

from __future__ import annotations

import threading
from pathlib import Path
from typing import Any

import pytest

from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.tools.console import workers
from tests.interop.our_shell import OurShell
from tests.support.real.mini_cluster import MiniCluster, StartCluster

pytestmark = pytest.mark.system

STORY = """
-put {local} {top}
-put {local} {top}
-cp -p {top}/tree/0 {top}/tree/1 {top}/tree/2/0/0 {top}/tree/0 {top}
-cat {top}/tree/*/*/* {top}/none {top}/tree {top}/0/0/0 {top}/0/0/0
-checksum {top}/tree/*/*/* {top}/tree
-setrep 2 {top}/tree {top}/tree/1
-setfacl -R -m user:bob:r-x {top}/tree/1
-getfacl -R {top}/tree
-getfattr -R -n user.none {top}/tree/2
-chown -R bob {top}/0 {top}/1
-chmod -R 600 {top}/tree/0/1 {top}/tree/0 {top}/tree/1 {top}/tree/1/1
-ls -C -R {top}
-du {top}/tree {top}/tree/*
-count {top}/*/*
-chmod -R u+x {top}/tree
-find {top} -name 1
-stat %n,%a,%r {top}/tree/*/*/* {top}/0 {top}/none
-rm -r -skipTrash {top}/tree/0/* {top}/tree/0 {top}/tree/0/1 {top}/tree/1/*
"""


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    keys = {"dfs.replication": "1"}
    return start_cluster("--journalnodes", "1", "--datanodes", "1", keys=keys)


@pytest.fixture
def shell(cluster: MiniCluster, tmp_path: Path) -> OurShell:
    for number in range(45):
        path = tmp_path / f"tree/{number % 3}/{number // 3 % 3}/{number // 9}"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"{number}\n")
    return OurShell(cluster.conf_dir, tmp_path)


@pytest.mark.parametrize("scheme", ["hdfs", "webhdfs"])
def test_threads_change_no_result(
    cluster: MiniCluster, shell: OurShell, monkeypatch: pytest.MonkeyPatch, scheme: str
) -> None:
    active = cluster.wait_for_active()["id"]
    top = f"webhdfs://{cluster.address(active, 'http')}/w" if scheme == "webhdfs" else "/w"

    def results(threads: int) -> list[tuple[int, bytes, bytes]]:
        monkeypatch.setattr(workers, "THREADS", threads)
        for line in ("-rm -r -f /w", "-mkdir /w", "-chown ann /w"):
            cluster.must("dfs", *line.split())
        lines = STORY.format(local="tree", top=top).strip().splitlines()
        return [shell.ask("dfs", *line.split(), user="ann") for line in lines]

    expected = results(1)
    assert {code for code, _, _ in expected} == {0, 1}
    assert results(8) == expected


def test_a_walk_outlasts_a_failover(
    cluster: MiniCluster, shell: OurShell, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster.must("dfs", "-put", str(tmp_path / "tree"), "/moved")
    cluster.must("dfs", "-chown", "-R", "ann", "/moved")
    expected = shell.ask("dfs", "-setrep", "2", "/moved", user="ann")
    active = cluster.wait_for_active()["id"]
    change, once = HdfsFileSystem.set_replication, threading.Lock()

    def disturbed(files: HdfsFileSystem, path: str, count: int) -> Any:
        if once.acquire(blocking=False):
            cluster.kill(active)
        return change(files, path, count)

    monkeypatch.setattr(HdfsFileSystem, "set_replication", disturbed)
    code, out, _ = shell.ask("dfs", "-setrep", "3", "/moved", user="ann")
    assert (code, out) == (0, expected[1].replace(b"Replication 2", b"Replication 3"))
    assert shell.ask("dfs", "-stat", "%r", "/moved/*/*/*", user="ann")[1] == b"3\n" * 45

"""`hdfsd dfs` keeps writing and reading when a DataNode is dead or freezes in the middle."""

from __future__ import annotations

import itertools
import random
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any

import pytest

from hdfsd.protocol.wire.messages import client_namenode
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.real.processes import Process
from tests.system.witnesses import ask_active

pytestmark = pytest.mark.system

DATANODES = ("dn1", "dn2", "dn3")
DATA = random.Random(5).randbytes(24 << 20)
BEFORE = len(DATA) // 3
"""Number of bytes written before the fault: more than pipes and sockets buffer."""
DFS = ("dfs", "-Ddfs.blocksize=16m")
FAULTS = {"killed": (), "frozen": ("-Ddfs.client.socket-timeout=5000",)}
"""The options of the client for each kind of fault."""


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster("--journalnodes", "1", "--datanodes", "3")


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("local") / "data"
    path.write_bytes(DATA)
    return path


def fault(cluster: MiniCluster, kind: str, datanode: str) -> AbstractContextManager[object]:
    return cluster.frozen(datanode) if kind == "frozen" else cluster.without(datanode)


def dfs(cluster: MiniCluster, *words: str, kind: str = "killed") -> Process:
    return cluster.spawn(words[0].lstrip("-"), *DFS, *FAULTS[kind], *words, stdin=True, stdout=True)


def must(cluster: MiniCluster, *words: str, kind: str = "killed", stdin: bytes = b"") -> bytes:
    done = cluster.hdfsd(*DFS, *FAULTS[kind], *words, stdin=stdin)
    assert done.returncode == 0, done.stderr.decode() + cluster.last_logs()
    return done.stdout


def test_pieces_of_any_size_follow_each_other(cluster: MiniCluster) -> None:
    """The pieces are not aligned with packets, chunks or blocks."""
    sizes = [0, 1, 510, 513, 64_512, 70_001, 1 << 20, 3 << 20]
    for end, size in zip(itertools.accumulate(sizes), sizes):
        piece = DATA[end - size : end]
        must(cluster, "-D", "dfs.blocksize=1m", "-appendToFile", "-", "/pieces", stdin=piece)
    assert must(cluster, "-cat", "/pieces") == DATA[: sum(sizes)]


@pytest.mark.parametrize("kind", ["killed", pytest.param("frozen", marks=pytest.mark.soak)])
def test_before(cluster: MiniCluster, source: Path, kind: str) -> None:
    must(cluster, "-put", str(source), f"/old-{kind}")
    with fault(cluster, kind, "dn2"):
        must(cluster, "-put", str(source), f"/new-{kind}", kind=kind)
        must(cluster, "-appendToFile", "-", f"/old-{kind}", kind=kind, stdin=b"more")
        must(cluster, "-cp", f"/old-{kind}", f"/copy-{kind}", kind=kind)
        assert must(cluster, "-cat", f"/new-{kind}", kind=kind) == DATA
        assert must(cluster, "-cat", f"/copy-{kind}", kind=kind) == DATA + b"more"


@pytest.mark.parametrize(
    ("kind", "datanode"), [*(("killed", datanode) for datanode in DATANODES), ("frozen", "dn1")]
)
def test_while_writing(cluster: MiniCluster, kind: str, datanode: str) -> None:
    path = f"/{kind}-{datanode}"
    process = dfs(cluster, "-put", "-", path, kind=kind)
    process.stdin.write(DATA[:BEFORE])
    with fault(cluster, kind, datanode):
        process.stdin.write(DATA[BEFORE:])
        process.stdin.close()
        assert process.wait() == 0, process.output() + cluster.last_logs()
        assert must(cluster, "-cat", path, kind=kind) == DATA
    assert must(cluster, "-cat", path) == DATA


@pytest.mark.parametrize("kind", ["killed", pytest.param("frozen", marks=pytest.mark.soak)])
def test_while_reading(cluster: MiniCluster, source: Path, kind: str) -> None:
    must(cluster, "-put", "-f", str(source), "/read")
    for datanode in DATANODES:
        process = dfs(cluster, "-cat", "/read", kind=kind)
        first = process.read(1 << 16)
        with fault(cluster, kind, datanode):
            rest = process.stdout.read()
            assert process.wait() == 0, process.output() + cluster.last_logs()
        assert first + rest == DATA


def test_errors_name_the_block_and_the_addresses(cluster: MiniCluster, source: Path) -> None:
    must(cluster, "-put", "-f", str(source), "/lost")
    addresses = [cluster.row(datanode)["data"] for datanode in DATANODES]
    reader, writer = dfs(cluster, "-cat", "/lost"), dfs(cluster, "-put", "-", "/none")
    reader.read(1)
    writer.stdin.write(DATA[:BEFORE])
    with cluster.without(*DATANODES):
        writer.stdin.close()
        reader.stdout.read()
        for process, begin in (
            (reader, "cat: Could not obtain block: BP-"),
            (writer, "put: All datanodes of BP-"),
        ):
            assert process.wait() == 1
            told = process.output()
            assert told.startswith(begin)
            assert all(address in told for address in addresses), told
            assert len(told.splitlines()) == 1


def set_safe_mode(cluster: MiniCluster, action: Any) -> None:
    ask_active(cluster, "setSafeMode", client_namenode.SetSafeModeRequestProto(action=action))


def test_safe_mode_is_named(cluster: MiniCluster, source: Path) -> None:
    set_safe_mode(cluster, client_namenode.SAFEMODE_ENTER)
    try:
        err = cluster.hdfsd("dfs", "-put", str(source), "/safe").stderr
    finally:
        set_safe_mode(cluster, client_namenode.SAFEMODE_LEAVE)
    assert err == b"put: Cannot create file/safe._COPYING_. Name node is in safe mode.\n"

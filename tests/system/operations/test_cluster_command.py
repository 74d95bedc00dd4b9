"""`hdfsd cluster up|status|down` as typed by a user, and its error messages."""

from __future__ import annotations

import json
import os
import signal
import socket
from pathlib import Path
from typing import Any

import pytest

from hdfsd.testing.minicluster.processes import is_listening
from tests.support.real.commands import output_of
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import cluster_ports
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system


def words_of(done: Any) -> str:
    """The single line that a refused command prints."""
    text: str = done.stderr.decode()
    assert done.returncode == 1, text
    assert len(text.splitlines()) == 1, text
    return text


def answered_status(cluster: MiniCluster) -> list[dict[str, Any]]:
    """Returns the rows of `hdfsd cluster status`, or none if a daemon was too slow for it."""
    rows = json.loads(output_of(cluster.command("status", "--json")))
    return [] if any(row["state"] == "unreachable" for row in rows) else list(rows)


def test_up_write_down_up_read(start_own_cluster: StartCluster, tmp_path: Path) -> None:
    cluster = start_own_cluster()
    content = os.urandom(100_000)
    (tmp_path / "f").write_bytes(content)
    cluster.must("dfs", "-put", str(tmp_path / "f"), "/f")
    before = wait_for("an answer of each daemon", lambda: answered_status(cluster))
    assert [row["id"] for row in before] == [
        *("jn1", "jn2", "jn3"),
        *("nn1", "zkfc1", "nn2", "zkfc2"),
        *("dn1", "dn2", "dn3"),
    ]
    assert sorted(r["state"] for r in before if r["role"] == "namenode") == ["active", "standby"]
    assert {r["state"] for r in before if r["role"] != "namenode"} == {"running"}
    assert all(row["pss_kib"] > 1000 and row["pid"] for row in before)
    assert all(Path(name).is_dir() for row in before for name in row["dirs"])
    cluster.must("dfsadmin", "-metasave", "blocks.txt")
    assert "Number of datanodes: 3\n" in (cluster.directory / "logs/blocks.txt").read_text()

    cluster.down()
    assert {row["state"] for row in cluster.status()} == {"stopped"}
    assert not any(Path(f"/proc/{row['pid']}").exists() for row in before)
    cluster.up()
    assert [row["rpc"] for row in cluster.status()] == [row["rpc"] for row in before]
    assert cluster.hdfsd("dfs", "-cat", "/f").stdout == content


@pytest.mark.soak
def test_every_address_is_open_when_up_returns(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster("--namenodes", "3", "--datanodes", "4")
    daemons = cluster.record.plan.daemons
    closed = [(d.id, name) for d in daemons for name in d.ports if not is_listening(d.ports[name])]
    assert closed == []


@pytest.mark.soak
def test_two_side_by_side(start_own_cluster: StartCluster) -> None:
    clusters = [start_own_cluster(*SMALL) for _ in range(2)]
    for number, cluster in enumerate(clusters):
        cluster.must("dfs", "-mkdir", f"/only-in-{number}")
    listings = [cluster.hdfsd("dfs", "-ls", "-C", "/").stdout for cluster in clusters]
    assert listings == [b"/only-in-0\n", b"/only-in-1\n"]


@pytest.mark.soak
def test_settings_and_numbers(start_own_cluster: StartCluster) -> None:
    options = ("--namenodes", "3", "--journalnodes", "1", "--datanodes", "1")
    cluster = start_own_cluster(*options, "-D", "dfs.blocksize=1m", "-D", "fs.trash.interval=5")
    rows = wait_for("an answer of each daemon", lambda: answered_status(cluster))
    assert sorted(r["state"] for r in rows if r["role"] == "namenode") == [
        "active",
        "standby",
        "standby",
    ]
    assert cluster.hdfsd("getconf", "-confKey", "dfs.blocksize").stdout == b"1m\n"
    cluster.down()
    refused = words_of(cluster.command("up", "--datanodes", "4"))
    assert "--datanodes 4" in refused
    assert "was made with 1" in refused
    cluster.up("-D", "dfs.blocksize=2m")
    assert cluster.hdfsd("getconf", "-confKey", "dfs.blocksize").stdout == b"2m\n"
    assert cluster.hdfsd("getconf", "-confKey", "fs.trash.interval").stdout == b"5\n"


def test_a_daemon_that_dies_comes_back(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster(*SMALL)
    for daemon_id in ("jn1", "dn1", "zkfc2"):
        old = cluster.row(daemon_id)["pid"]
        cluster.signal(daemon_id, signal.SIGKILL)
        wait_for(
            f"{daemon_id} restarted",
            lambda name=daemon_id, pid=old: cluster.row(name)["pid"] not in (None, pid),
        )
    cluster.hold("dn1")
    cluster.signal("dn1", signal.SIGKILL)
    wait_for("dn1 is stopped", lambda: cluster.row("dn1")["state"] == "stopped")
    cluster.release("dn1")
    wait_for("dn1 is running", lambda: cluster.row("dn1")["state"] == "running")


def test_a_journalnode_with_a_damaged_journal_is_failed(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster("--datanodes", "1")
    wait_for("jn3 is running", lambda: cluster.row("jn3")["state"] == "running")
    cluster.hold("jn3")
    cluster.signal("jn3", signal.SIGKILL)
    wait_for("jn3 is stopped", lambda: cluster.row("jn3")["state"] == "stopped")
    (epoch,) = cluster.directory.glob("data/jn3/**/current/last-promised-epoch")
    epoch.write_text("x")
    cluster.release("jn3")
    wait_for("jn3 is failed", lambda: cluster.row("jn3")["state"] == "failed")
    cluster.must("dfs", "-mkdir", "/goes-on")


def test_a_second_up_tells_that_it_runs(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster(*SMALL)
    assert "a cluster is running here" in words_of(cluster.command("up"))
    cluster.wait_for_active()


@pytest.mark.soak
def test_a_launcher_that_was_killed_takes_its_daemons_along(
    start_own_cluster: StartCluster,
) -> None:
    cluster = start_own_cluster(*SMALL)
    cluster.must("dfs", "-mkdir", "/kept")
    record = json.loads((cluster.directory / "cluster.json").read_text())
    os.kill(record["launcher"][0], signal.SIGKILL)
    wait_for(
        "all daemons stopped", lambda: {row["state"] for row in cluster.status()} == {"stopped"}
    )
    # cluster.json still lists the dead processes, but the command recognises that they ended.
    assert b"was not running" in cluster.command("down").stdout
    cluster.up()
    assert cluster.hdfsd("dfs", "-ls", "-C", "/").stdout == b"/kept\n"


@pytest.mark.soak
def test_a_port_in_use_is_named(start_own_cluster: StartCluster, tmp_path: Path) -> None:
    cluster = start_own_cluster(*SMALL)
    cluster.down()
    port = int(cluster.row("nn1")["rpc"].rpartition(":")[2])
    with socket.create_server(("127.0.0.1", port)):
        refused = words_of(cluster.command("up"))
        assert f"ports in use: {port} (nn1 rpc)" in refused
        assert "--port-base" in refused
        base = str(port - 2)
        other = cluster.command("up", "--port-base", base, directory=tmp_path / "new")
        assert f"{port}" in words_of(other)
        assert not (tmp_path / "new/data").exists()
        cluster.up("--port-base", str(cluster_ports(20)[0]))
    cluster.must("dfs", "-mkdir", "/there")


@pytest.mark.soak
def test_a_half_formatted_directory_is_finished(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster(*SMALL)
    cluster.down()
    # As after a start that was interrupted between formatting the journal and the first NameNode.
    path = cluster.directory / "cluster.json"
    record = json.loads(path.read_text())
    path.write_text(json.dumps(record | {"formatted": False}))
    (cluster.directory / "data/nn1/current/VERSION").unlink()
    cluster.up()
    versions = [cluster.directory / f"data/{name}/current/VERSION" for name in ("nn1", "nn2")]
    lines = {line for version in versions for line in version.read_text().splitlines()}
    assert sum(line.startswith("blockpoolID=") for line in lines) == 1
    cluster.must("dfs", "-mkdir", "/d")


@pytest.mark.soak
def test_a_standby_without_its_image_is_bootstrapped(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster(*SMALL)
    cluster.must("dfs", "-mkdir", "/d")
    cluster.down()
    (cluster.directory / "data/nn2/current/VERSION").unlink()
    cluster.up()
    cluster.hold("nn1")
    cluster.kill("nn1")
    wait_for("nn2 is active", lambda: cluster.row("nn2")["state"] == "active")
    assert cluster.hdfsd("dfs", "-ls", "-C", "/").stdout == b"/d\n"


def test_what_is_not_ours_is_left_alone(start_own_cluster: StartCluster, tmp_path: Path) -> None:
    cluster = start_own_cluster(*SMALL)
    cluster.down()
    path = cluster.directory / "cluster.json"
    saved = path.read_text()
    path.write_text(saved[: len(saved) // 2])
    refused = words_of(cluster.command("up"))
    assert str(path) in refused
    assert "can't be read" in refused
    path.unlink()
    assert "no cluster.json beside it" in words_of(cluster.command("up"))
    path.write_text(saved)
    cluster.up()


def test_a_directory_that_can_not_be(start_own_cluster: StartCluster, tmp_path: Path) -> None:
    cluster = start_own_cluster(*SMALL)
    (tmp_path / "file").write_text("")
    done = cluster.command("up", directory=tmp_path / "file/x")
    assert "Not a directory: choose another --dir" in words_of(done)
    done = cluster.command("status", directory=tmp_path / "none")
    assert "no cluster here: hdfsd cluster up" in words_of(done)


def test_a_daemon_that_can_not_start_is_named_and_nothing_stays(
    start_own_cluster: StartCluster, tmp_path: Path
) -> None:
    cluster = start_own_cluster(*SMALL)
    cluster.down()
    refused = words_of(cluster.command("up", "-D", "dfs.blocksize=huge"))
    assert "the cluster did not start: nn1" in refused
    assert "dfs.blocksize='huge'" in refused
    assert {row["state"] for row in cluster.status()} == {"stopped"}
    cluster.up("-D", "dfs.blocksize=1m")

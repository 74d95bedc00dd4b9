"""A local cluster leaves no process behind, however its owner, launcher or command ends."""

from __future__ import annotations

import os
import shlex
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from signal import SIGINT, SIGKILL, SIGSTOP, SIGTERM, Signals

import pytest

from hdfsd.testing import Cluster, ClusterError
from hdfsd.testing.minicluster.processes import ProcessId
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import defined
from tests.support.real.listeners import family_of
from tests.support.real.mini_cluster import PATIENT, SMALL, MiniCluster
from tests.support.real.processes import Process, Processes
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = pytest.mark.system

OPTIONS = (*SMALL, *defined(PATIENT))
NEVER_WRITABLE = "-Ddfs.namenode.safemode.min.datanodes=2"


@pytest.fixture
def local(tmp_path: Path) -> Iterator[MiniCluster]:
    """A cluster that is not started yet."""
    cluster = MiniCluster(tmp_path / "cluster")
    yield cluster
    cluster.close()


def start_up(processes: Processes, cluster: MiniCluster, *options: str) -> Process:
    return processes.hdfsd("up", "cluster", "up", "--dir", cluster.directory, *OPTIONS, *options)


def members(cluster: MiniCluster) -> list[ProcessId]:
    """Returns the guard, the launcher and all of their descendants."""
    guard = cluster.record.guard
    assert guard is not None
    return [found for pid in family_of(guard.pid) if (found := ProcessId.of(pid))]


def alive(processes: list[ProcessId]) -> list[ProcessId]:
    return [process for process in processes if process.is_alive]


def wait_until_gone(processes: list[ProcessId]) -> None:
    try:
        wait_for("the end of all processes", lambda: not alive(processes))
    finally:
        for process in processes:
            process.send(SIGKILL)


@pytest.mark.parametrize("victim", ["owner", "launcher", "guard"])
@pytest.mark.soak
def test_frozen_daemons_and_their_helpers_end(
    local: MiniCluster, processes: Processes, tmp_path: Path, victim: str
) -> None:
    owner = processes.start("owner", ["sleep", "600"])
    fencing = f"-Ddfs.ha.fencing.methods=shell(sleep 600 & : >{tmp_path}/fencing; wait)"
    local.up(*OPTIONS, "--owner", str(owner.pid), "--temporary", fencing)
    active = local.wait_for_active()["id"]
    local.hold(active)
    local.kill(active)
    wait_for("the fencing command", (tmp_path / "fencing").exists)
    guard, launcher, *others = everything = members(local)
    assert len(others) == 7  # Five daemons, the shell and its child.
    for process in others:
        process.send(SIGSTOP)
    # The owner is not reaped, so it stays a zombie.
    os.kill({"owner": owner, "launcher": launcher, "guard": guard}[victim].pid, SIGKILL)
    wait_until_gone(everything)
    assert local.directory.exists() is (victim != "owner")


@pytest.mark.soak
def test_an_owner_that_ends_during_up(local: MiniCluster, processes: Processes) -> None:
    owner = processes.start("owner", ["sleep", "600"])
    up = start_up(processes, local, "--owner", str(owner.pid), "--temporary", NEVER_WRITABLE)
    up.wait_for("a DataNode", (local.directory / "logs/dn1.log").exists)
    everything = members(local)
    owner.kill()
    assert up.wait() == 1
    assert "stopped before" in up.output()
    assert not alive(everything)
    assert not local.directory.exists()


@pytest.mark.parametrize(("number", "code"), [(SIGINT, 130), (SIGTERM, 143), (SIGKILL, -9)])
def test_a_signal_during_the_format_stops_what_was_started(
    local: MiniCluster, processes: Processes, number: Signals, code: int
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent_zookeeper:
        quorum = f"127.0.0.1:{silent_zookeeper.getsockname()[1]}"
        up = start_up(processes, local, "--zookeeper", quorum)
        silent_zookeeper.settimeout(PATIENCE_S)
        with silent_zookeeper.accept()[0]:
            everything = members(local)
            assert len(everything) == 4  # The guard, the launcher, jn1 and -formatZK.
            up.signal(number)
            assert (up.wait(), up.output()) == (code, "")
            assert number is SIGKILL or not alive(everything)
            wait_until_gone(everything)


@pytest.mark.soak
def test_ctrl_c_while_up_waits_for_a_write(local: MiniCluster, processes: Processes) -> None:
    up = start_up(processes, local, NEVER_WRITABLE)
    up.wait_for("a DataNode", (local.directory / "logs/dn1.log").exists)
    local.wait_until_listening("dn1")
    local.wait_for_active()
    checked = local.command("status", "--check")
    assert checked.returncode == 1
    assert b"no write is possible: " in checked.stderr
    reason = b"in safe mode (The reported blocks 0 has reached"
    local.wait_for("the reason", lambda: reason in local.command("status", "--check").stderr)
    everything = members(local)
    up.signal(SIGINT)
    assert (up.wait(), up.output()) == (130, "")
    assert not alive(everything)


@pytest.mark.parametrize(("end", "code"), [("signal", 0), ("killed launcher", 1)])
def test_the_foreground_streams_the_logs_until_the_end(
    local: MiniCluster, processes: Processes, end: str, code: int
) -> None:
    up = start_up(processes, local, "--foreground")
    up.wait_for_output("export HADOOP_CONF_DIR=")
    local.kill("dn1")
    up.wait_for_output("dn1 ended: killed by SIGKILL")
    assert "\nnn1      | " in up.output()
    everything = members(local)
    up.signal(SIGTERM) if end == "signal" else everything[1].send(SIGKILL)
    assert up.wait() == code
    assert not alive(everything)
    assert (
        "ended unexpectedly: it was killed by signal 9" if code else "nn1 stopped: exit code 0"
    ) in up.output()


@pytest.mark.soak
def test_a_launcher_that_dies_shows_its_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "sitecustomize.py").write_text("import signal; del signal.sigtimedwait")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    with pytest.raises(ClusterError, match=r"unexpectedly: AttributeError: .*sigtimedwait"):
        Cluster().start()


def test_daemons_end_when_their_directory_is_deleted(local: MiniCluster) -> None:
    local.up(*OPTIONS)
    everything = members(local)
    for _ in range(2):  # A daemon may add a file to a directory that is being emptied.
        with suppress(OSError):
            shutil.rmtree(local.directory)
        wait_until_gone(everything)
    assert not local.directory.exists()


def test_a_copy_is_another_cluster(local: MiniCluster, tmp_path: Path) -> None:
    local.up(*OPTIONS)
    local.must("dfs", "-mkdir", "/before")
    local.wait_for_election()
    original, copy = members(local), MiniCluster(tmp_path / "copy")
    shutil.copytree(local.directory, copy.directory)
    try:
        assert {row["state"] for row in copy.status()} == {"stopped"}
        assert output_of(copy.command("down")) == "The cluster was not running.\n"
        copy.up()
        copy.must("dfs", "-mkdir", "/only-in-the-copy")
        assert copy.must("dfs", "-ls", "-C", "/") == "/before\n/only-in-the-copy\n"
        copy.down()
    finally:
        copy.close()
    assert alive(original) == original
    assert local.must("dfs", "-ls", "-C", "/") == "/before\n"


def test_the_port_of_a_daemon_that_is_down_stays_reserved(
    local: MiniCluster, tmp_path: Path
) -> None:
    local.up(*OPTIONS)
    port = local.address("jn1").port
    with local.without("jn1"):
        other = local.command("up", *SMALL, "--port-base", str(port), directory=tmp_path / "other")
    assert f"ports in use: {port} (jn1 rpc), {port + 1} (jn1 http)" in other.stderr.decode()


@pytest.mark.soak
def test_a_cluster_of_the_api_restarts_although_its_port_was_taken() -> None:
    with Cluster(journalnodes=1, datanodes=1, settings=PATIENT) as cluster:
        namenode = cluster["nn1"]
        port = int(namenode.address.rpartition(":")[2])
        cluster.stop()
        with socket.create_server(("127.0.0.1", port)):
            cluster.start()
            assert not namenode.address.endswith(f":{port}")
            cluster.fs.pipe_file("/f", b"content")


@pytest.mark.soak
def test_a_directory_with_odd_characters(tmp_path: Path) -> None:
    cluster = MiniCluster(tmp_path / """a, b ${user.name} $x %2C #"é' &<;\n""")
    variables = {
        "HDFS-SITE.XML_dfs.blocksize": "2m",
        "HDFS-SITE.XML_dfs.datanode.data.dir": str(tmp_path / "of another cluster"),
    }
    words = ("cluster", "up", "--dir", str(cluster.directory), "--volumes=2", "--faults", *OPTIONS)
    try:
        up = run_hdfsd(*words, env=os.environ | variables, cwd=tmp_path)
        export = output_of(up)[output_of(up).index("export ") :]
        script = f'{export}printf %s "$HADOOP_CONF_DIR"'
        assert subprocess.check_output(["sh", "-c", script], text=True) == str(cluster.conf_dir)
        assert f"down --dir {shlex.quote(str(cluster.directory))}\n" in output_of(up)
        assert b"HDFS-SITE.XML_dfs.datanode.data.dir has no effect" in up.stderr
        cluster.must("dfs", "-put", "-", "/f", stdin=b"content")
        assert cluster.must("dfs", "-stat", "%o", "/f") == f"{2 << 20}\n"
        assert cluster.record.plan.options.overrides.keys() == PATIENT.keys()
        (replica,) = cluster.directory.glob("data/dn1/volume?/**/blk_1073741825")
        assert replica.read_bytes() == b"content"
        assert list(tmp_path.iterdir()) == [cluster.directory]
        Cluster.attach(cluster.directory).datanodes[0].fail_volume(1)
        cluster.wait_for("a failed volume", lambda: "Input/output error" in cluster.log("dn1"))
    finally:
        cluster.close()

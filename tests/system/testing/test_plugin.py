"""The pytest plugin, in runs of pytest that have no configuration of this project."""

from __future__ import annotations

import signal
import sys
from pathlib import Path

import pytest

from tests.soak.seeds import soak_after
from tests.support.real.processes import Process, Processes
from tests.support.waiting import wait_for
from tests.system.witnesses import processes_in

pytestmark = pytest.mark.system

CONFTEST = """
import pytest

@pytest.fixture(scope="session")
def hdfs_cluster_options():
    return {"journalnodes": 1, "datanodes": 1}
"""
UNUSED = """
import sys

def test_nothing_heavy_is_imported():
    names = {name for name in sys.modules if name.startswith(("hdfsd", "google", "fsspec"))}
    assert "hdfsd.testing.plugin" in names
    assert len(names) <= 6, names
"""
FAILING = """
import sys

def test_fails(hdfs_cluster, hdfs_tmp_path):
    hdfs_cluster.fs.pipe_file(hdfs_tmp_path / "a", b"hello")
    hdfs_cluster.datanodes[0].kill()
    hdfs_cluster.enter_safe_mode()
    assert False

def test_finds_a_healed_cluster(hdfs_cluster, hdfs_tmp_path):
    assert hdfs_cluster.fs.ls(hdfs_tmp_path) == []
    hdfs_cluster.fs.pipe_file(hdfs_tmp_path / "a", b"hello")
    assert "pytest" not in type(sys.modules["hdfsd.testing.cluster"].__loader__).__module__
"""
WAITING = """
import os, pathlib, time

def test_waits(hdfs_cluster):
    hdfs_cluster.standby.freeze()
    pathlib.Path(f"ready-{os.getpid()}").touch()
    time.sleep(600)
"""
PARALLEL = """
def test_has_its_own_cluster(hdfs_cluster, hdfs_tmp_path):
    hdfs_cluster.fs.pipe_file("/only-once", b"hello", mode="create")
"""


def start_pytest(processes: Processes, directory: Path, tests: str, *options: str) -> Process:
    (directory / "temporary").mkdir()
    (directory / "conftest.py").write_text(CONFTEST)
    (directory / "test_it.py").write_text(tests)
    variables = ["env", "-C", directory, f"TMPDIR={directory}/temporary"]
    variables.append("PYTEST_DISABLE_PLUGIN_AUTOLOAD=")
    command = [sys.executable, "-m", "pytest", "-pno:hypothesispytest", "-pno:zarr", "-q", *options]
    return processes.start("pytest", [*variables, *command])


def test_a_run_without_the_fixtures_imports_almost_nothing(
    processes: Processes, tmp_path: Path
) -> None:
    run = start_pytest(processes, tmp_path, UNUSED)
    assert run.wait() == 0, run.output()


def test_a_failed_test_shows_warnings_and_its_faults_are_healed(
    processes: Processes, tmp_path: Path
) -> None:
    run = start_pytest(processes, tmp_path, FAILING)
    assert run.wait() == 1
    assert "1 failed, 1 passed" in run.output(), run.output()
    assert "dn1 ended: killed by SIGKILL" in run.output().partition("Captured hdfsd warnings")[2]


@pytest.mark.soak
def test_each_worker_of_xdist_has_a_cluster(processes: Processes, tmp_path: Path) -> None:
    run = start_pytest(processes, tmp_path, PARALLEL, "-n", "2", "--dist", "each")
    assert run.wait() == 0, run.output()
    assert "2 passed" in run.output()


@pytest.mark.parametrize("number", soak_after([signal.SIGKILL, signal.SIGTERM], 1))
@pytest.mark.soak
def test_nothing_is_left_after_pytest_is_killed(
    processes: Processes, tmp_path: Path, number: signal.Signals
) -> None:
    run = start_pytest(processes, tmp_path, WAITING)
    run.wait_for("the cluster", lambda: list(tmp_path.glob("ready-*")))
    temporary = tmp_path / "temporary"
    assert len(processes_in(temporary)) >= 7
    run.signal(number)
    wait_for("the end of all daemons", lambda: not processes_in(temporary))
    assert list(temporary.glob("hdfsd-*/data")) == []

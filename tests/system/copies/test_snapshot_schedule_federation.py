"""`hdfsd snapshots run` and `list` on a site with two nameservices and a mount table."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from hdfsd.tools.deploy.shipped_files import shipped_text
from hdfsd.tools.snapshots.commands import command, policy_search
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.trees import root_of

pytestmark = pytest.mark.system

BOTH = ["hdfs://ns1/data", "hdfs://ns2/data"]
ONLY_NS1 = "-Ddfs.internal.nameservices=ns1"


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster("--nameservices", "2", *SMALL)


@pytest.fixture
def due(cluster: MiniCluster) -> Iterator[MiniCluster]:
    """Yields the cluster, with a policy that lacks its snapshot in each nameservice."""
    with root_of(cluster.conf_dir) as root:
        for directory in map(root.clients.place, BOTH):
            directory.handle.make_directory()
            cluster.must("snapshots", "keep", str(directory), "--hourly=2")
            for one in directory.hdfs.snapshots.of(directory.path):
                directory.hdfs.snapshots.delete(directory.path, one.path.rpartition("/")[2])
        yield cluster


def taken(output: str) -> list[str]:
    return sorted(line.split()[1].partition("/.snapshot")[0] for line in output.splitlines())


def test_the_arguments_choose_the_nameservices(due: MiniCluster) -> None:
    def listed(*words: str) -> list[str]:
        rows = json.loads(due.must("snapshots", "list", "--json", *words))
        return [row["directory"] for row in rows]

    due.must(
        "dfs",
        "-mkdir",
        "-p",
        f"hdfs://ns2/user/{due.must('dfs', '-stat', '%u', '/ns2/data').strip()}",
    )
    assert listed() == listed("/") == BOTH
    assert listed("hdfs://ns2") == listed("/ns2") == listed("-fs", "hdfs://ns2") == BOTH[1:]
    assert listed(ONLY_NS1) == BOTH[:1]
    advice = due.must("snapshots", "keep", ONLY_NS1, "/ns2/data", "--hourly=2", "--daily=0")
    assert "`hdfsd snapshots run hdfs://ns2`" in advice
    assert BOTH[0] in taken(due.must("snapshots", "run"))


def test_the_timers_directories_add_to_the_sites_nameservices(due: MiniCluster) -> None:
    line = shipped_text("hdfsd-snapshots.service").partition("ExecStart=")[2].splitlines()[0]
    words = shlex.split(line.replace("$DIRECTORIES", "hdfs://ns2"))[1:]
    assert taken(due.must(*words, ONLY_NS1)) == BOTH


def test_a_frozen_nameservice_fails_the_run_and_stops_no_other(
    due: MiniCluster, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(policy_search, "CALL_LIMIT_S", 4)
    with ExitStack() as stack:
        for daemon in due.record.plan.of_role("namenode"):
            if daemon.nameservice == "ns1":
                due[daemon.id].freeze()
                stack.callback(due[daemon.id].thaw)
        assert command.main(["--config", str(due.conf_dir), "run"]) == 1
    out, error = capsys.readouterr()
    assert taken(out) == BOTH[1:]
    assert "hdfs://ns1: the cluster has not answered" in error

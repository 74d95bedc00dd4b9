"""hdfsd.testing.Cluster in a program of its own, in asyncio, and with a directory that is kept."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

from hdfsd.testing import Cluster, ClusterError
from hdfsd.testing.minicluster.cluster import load, why_not_writable
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mini_cluster import PATIENT
from tests.support.waiting import wait_for
from tests.system.witnesses import processes_in

pytestmark = pytest.mark.system

OBSERVED = """
import gc, logging, os, signal, sys, threading, time

def settings():
    handlers = [signal.getsignal(number) for number in signal.valid_signals()]
    collector = gc.isenabled(), gc.get_threshold(), gc.get_freeze_count()
    return handlers, collector, sys.getswitchinterval(), dict(os.environ), logging.root.handlers[:]

forbidden = []
sys.addaudithook(lambda event, _: event == "os.fork" and forbidden.append(event))
signal.signal = lambda *arguments: forbidden.append(arguments)
before = settings()

from hdfsd.testing import Cluster

with Cluster(namenodes=2, datanodes=3, settings={"dfs.replication": "2"}) as cluster:
    cluster.fs.pipe_file("/a", b"hello")
    old = cluster.active
    old.kill()
    assert cluster.wait_for_active().id != old.id
    assert cluster.fs.cat_file("/a") == b"hello"
    assert cluster.fs.info("/a")["replication"] == 2
    print(cluster.directory)

assert settings() == before and not forbidden, forbidden
"""


def test_a_cluster_changes_nothing_in_its_caller_and_leaves_nothing(tmp_path: Path) -> None:
    command = ["env", f"TMPDIR={tmp_path}", sys.executable, "-Werror", "-c", OBSERVED]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    assert Path(done.stdout.strip()).parent == tmp_path
    assert (list(tmp_path.iterdir()), processes_in(tmp_path)) == ([], {})


@pytest.mark.soak
def test_a_cluster_works_inside_an_event_loop_and_starts_again_with_its_data() -> None:
    async def use() -> None:
        async with Cluster(journalnodes=1, datanodes=1, settings=PATIENT) as cluster:
            cluster.fs.pipe_file("/a", b"hello")
            with pytest.raises(ClusterError, match=r"Cluster\(faults=True\)"):
                cluster.active.partition()
            assert list(cluster.directory.glob("faults/*")) == []  # No daemon looks for faults.
            cluster.stop()
            with pytest.raises(ClusterError, match="is not running"):
                cluster.wait_for_active()
            cluster.start()
            assert run_hdfsd("dfs", "-cat", f"{cluster.url}/a", env=cluster.env).stdout == b"hello"
            left_open = cluster.fs.open("/open", "wb")
            for namenode in cluster.namenodes:
                namenode.freeze()
        left_open.close()  # The end of the cluster has abandoned the file instead of waiting.

    asyncio.run(use())


@pytest.mark.soak
def test_a_cancelled_start_leaves_no_process(tmp_path: Path) -> None:
    async def use() -> None:
        async with asyncio.timeout(0), Cluster(directory=tmp_path, journalnodes=1, datanodes=1):
            pytest.fail("the start was not cancelled")

    with pytest.raises(TimeoutError):
        asyncio.run(use())
    assert processes_in(tmp_path) == {}


@pytest.mark.soak
def test_a_second_cluster_has_another_url_and_keeps_it() -> None:
    source, target = (Cluster(journalnodes=1, datanodes=1, settings=PATIENT) for _ in range(2))
    with source, target:
        assert (source.url, target.url) == ("hdfs://hdfsd", "hdfs://hdfsd-2")
        source.fs.pipe_file("/a", b"hello")
        with pytest.raises(ValueError, match="Wrong FS"):
            source.fs.cp_file(f"{source.url}/a", f"{target.url}/b")
        paths = f"hdfs://{source.active.address}/a", f"{target.url}/b"
        output_of(run_hdfsd("dfs", "-cp", *paths, env=target.env))
        source.close()
        target.stop()
        assert target.start().fs.cat_file("hdfs://hdfsd-2/b") == b"hello"


@pytest.mark.soak
def test_the_list_of_excluded_datanodes_applies_and_outlasts_a_restart(tmp_path: Path) -> None:
    directory, settings = tmp_path / "a,${b}", PATIENT | {"dfs.replication": 1}
    with Cluster(directory=directory, journalnodes=1, datanodes=2, settings=settings) as cluster:
        line = f"{load(str(directory)).plan.find('dn2').address('data')}\n"
        (cluster.conf_dir / "exclude").write_text(line)
        output_of(run_hdfsd("dfsadmin", "-refreshNodes", env=cluster.env))
        report = output_of(run_hdfsd("dfsadmin", "-report", env=cluster.env))
        assert "Decommission Status : Decommission" in report
        cluster.stop()
        assert (cluster.start().conf_dir / "exclude").read_text() == line


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        ({"journalnodes": 2}, "use an odd number"),
        ({"settings": {"dfs.journalnode.edit-cache-size.bytes": "much"}}, "edit-cache-size"),
    ],
)
@pytest.mark.soak
def test_a_cluster_that_cannot_start_says_why(
    arguments: dict[str, object], reason: str, tmp_path: Path
) -> None:
    with pytest.raises(ClusterError, match=reason), Cluster(directory=tmp_path, **arguments):
        pass
    assert processes_in(tmp_path) == {}


def test_a_cluster_is_not_writable_before_the_first_heartbeat() -> None:
    with Cluster(journalnodes=1, datanodes=1, faults=True, settings=PATIENT) as cluster:
        cluster.datanodes[0].stop()
        faults = []
        for namenode in cluster.namenodes:
            # A NameNode knows no volumes after its restart, and the fault keeps it that way.
            namenode.kill()
            namenode.start()
            faults.append(namenode.fail_calls("sendHeartbeat", count=10**6))
        cluster.datanodes[0].start()
        obstacle = partial(why_not_writable, str(cluster.directory))
        expected = "0 of 1 DataNodes have reported their volumes"
        wait_for("the registration", lambda: obstacle() == expected)
        for fault in faults:
            fault.heal()
        wait_for("a heartbeat", lambda: obstacle() is None)
        cluster.fs.pipe_file("/a", b"hello")
        assert cluster.fs.cat_file("/a") == b"hello"

"""The deletions that ended every NameNode of 0.6.0 at each start end none, and such a bug costs one
restart."""

from __future__ import annotations

import asyncio
import json
import os
import signal
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.ids import Address
from hdfsd.namenode.storage.crash_mark import CRASHED
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from hdfsd.testing.minicluster.processes import is_listening
from tests.conftest import ROOT
from tests.support.real.commands import IGNORE_SPACE
from tests.support.real.deployments import SingleSite, defined
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import free_ports
from tests.support.real.releases import release_environment
from tests.support.real.rpc_calls import CALL_MS, in_own_loop, rpc_client
from tests.support.waiting import wait_for
from tests.system.witnesses import bean

pytestmark = pytest.mark.system

FILES = 30_500
NAMENODES = ("nn1", "nn2")
ELSEWHERE = [f"/elsewhere/{number:02}" for number in range(20)]
FSNAMESYSTEM = "Hadoop:service=NameNode,name=FSNamesystem"
DELETION_STEP = "dfs.namenode.block.deletion.increment"
PLAIN_RULES = "hdfsd:service=NameNode,name=PlainRules"


def planted(bug: str) -> dict[str, str]:
    """Returns the environment of processes that have a bug of `planted_start`."""
    return {"PYTHONPATH": str(ROOT / "tests/support/planted_start"), "PLANTED_BUG": bug}


@contextmanager
def environment(variables: Mapping[str, str]) -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patched:
        for name, value in variables.items():
            patched.setenv(name, value)
        yield


async def create_files(address: Address, count: int) -> None:
    client = rpc_client(address, CLIENT_PROTOCOL)
    options: dict[str, Any] = {"masked": {"perm": 0o644}, "createFlag": 1, "createParent": True}
    options |= {"replication": 1, "blockSize": 1 << 27}

    async def create(number: int) -> None:
        own: dict[str, Any] = {"src": f"/project/data/part-{number:07}", "clientName": "writer"}
        request = client_namenode.CreateRequestProto(**own, **options)
        await client.call("create", request, deadline_ms=CALL_MS)
        completion = client_namenode.CompleteRequestProto(**own)
        assert (await client.call("complete", completion, deadline_ms=CALL_MS)).result

    try:
        for first in range(0, count, 500):
            await asyncio.gather(*map(create, range(first, min(first + 500, count))))
    finally:
        await client.close()


def wait_for_inodes(cluster: MiniCluster, count: int) -> None:
    def counted() -> bool:
        try:
            return all(bean(cluster, one, FSNAMESYSTEM)["FilesTotal"] == count for one in NAMENODES)
        except OSError, LookupError, StopIteration:  # The NameNode is starting.
            return False

    cluster.wait_for(f"{count} inodes on each NameNode", counted)


def remove_project(cluster: MiniCluster) -> None:
    """Creates a project, and removes it at a pace that lets each cleanup finish."""
    in_own_loop(create_files(cluster.address(cluster.wait_for_active()["id"]), FILES))
    cluster.must("dfsadmin", "-allowSnapshot", "/project")
    cluster.must("dfs", "-createSnapshot", "/project", "daily")
    cluster.must("dfs", "-rm", "-r", "-skipTrash", "/project/data")
    cluster.must("dfs", "-mkdir", "-p", *ELSEWHERE)
    cluster.must("dfs", "-deleteSnapshot", "/project", "daily")
    wait_for_inodes(cluster, 3 + len(ELSEWHERE))
    cluster.must("dfs", "-rm", "-r", "-skipTrash", "/project")
    wait_for_inodes(cluster, 2 + len(ELSEWHERE))


def assert_whole(cluster: MiniCluster, *, restarts: int) -> None:
    wait_for_inodes(cluster, 2 + len(ELSEWHERE))
    cluster.wait_for_election()
    assert cluster.must("dfs", "-ls", "-C", "-R", "/").split() == ["/elsewhere", *ELSEWHERE]
    running = cluster.record.running
    assert [running[one].restarts for one in NAMENODES] == [restarts] * 2, cluster.last_logs()


def has_saved_image(cluster: MiniCluster, namenode: str) -> bool:
    return "the checked image" in cluster.log(namenode)


def findings(cluster: MiniCluster) -> list[dict[str, str]]:
    return list(json.loads(cluster.run("doctor", "--json", *IGNORE_SPACE).stdout)["findings"])


@pytest.mark.soak
def test_a_removed_project_is_replayed_and_its_bug_costs_one_restart(
    start_own_cluster: StartCluster,
) -> None:
    cluster = start_own_cluster(*SMALL)
    remove_project(cluster)
    cluster.down()
    cluster.up()
    assert_whole(cluster, restarts=0)

    cluster.down()
    with environment(planted("free_the_missing_parent")):
        cluster.up()
    for one in NAMENODES:
        cluster.wait_for(f"an image of {one}", partial(has_saved_image, cluster, one))
        assert "a bug has ended this NameNode" in cluster.log(one)
        assert "using the plain rules" in cluster.log(one)
        assert not bean(cluster, one, PLAIN_RULES)["AwaitsImage"]
    assert_whole(cluster, restarts=1)
    crashes = [one for one in findings(cluster) if one["rule"] == "namenode-crashed"]
    assert ["KeyError" in one["problem"] for one in crashes] == [True, True]

    # The new images lie beyond the edits, so the fast paths start although they have the bug.
    cluster.down()
    with environment(planted("free_the_missing_parent")):
        cluster.up()
    assert_whole(cluster, restarts=0)
    assert [bean(cluster, one, PLAIN_RULES)["LastCrash"] for one in NAMENODES] == ["", ""]


@pytest.mark.soak
def test_what_0_6_0_cannot_open(tmp_path: Path, start_own_cluster: StartCluster) -> None:
    with environment(release_environment("83779d45", tmp_path)):
        cluster = start_own_cluster(*SMALL)
        remove_project(cluster)
        cluster.down()
        cluster.command("up", f"--owner={os.getpid()}")
        for one in NAMENODES:
            cluster.wait_for(f"two ends of {one}", partial(has_failed_twice, cluster, one))
        cluster.kill_everything()

        cluster.up("-D", f"{DELETION_STEP}=100000000")  # CHANGELOG.md gives this way out.
        assert_whole(cluster, restarts=0)
        cluster.down()
    cluster.up("-D", f"{DELETION_STEP}=1000")
    assert all(f"fsimage_{0:019}: 1 inodes" in last_start(cluster, one) for one in NAMENODES)
    assert_whole(cluster, restarts=0)


def has_failed_twice(cluster: MiniCluster, namenode: str) -> bool:
    return sum("KeyError" in one for one in cluster.log(namenode).split("STARTUP_MSG")) >= 2


def last_start(cluster: MiniCluster, namenode: str) -> str:
    return cluster.log(namenode).rpartition("STARTUP_MSG")[2]


# ---- a NameNode without HA


@pytest.fixture
def site(tmp_path: Path) -> Iterator[SingleSite]:
    """A stopped NameNode with two name directories, whose edits make the directory /kept."""
    names = f"{tmp_path}/name,{tmp_path}/other"
    with SingleSite(tmp_path, {"dfs.namenode.name.dir": names}) as made:
        made.create()
        made.must("dfs", "-mkdir", "/kept")
        made.processes["namenode"].stop()
        yield made


def marks(site: SingleSite) -> list[str]:
    return [path.read_text() for path in site.root.glob(f"*/{CRASHED}") if path.is_file()]


@pytest.mark.parametrize(
    ("bug", "code", "cause"),
    [
        ("fail_in_fast_loads", 1, "IndexError: planted"),
        pytest.param(
            "panic_in_replay",
            -signal.SIGABRT,
            "native code has aborted the process",
            marks=pytest.mark.soak,
        ),
        pytest.param(
            "fault_in_replay", -signal.SIGSEGV, "SIGSEGV in native code", marks=pytest.mark.soak
        ),
    ],
)
def test_other_crashes_cost_one_restart(
    site: SingleSite, bug: str, code: int, cause: str, extension: None
) -> None:
    (site.root / "name" / CRASHED).symlink_to("missing/file")  # This copy can't be written.
    variables = planted(bug) | {"PYTHONFAULTHANDLER": "1"}
    first = site.spawn("first", "namenode", env=variables)
    assert (first.wait(), marks(site)) == (code, [f"{cause}\n"]), first.output()
    assert code == 1 or "Fatal Python error" in first.output()

    second = site.spawn("second", "namenode", env=variables)
    second.wait_for_output("the checked image")
    assert f"because this NameNode has crashed ({cause})" in second.output()
    assert (site.must("dfs", "-ls", "-C", "/"), marks(site)) == ("/kept\n", [])


def test_expected_ends_leave_no_mark(site: SingleSite) -> None:
    site.start("namenode")
    assert site.spawn("locked out", "namenode").wait() == 1
    site.processes["namenode"].signal(signal.SIGABRT)  # The watchdog of systemd sends this.
    assert site.processes["namenode"].wait() == -signal.SIGABRT
    assert marks(site) == []


@pytest.mark.soak
def test_the_setting_reaches_every_program_that_replays_edits(site: SingleSite) -> None:
    def succeeds(*words: str, stdin: bytes = b"") -> bool:
        with environment(planted("fail_in_fast_loads")):
            return site.hdfsd(*words, stdin=stdin).returncode == 0

    def copy_starts() -> bool:
        rpc, http = free_ports(2)
        keys = {"dfs.namenode.name.dir": site.root / f"copy{rpc}"}
        keys |= {"dfs.namenode.backup.address": f"127.0.0.1:{rpc}"}
        keys |= {"dfs.namenode.backup.http-address": f"127.0.0.1:{http}"}
        words = ("namenode", *defined(keys), "-backup")
        copy = site.spawn(f"copy{rpc}", *words, env=planted("fail_in_fast_loads"))
        wait_for("the BackupNode", lambda: copy.poll() is not None or is_listening(rpc))
        has_started = copy.poll() is None
        copy.close()
        return has_started

    backup, restored = str(site.root / "backup"), str(site.root / "restored")
    for is_plain in (False, True):
        site.configure({"hdfsd.namenode.plain-rules": is_plain})
        site.start("namenode")
        assert succeeds("secondarynamenode", "-checkpoint", "force") == is_plain
        assert succeeds("backup", "create", f"{backup}-planted") == is_plain
        assert copy_starts() == is_plain
        if not is_plain:
            site.must("backup", "create", backup)
        assert ("plain-rules-set" in site.run("doctor", "--json").stdout) == is_plain
        site.processes["namenode"].stop()
        assert succeeds("backup", "verify", backup) == is_plain
        assert succeeds("backup", "restore", backup, "--to", restored) == is_plain
        assert succeeds("migrate", "check") == is_plain
        assert succeeds("namenode", "-recover", "-force", stdin=b"y\n") == is_plain

"""`hdfsd snapshots keep`, `run`, `list` and `end` on a real cluster."""

from __future__ import annotations

import json
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from urllib.request import urlopen

import pytest
import yaml

from hdfsd.base.snapshot_policy import HOUR_MS, Policy
from hdfsd.tools.copying.places import Place
from hdfsd.tools.deploy.shipped_files import shipped_text
from hdfsd.tools.deploy.site_plan import SNAPSHOT_UNITS
from hdfsd.tools.mirror.target import now_ms, snapshots_of
from hdfsd.tools.snapshots import retention, schedule
from hdfsd.tools.snapshots.capacity import DIRECTORY_KEY, FILE_SYSTEM_KEY
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.lease_servers import MANIFESTS
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.policy_story import OLD, follow_a_policy
from tests.support.real.trees import contents, put, root_of
from tests.support.waiting import PATIENCE_S

pytestmark = pytest.mark.system

LIMIT = 12
KEYS = {
    DIRECTORY_KEY: LIMIT,
    FILE_SYSTEM_KEY: 3 * LIMIT,
    "dfs.namenode.snapshot.trashroot.enabled": "true",
    "fs.trash.interval": 60,
}


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster(*SMALL, keys=KEYS)


@pytest.fixture
def top(cluster: MiniCluster, tmp_path: Path) -> Iterator[Place]:
    """Yields a new directory, and afterwards ends the policies in it."""
    with root_of(cluster.conf_dir) as root:
        (made := root / tmp_path.name).handle.make_directory()
        yield made
        for one in root.hdfs.snapshots.directories():
            for name in snapshots_of(root.at(one.path)):
                root.hdfs.snapshots.delete(one.path, name)
        made.handle.delete()


def refused(cluster: MiniCluster, line: str, code: int = 1) -> str:
    done = cluster.run(*line.split())
    assert done.returncode == code, done.stderr
    return done.stderr


def test_the_life_of_a_policy(cluster: MiniCluster) -> None:
    def assert_metric(count: int) -> None:
        address = cluster.wait_for_active()["http"]
        with urlopen(f"http://{address}/metrics", timeout=PATIENCE_S) as page:
            assert f"\nhdfsd_namenode_overdue_snapshot_policies {count}.0\n" in page.read().decode()

    def when_overdue() -> None:
        assert_metric(1)
        report = json.loads(
            cluster.acting_as("bob").run("doctor", "--json", "--timeout", "30").stdout
        )
        assert any("snapshot policies" in line for line in report["notChecked"])

    follow_a_policy(cluster.conf_dir, when_overdue)
    assert_metric(0)


def test_two_machines_leave_the_same_snapshots_as_one_across_a_failover(
    cluster: MiniCluster, top: Place
) -> None:
    policy, start_ms = Policy(3, 2, 2), now_ms()
    top.hdfs.snapshots.allow(top.path)
    has_begun, has_failed_over = threading.Event(), threading.Event()
    times: list[int] = []
    events: list[tuple[str, str]] = []
    remaining = 40

    def tick() -> None:
        nonlocal remaining
        remaining -= has_failed_over.is_set()
        times.append(start_ms + len(times) * HOUR_MS)

    together = threading.Barrier(2, tick, PATIENCE_S)

    def machine() -> None:
        with closing(top.clients):
            while remaining:
                together.wait()
                schedule.run(top, policy, times[-1], lambda *event: events.append(event))
                has_begun.set()

    with ThreadPoolExecutor(2) as pool:
        machines = [pool.submit(machine) for _ in range(2)]
        try:
            assert has_begun.wait(PATIENCE_S)
            cluster.kill_active()
        finally:
            has_failed_over.set()
        for one in machines:
            one.result()

    alone: set[str] = set()
    for time_ms in times:
        alone.add(retention.due(policy, alone, time_ms))
        alone -= set(retention.expired(policy, alone))
    assert set(snapshots_of(top)) == alone
    assert len(set(events)) == len(events)


def test_a_failing_directory_does_not_stop_the_others(cluster: MiniCluster, top: Place) -> None:
    damaged, full, lowered = directories = [top / name for name in ("damaged", "full", "lowered")]
    for directory in directories:
        directory.handle.make_directory()
        cluster.must("snapshots", "keep", directory.path, "--hourly=1")
        top.hdfs.snapshots.rename(directory.path, *snapshots_of(directory), OLD[0])
    cluster.must("dfs", "-setfattr", "-n", "trusted.hdfsd.snapshots", "-v", "{}", damaged.path)
    for number in range(2, LIMIT + 1):
        top.hdfs.snapshots.create(full.path, f"own-{number}")
        top.hdfs.snapshots.create(lowered.path, f"scheduled-2020-01-01T{number:02}Z-{number}")

    missing, unread, limited = refused(cluster, f"snapshots run /missing {top}").splitlines()
    assert missing.endswith("/missing is not a directory")
    assert f"{damaged}: its policy" in unread
    assert (f"{full}: " in limited, "limit" in limited) == (True, True)
    assert [len(snapshots_of(one)) for one in directories] == [1, LIMIT, 2]
    assert "give --hourly" in refused(cluster, f"snapshots keep {full} --hourly 0", 2)
    assert "all three counts" in refused(cluster, f"snapshots keep {damaged} --daily 1")
    cluster.must("snapshots", "keep", str(damaged), "--hourly=0", "--daily=1", "--weekly=0")
    assert "has no policy" in refused(cluster, f"snapshots end {top}")


def test_counts_that_are_not_given_stay(cluster: MiniCluster, top: Place) -> None:
    def keep(counts: str) -> str:
        return cluster.must("snapshots", "keep", str(top), *counts.split())

    keep("--hourly 4 --daily 2")
    assert "keeps 4 hourly, 2 daily, 1 weekly snapshots" in keep("--weekly 1")
    assert "give --hourly" in refused(cluster, f"snapshots keep {top}", 2)
    top.hdfs.snapshots.delete(top.path, *snapshots_of(top))
    for name in OLD:
        top.hdfs.snapshots.create(top.path, name)
    said = keep("--hourly 0")
    assert ("keeps 2 daily, 1 weekly" in said, "next run deletes 2 " in said) == (True, True)


def test_counts_must_fit_the_namenodes_limits(cluster: MiniCluster, top: Place) -> None:
    *filling, last = directories = [top / name for name in "abcd"]
    for directory in directories:
        directory.handle.make_directory()
    misled = f"snapshots keep -D{DIRECTORY_KEY}=99 {last} --hourly 10"
    assert f"{DIRECTORY_KEY} allows {LIMIT}" in refused(cluster, misled)
    for directory in filling:
        cluster.must("snapshots", "keep", str(directory), "--hourly=9")
    assert FILE_SYSTEM_KEY in refused(cluster, f"snapshots keep {last} --daily 1")
    assert len(top.hdfs.snapshots.directories()) == len(filling)
    assert not top.hdfs.children(last.path)

    # Without the NameNodes' pages, the command warns and obeys the site files.
    blind = ("-Ddfs.http.policy=HTTPS_ONLY", f"-D{DIRECTORY_KEY}=5")
    tls = [
        f"-Ddfs.namenode.https-address.hdfsd.{name}={cluster.address(name, 'http')}"
        for name in cluster.ids("namenode")
    ]
    error = refused(cluster, " ".join(("snapshots keep", *blind, *tls, f"{last} --daily 3")))
    assert ("site files" in error, f"{DIRECTORY_KEY} allows 5" in error) == (True, True)


def test_all_users_get_a_trash(cluster: MiniCluster, top: Place) -> None:
    kept, mirrored, private = (top / name for name in ("kept", "mirrored", "private"))
    (private / ".Trash").handle.make_directory(0o700)
    assert "mode 1777" in refused(cluster, f"snapshots keep {private} --daily 1")
    assert not top.hdfs.snapshots.directories()
    for directory in (kept, mirrored):
        put(directory, {"first": b"", "second": b""})
        top.hdfs.set_owner(directory.path, "alice", None)
    cluster.must("snapshots", "keep", str(kept), "--daily=1")
    cluster.must("mirror", "--once", str(mirrored), str(top / "copy"))
    cluster.must("dfs", "-rm", f"{kept}/first", f"{mirrored}/first")
    cluster.acting_as("alice").must("dfs", "-rm", f"{kept}/second", f"{mirrored}/second")
    for directory in (kept, mirrored):
        assert (directory / f".Trash/alice/Current{directory.path}/second").status()
    assert top.hdfs.status(f"{top.path}/copy/.Trash").mode == 0o1777


def test_a_policy_and_a_mirror_share_their_directories(cluster: MiniCluster, top: Place) -> None:
    east, west = top / "east", top / "west"

    def mirror(source: Place, target: Place) -> None:
        """Changes the source, and lets the policies run before and after a round."""
        put(source, {f"sub/{now_ms()}": b"new"})
        for _ in range(2):
            for name in snapshots_of(east):
                if name.startswith("scheduled-"):
                    top.hdfs.snapshots.delete(east.path, name)
            assert "took" in cluster.must("snapshots", "run", str(top))
            cluster.must("mirror", "--once", str(source), str(target))
        assert contents(target) == contents(source)

    put(east, {"sub/a": b"first"})
    cluster.must("mirror", "--once", str(east), str(west))
    cluster.must("snapshots", "keep", str(east), "--hourly=1")
    mirror(east, west)
    (policy,) = json.loads(cluster.must("snapshots", "list", "--json", str(top)))
    assert policy["directory"] == str(east)

    for line, advice in (
        (f"snapshots keep {west} --daily 1", "after `hdfsd mirror promote`"),
        (f"snapshots keep {west}/sub --daily 1", f"is the target of a mirror of {east}"),
        (f"snapshots keep {top} --daily 1", f"{east.path}, which has the snapshots of a mirror"),
    ):
        assert advice in refused(cluster, line)
    assert f"mirror {east.path} instead" in refused(cluster, f"mirror --once {east}/sub {top}/x", 3)

    cluster.must("mirror", "promote", str(west))
    cluster.must("snapshots", "keep", str(west), "--daily=1")
    mirror(west, east)
    assert "target of a mirror" in refused(cluster, f"snapshots end {east}")
    assert len(json.loads(cluster.must("snapshots", "list", "--json", str(top)))) == 2


def test_systemd_accepts_the_units(tmp_path: Path, need_program: Callable[[str, str], str]) -> None:
    program = Path(sys.executable).with_name("hdfsd")
    units = [tmp_path / name for name in SNAPSHOT_UNITS]
    for unit in units:
        unit.write_text(shipped_text(unit.name).replace("/usr/bin/hdfsd", str(program)))
    command = [need_program("systemd-analyze", "systemd"), "verify", *units]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (done.returncode, "hdfsd-snapshots" in done.stderr) == (0, False), done.stderr


def run_the_cron_job(cluster: MiniCluster, secret: Path) -> str:
    """Runs the container's command with its variables. The directory holds the Secret's keys."""
    (job,) = (one for one in yaml.safe_load_all(MANIFESTS.read_text()) if one["kind"] == "CronJob")
    (container,) = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"]
    (mount,) = (one["mountPath"] for one in container["volumeMounts"] if one["name"] == "login")
    env = {"HADOOP_CONF_DIR": str(cluster.conf_dir), "KRB5CCNAME": f"FILE:{secret}/no-ticket"}
    for one in container["env"]:
        if "value" in one:
            env[one["name"]] = one["value"].replace(mount, str(secret))
        elif (key := secret / one["valueFrom"]["secretKeyRef"]["key"]).exists():
            env[one["name"]] = key.read_text()
    return output_of(run_hdfsd(*container["args"][1:], env=env))


@pytest.mark.soak
@pytest.mark.usefixtures("kerberos")
def test_the_cron_job_runs_with_and_without_a_keytab(
    cluster: MiniCluster, start_own_cluster: StartCluster, tmp_path: Path
) -> None:
    def assert_runs(chosen: MiniCluster) -> None:
        chosen.must("dfs", "-mkdir", "/cron")
        name = chosen.must("snapshots", "keep", "/cron", "--daily=1").rpartition("/")[2].strip()
        chosen.must("dfs", "-deleteSnapshot", "/cron", name)
        assert run_the_cron_job(chosen, tmp_path).startswith("took ")
        chosen.must("snapshots", "end", "/cron")

    assert_runs(cluster)
    secure = start_own_cluster("--secure", *SMALL)
    superuser = secure.api.user(secure.must("dfs", "-stat", "%u", "/").strip())
    (tmp_path / "keytab").symlink_to(superuser.keytab)
    (tmp_path / "krb5.conf").symlink_to(secure.realm.krb5_conf)
    (tmp_path / "principal").write_text(superuser.principal)
    assert_runs(secure)

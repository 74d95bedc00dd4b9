"""`hdfsd mirror` between two real clusters.

The mirror is not in the simulator, because it runs on the synchronous client.
"""

from __future__ import annotations

import itertools
import json
import os
import random
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from urllib.request import urlopen

import pytest

from hdfsd.base.errors import HdfsdError, LinkError
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.client.new_file import NewFile
from hdfsd.testing import Cluster
from hdfsd.tools.copying.changes import Changes
from hdfsd.tools.copying.places import Place
from hdfsd.tools.copying.replay import Replay
from hdfsd.tools.deploy.shipped_files import shipped_text
from hdfsd.tools.mirror import pairing, rounds
from hdfsd.tools.mirror.audit import ReplacementGuard
from hdfsd.tools.mirror.growing import GrowingFiles
from hdfsd.tools.mirror.rounds import Rounds
from hdfsd.tools.mirror.state import NeedsOperator, Step
from hdfsd.tools.mirror.target import RULES, Target, snapshots_of
from tests.soak.seeds import FRESH_SEED, soak_after
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.ports import free_ports
from tests.support.real.processes import Process
from tests.support.real.trees import change_at_random, conf_for, contents, described, put, root_of
from tests.support.waiting import PATIENCE_S
from tests.system import monitoring_files
from tests.system.page_commands import blocks_of

pytestmark = pytest.mark.system

FILES = {"a": b"first", "b": b"second", "log": b"1", "job/tmp/part": b"result"}
READS = ("get", "list", "is", "renew", "fsync")


@pytest.fixture(scope="module")
def clusters() -> Iterator[dict[str, Cluster]]:
    """Yields two clusters that share a KMS."""
    options = {"journalnodes": 1, "datanodes": 3, "timeout": PATIENCE_S}
    with Cluster(kms=True, settings=PATIENT, **options) as west:
        key = "hadoop.security.key.provider.path"
        kms = output_of(run_hdfsd("getconf", "-confKey", key, env=west.env)).strip()
        with Cluster(settings=PATIENT | {key: kms}, **options) as east:
            yield {"east": east, "west": west}


@dataclass
class Pair:
    source: Place
    target: Place
    conf: Path

    @property
    def env(self) -> dict[str, str]:
        return {**os.environ, "HADOOP_CONF_DIR": str(self.conf)}

    def run(self, line: str, code: int = 0) -> str:
        done = run_hdfsd(*line.split(), env=self.env)
        assert done.returncode == code, done.stderr.decode()
        return (done.stdout + done.stderr).decode()

    def once(self, options: str = "", code: int = 0) -> str:
        return self.run(f"mirror --once {options} {self.source} {self.target}", code)

    def started(self, options: str = "") -> Process:
        line = f"mirror --interval 100ms {options} {self.source} {self.target}"
        return Process(line.split(), self.conf / "mirror.log", env=self.env, fork=True)

    def round(self) -> None:
        """Runs one round in this process."""
        with pairing.paired(self.source, self.target, replace(RULES, workers=1), print) as target:
            Rounds(self.source, target).run_one()

    def assert_equal(self) -> None:
        assert described(self.target) == described(self.source)

    def assert_common_snapshots(self) -> None:
        names = set(snapshots_of(self.source)) & set(snapshots_of(self.target))
        assert names
        for name in names:
            ours, theirs = self.source.in_snapshot(name), self.target.in_snapshot(name)
            assert described(theirs) == described(ours)

    def move(self, *renames: str) -> None:
        for rename in renames:
            self.source.hdfs.move(*((self.source / name).path for name in rename.split()))

    def change(self) -> None:
        """Swaps two files, appends to one, and commits the output of a job."""
        self.move("a c", "b a", "c b", "job/tmp/part job/part")
        (self.source / "job/tmp").handle.delete()
        self.source.hdfs.append((self.source / "log").path, iter([b"23"]), False)


def addresses(clusters: dict[str, Cluster]) -> dict[str, list[object]]:
    return {name: [one.address for one in each.namenodes] for name, each in clusters.items()}


@pytest.fixture
def pair(clusters: dict[str, Cluster], tmp_path: Path) -> Iterator[Pair]:
    """Yields a source with FILES, and a target after its first round."""
    conf = conf_for(tmp_path / "conf", addresses(clusters))
    with root_of(conf) as root:
        made = Pair(root / tmp_path.name, root.clients.place(f"hdfs://west/{tmp_path.name}"), conf)
        put(made.source, FILES)
        made.round()
        yield made


def is_cut_off(pair: Pair, after: int | str) -> bool:
    """Runs a round that loses both clusters after a number of changes, or after the first call of
    a method. The last change is made, but gets no reply. Returns False if the round ends first."""
    call, made = HdfsFileSystem._call, []

    def is_over() -> bool:
        # The calls of the round's two threads overlap, so the count can pass `after`.
        return after in made if isinstance(after, str) else len(made) >= after

    def cut(hdfs: HdfsFileSystem, method: str, request: Any) -> Any:
        reply = None if is_over() else call(hdfs, method, request)
        if reply is not None and not method.startswith(READS):
            made.append(method)
        if is_over():
            raise LinkError("cut off")
        return reply

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(HdfsFileSystem, "_call", cut)
        try:
            pair.round()
        except HdfsdError as error:
            if "cut off" not in str(error):
                raise
    return is_over()


def test_renames_copy_no_data(pair: Pair) -> None:
    pair.change()
    assert "0 copied, 1 appended to, 3 renamed, 1 deleted; 2 bytes" in pair.once()
    pair.assert_equal()
    status = json.loads(pair.run(f"mirror status --json {pair.target}"))
    assert (status["state"], [status["snapshot"]]) == ("complete", snapshots_of(pair.source))
    assert contents(pair.target.in_snapshot(status["kept"][0])) == FILES


def test_a_file_that_is_rewritten_with_its_old_length(pair: Pair) -> None:
    pair.source.hdfs.truncate((pair.source / "a").path, 0)
    pair.source.hdfs.append((pair.source / "a").path, iter([b"FIRST"]), False)
    pair.round()
    pair.assert_equal()


def cut_off_everywhere(first: Pair, *, promotes: bool) -> None:
    for count in itertools.count(1):
        source, target = (side.at(f"{side.path}-{count}") for side in (first.source, first.target))
        pair = Pair(source, target, first.conf)
        put(source, FILES)
        pair.round()
        pair.change()
        put(source, {"new/file": b"new"})
        if not is_cut_off(pair, count):
            assert count > 25
            return
        pair.assert_common_snapshots()
        if promotes:
            last = pairing.promote(target, print).last
            assert described(target) == described(source.in_snapshot(last))
        else:
            pair.round()
            pair.assert_equal()


@pytest.mark.parametrize("promotes", [False, True])
@pytest.mark.soak
def test_a_round_may_end_after_any_call(pair: Pair, promotes: bool) -> None:
    cut_off_everywhere(pair, promotes=promotes)


@pytest.mark.soak
def test_those_cuts_find_a_step_that_is_not_stored(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    save = Target.save

    def forgetful(target: Target, **changed: Any) -> None:
        if changed.get("step") is not Step.FILL:
            save(target, **changed)

    monkeypatch.setattr(Target, "save", forgetful)
    with pytest.raises(HdfsdError, match="already exists"):
        cut_off_everywhere(pair, promotes=False)


@pytest.mark.parametrize(
    ("count", "seed"), [(10, 10), pytest.param(40, FRESH_SEED, marks=pytest.mark.soak)]
)
@pytest.mark.soak
def test_random_changes_with_interrupted_rounds(pair: Pair, count: int, seed: int) -> None:
    dice = random.Random(seed)
    for _ in range(count):
        change_at_random(pair.source, dice, 25)
        is_cut_off(pair, dice.randrange(1, 50))
        if dice.random() < 0.2:
            pair.once("--discard-changes")
        pair.round()
        pair.assert_equal()


@pytest.mark.parametrize(("kills", "seed"), [(4, 4), (8, FRESH_SEED)])
@pytest.mark.soak
def test_kills_of_the_mirror_and_of_daemons(
    clusters: dict[str, Cluster], pair: Pair, kills: int, seed: int
) -> None:
    dice = random.Random(seed)
    victims = itertools.cycle(itertools.product((True, False), clusters.values()))
    for is_namenode, cluster in itertools.islice(victims, kills):
        with pair.started() as mirror:
            change_at_random(pair.source, dice, 25)
            (cluster.active if is_namenode else dice.choice(cluster.datanodes)).kill()
            cluster.heal()
            change_at_random(pair.source, dice, 25)
            mirror.assert_running()
        pair.assert_common_snapshots()
    pair.once()
    pair.assert_equal()


@pytest.mark.parametrize(
    "moment",
    soak_after(["between rounds", "after a crash", "before its copy", "after its copy"], 2),
)
@pytest.mark.soak
def test_a_changed_target_stops_the_mirror(pair: Pair, moment: str) -> None:
    put(pair.source, {"a": b"from the source"})
    if moment == "after a crash":
        assert is_cut_off(pair, "addBlock")
    if name := {"before its copy": "attach", "after its copy": "fill"}.get(moment):
        step = getattr(Replay, name)
        with pytest.MonkeyPatch.context() as patched, pytest.raises(NeedsOperator):
            patched.setattr(Replay, name, lambda one: (step(one), put(pair.target, {"a": b"mine"})))
            pair.round()
    else:
        put(pair.target, {"a": b"mine"})
    assert re.search(r"someone has changed .*\ba\b.*--discard-changes", pair.once(code=3))
    assert "someone has changed" in pair.run(f"mirror status {pair.target}", 1)
    assert contents(pair.target / "a") == {".": b"mine"}
    (kept,) = re.findall(r"discarded-\S+Z", pair.once("--discard-changes"))
    assert contents(pair.target.in_snapshot(kept) / "a") == {".": b"mine"}
    pair.assert_equal()


def test_a_foreign_file_with_the_old_length_and_time_is_kept(pair: Pair) -> None:
    put(pair.source, {"log": b"12"})
    old = (pair.target / "log").status()
    growing = GrowingFiles(pair.source, {}, trusts_times=True)
    guard = ReplacementGuard(Changes(), growing, pair.target, *snapshots_of(pair.source))
    assert guard.may_replace(pair.target / "log")
    put(pair.target, {"log": b"x"})
    pair.target.hdfs.set_times(old.path, old.modified_ms, -1)
    assert not guard.may_replace(pair.target / "log")


def test_a_running_mirror_has_metrics_and_excludes_others(
    clusters: dict[str, Cluster], pair: Pair
) -> None:
    (port,) = free_ports(1)
    with pair.started(f"--metrics 127.0.0.1:{port}") as mirror:
        mirror.wait_for_port(port)
        with urlopen(f"http://127.0.0.1:{port}/metrics", timeout=PATIENCE_S) as page:
            served = set(re.findall(r"^(\w+)\{target=", page.read().decode(), re.M))
        alerts = " ".join(monitoring_files.alert_queries())
        assert set() < set(re.findall(r"hdfsd_mirror_\w+", alerts)) <= served
        assert "another mirror on this machine" in pair.once(code=1)
        # Under another URI, only the NameNode can tell, as for a process on another machine.
        other = f"hdfs://{clusters['west'].active.address}{pair.target.path}"
        for command in (f"--once {pair.source}", "promote"):
            assert "another mirror holds" in pair.run(f"mirror {command} {other}", 1)
        assert mirror.stop() == 143
    pair.run(f"mirror --once {pair.source} {other}")


def test_a_writer_in_the_target_stops_the_mirror(pair: Pair) -> None:
    with pair.target.hdfs.reopen((pair.target / "a").path) as writer:
        writer.write(b" and flushed")
        writer.flush()
        assert "(open a)" in pair.once(code=3)


def test_an_open_file_costs_only_its_new_bytes(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    def named() -> list[str]:
        return list(json.loads(pair.run(f"mirror status --json {pair.target}"))["openFiles"])

    def counted(hdfs: HdfsFileSystem, path: str, *span: Any) -> Iterator[bytes]:
        for chunk in read(hdfs, path, *span):
            sizes.append(len(chunk) * path.endswith("/log"))
            yield chunk

    log, read, data = pair.source / "log", HdfsFileSystem.read, FILES["log"]
    sizes: list[int] = []
    monkeypatch.setattr(HdfsFileSystem, "read", counted)
    with log.hdfs.reopen(log.path) as writer:
        for more in (os.urandom(100_000), b"a line", b""):
            writer.write(more)
            writer.flush()
            sizes.clear()
            pair.round()
            assert sum(sizes) == 2 * len(more), "they are read from the source and from the copy"
            assert contents(pair.target / "log") == {".": (data := data + more)}
        assert named() == [str(log)]
    assert "0 copied, 0 appended to" in pair.once()
    assert named() == []
    pair.assert_equal()


def test_a_deleted_log_does_not_shorten_its_copy(pair: Pair) -> None:
    log, attach = pair.source / "log", Replay.attach
    writer = log.hdfs.reopen(log.path)
    for more in (b" copied", b" too late"):
        pair.round()
        writer.write(more)
        writer.flush()
    writer.disconnect()
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(Replay, "attach", lambda one: (attach(one), log.handle.delete()))
        pair.round()
    assert contents(pair.target)["log"] == b"1 copied"
    pair.round()
    pair.assert_equal()


def test_the_comparison_of_all_files_goes_on_in_later_rounds(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A report does not name a file with a new time. Each round has time for one directory."""
    seconds = itertools.count(step=0.6)
    monkeypatch.setattr(rounds, "time", SimpleNamespace(monotonic=lambda: next(seconds)))
    pair.source.hdfs.set_times((pair.source / "job/tmp/part").path, 7, -1)
    with pairing.paired(pair.source, pair.target, RULES, print) as target:
        running = Rounds(pair.source, target)
        assert [running.run_one() is None for _ in range(4)] == [True, True, False, True]
    pair.assert_equal()


def test_the_retention_is_remembered(pair: Pair) -> None:
    for options in ("--keep daily=0", "--keep hourly=0", ""):
        put(pair.source, {"a": options.encode()})
        pair.once(options)
    assert snapshots_of(pair.target) == snapshots_of(pair.source)


def test_wrong_targets_are_refused(pair: Pair) -> None:
    put(pair.target.at("/used"), {"file": b""})
    assert "is not empty" in pair.run(f"mirror {pair.source} hdfs://west/used", 3)
    assert "already a mirror of" in pair.run(f"mirror hdfs://west/used {pair.target}", 3)
    assert "is not empty" in pair.run(f"mirror --discard-changes {pair.target} {pair.source}", 3)
    assert "not the target" in pair.run(f"mirror promote {pair.source}", 3)


@pytest.mark.soak
def test_zones_striped_files_and_open_files(clusters: dict[str, Cluster], pair: Pair) -> None:
    source, east = pair.source, clusters["east"]
    pair.run(f"dfs -mkdir {source}/zone {source}/striped")
    output_of(run_hdfsd("key", "create", "k", env=east.env))
    pair.run(f"crypto -createZone -keyName k -path {source.path}/zone")
    east.set_erasure_coding(f"{source.path}/striped", "XOR-2-1-1024k")
    pair.run("ec -fs hdfs://west -enablePolicy -policy XOR-2-1-1024k")
    put(source, {"zone/d/x": b"secret", "zone/y": b"other", "striped/s": os.urandom(3 << 20)})
    attach = Replay.attach
    with source.hdfs.create(f"{source.path}/zone/open", NewFile(1, 0o644, 0o644)) as writer:
        for _ in range(2):
            writer.write(b"line")
            writer.flush()
            writer.update_length()
            writer.write(b"unknown to the NameNode")
            writer.flush()
            pair.round()
            pair.assert_equal()
        writer.write(b" and rotated")
        writer.flush()
        with pytest.MonkeyPatch.context() as patched:
            rotate = partial(pair.move, "zone/open zone/open.1")
            patched.setattr(Replay, "attach", lambda one: (attach(one), rotate()))
            pair.round()
        assert contents(pair.target)["zone/open"] == contents(source)["zone/open.1"]
    pair.move("zone/y zone/d/y", "zone job/zone", "striped/s s")
    source.hdfs.append(f"{source.path}/job/zone/d/x", iter([b" and more"]), False)
    assert "0 copied, 1 appended to, 4 renamed" in pair.once()
    pair.assert_equal()
    assert b"secret" not in contents(pair.target.at(f"/.reserved/raw{source.path}"))["job/zone/d/x"]
    pair.move("job/zone zone")
    (source / "job").handle.delete()
    pair.once()
    pair.assert_equal()


@pytest.mark.soak
def test_a_new_zone_as_the_target(clusters: dict[str, Cluster], pair: Pair) -> None:
    for line in ("key create own", "dfs -mkdir /own", "crypto -createZone -keyName own -path /own"):
        output_of(run_hdfsd(*line.split(), env=clusters["west"].env))
    pair.target = pair.target.at("/own")
    pair.once()
    pair.change()
    pair.once()
    pair.assert_equal()
    assert contents(pair.target.at("/.reserved/raw/own"))["a"] != FILES["b"]


@pytest.mark.usefixtures("kerberos")
@pytest.mark.soak
def test_a_copy_and_its_mirror_with_kerberos(tmp_path: Path) -> None:
    for number in range(30):
        (tmp_path / f"{number:02}").write_text(f"{number} ")
    options = {"journalnodes": 1, "datanodes": 1, "settings": PATIENT, "timeout": PATIENCE_S}
    with Cluster(secure=True, **options) as cluster:
        for line in (f"distcp file://{tmp_path} /a", "mirror --once /a /b", "dfs -cat /b/*"):
            printed = output_of(run_hdfsd(*line.split(), env=cluster.env))
    assert printed.split() == list(map(str, range(30)))


@pytest.mark.soak
def test_the_drill_of_the_manual(clusters: dict[str, Cluster], tmp_path: Path) -> None:
    def follow(title: str) -> str:
        (block,) = (one for one in blocks_of("docs/operators/mirror.md") if one.title == title)
        env = pair.env | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
        command = ["bash", "-ec", block.text]
        return output_of(subprocess.run(command, env=env, capture_output=True, check=False))

    with ExitStack() as stack:
        options = {"journalnodes": 1, "datanodes": 1, "settings": PATIENT, "timeout": PATIENCE_S}
        east = stack.enter_context(Cluster(**options))
        conf = conf_for(tmp_path / "conf", addresses(clusters | {"east": east}))
        root = stack.enter_context(root_of(conf))
        pair = Pair(root / "data", root.clients.place("hdfs://west/data"), conf)
        put(pair.source, FILES)
        follow("first copy")
        pair.change()
        put(pair.source, {"late": b"only in the east"})
        assert is_cut_off(pair, "addBlock")
        for daemon in east.daemons:
            daemon.kill()
        follow("after the loss of east")
        assert contents(pair.target) == FILES
        put(pair.target, {"west": b"n"})

        east.heal()
        assert "has been promoted" in pair.once(code=3)
        untouched = (pair.source / "a").status()
        assert "  created late\n" in pair.run(f"mirror {pair.target} {pair.source}", 3)
        assert "  created late\n" in follow("when east is back")
        assert (pair.source / "b").status().file_id == untouched.file_id
        killed = pair.target.hdfs.reopen(f"{pair.target.path}/west")
        killed.write(b"ew")
        killed.flush()
        killed.disconnect()
        follow("after stopping the writers in west")
        assert contents(pair.source) == FILES | {"west": b"new"}
        put(pair.source, {"east": b"again"})
        pair.once()
        pair.assert_equal()

        east.close()  # This deletes all its disks.
        follow("after the loss of east")
        assert contents(pair.target) == FILES | {"west": b"new", "east": b"again"}


@pytest.mark.soak
def test_the_way_back_of_earlier_manuals_still_works(pair: Pair) -> None:
    killed = pair.source.hdfs.reopen((pair.source / "log").path)
    killed.write(b" and flushed")
    killed.flush()
    killed.disconnect()
    pair.once()
    (path,) = re.findall(r"^open +(.+)", pair.run(f"mirror status {pair.target}"), re.M)
    pair.run(f"debug recoverLease -retries 10 -path {path}")
    pair.once()
    pair.run(f"mirror promote {pair.target}")
    pair.run(f"mirror --once {pair.target} {pair.source}")
    assert contents(pair.source) == contents(pair.target) == FILES | {"log": b"1 and flushed"}


def test_systemd_accepts_the_unit(tmp_path: Path, need_program: Callable[[str, str], str]) -> None:
    unit, program = tmp_path / "hdfsd-mirror@.service", Path(sys.executable).with_name("hdfsd")
    unit.write_text(shipped_text(unit.name).replace("/usr/bin/hdfsd", str(program)))
    command = [need_program("systemd-analyze", "systemd"), "verify", unit]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (done.returncode, unit.stem in done.stderr) == (0, False), done.stderr

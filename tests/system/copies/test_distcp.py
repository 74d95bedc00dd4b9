"""`hdfsd distcp` on a real cluster. tests/interop compares its path rules with Hadoop's."""

from __future__ import annotations

import os
import random
import re
import shlex
import subprocess
from collections.abc import Callable, Iterator
from functools import partial
from itertools import pairwise
from pathlib import Path

import pytest

from hdfsd.base.errors import FileNotFound
from hdfsd.client.new_file import NewFile
from hdfsd.testing import Cluster
from hdfsd.tools.copying import tree_copy
from hdfsd.tools.copying.handles import HdfsHandle
from hdfsd.tools.copying.places import Place
from hdfsd.tools.copying.rules import Rules
from hdfsd.tools.copying.tally import Tally
from hdfsd.tools.distcp.job import Job, Request
from tests.support.real.commands import HDFSD, run_hdfsd
from tests.support.real.mounts import mounted, shell
from tests.support.real.processes import Process
from tests.support.real.trees import change_at_random, contents, described, put, root_of

pytestmark = pytest.mark.system

HDFS_CLUSTER = {"kms": True, "journalnodes": 1}
DATA = random.Random(1).randbytes(5 << 19)
FILES = {"a": b"first", "empty": b"", "sub/[x]* ü%20": b"odd", "sub/z": DATA}
Run = Callable[..., str]


@pytest.fixture
def top(hdfs_cluster: Cluster, tmp_path: Path) -> Iterator[Place]:
    """Yields a new directory that has FILES in `src`."""
    with root_of(hdfs_cluster.conf_dir) as root:
        put(root / tmp_path.name / "src", FILES)
        yield root / tmp_path.name


@pytest.fixture
def run(hdfs_cluster: Cluster, top: Place) -> Run:
    """Returns a function that runs a command line, in which @ stands for the test's directory."""

    def run(line: str, code: int = 0, **env: str) -> str:
        done = run_hdfsd(*line.replace("@", top.path).split(), env={**hdfs_cluster.env, **env})
        assert done.returncode == code, done.stderr.decode()
        return (done.stderr + done.stdout).decode()

    return run


def test_a_tree_passes_through_all_file_systems(
    hdfs_cluster: Cluster, top: Place, run: Run, tmp_path: Path
) -> None:
    web = hdfs_cluster.webhdfs_url.replace("http", "webhdfs")
    table = f"-Dfs.viewfs.mounttable.t.link./in={top}"
    # `local` is fsspec's own name for local files.
    stops = [
        "@/src",
        f"file://{tmp_path}/a",
        f"{web}@/b",
        f"local://{tmp_path}/c",
        "viewfs://t/in/d",
    ]
    for source, target in pairwise(stops):
        assert "4 copied" in run(f"distcp {table} {source} {target}")
        assert "0 copied, 4 skipped" in run(f"distcp {table} -update -delete {source} {target}")
    assert contents(top / "d") == FILES


@pytest.mark.parametrize("start", ["", "-append ", "-skipcrccheck ", "{web}"])
def test_an_update_copies_flushed_bytes(
    hdfs_cluster: Cluster, top: Place, run: Run, start: str
) -> None:
    start = start.format(web=hdfs_cluster.webhdfs_url.replace("http", "webhdfs"))
    put(top / "copy", {"a": b"first"})
    with top.hdfs.reopen((top / "src/a").path) as writer:
        writer.write(b" and flushed")
        writer.flush()
        run(f"distcp -update {start}@/src/a @/copy")
    assert contents(top / "copy") == {"a": b"first and flushed"}


@pytest.mark.soak
def test_checksums_are_compared_across_layouts(hdfs_cluster: Cluster, top: Place, run: Run) -> None:
    run("dfs -mkdir @/striped @/zone")
    hdfs_cluster.set_erasure_coding(f"{top.path}/striped", "XOR-2-1-1024k")
    run("key create k")
    run("crypto -createZone -keyName k -path @/zone")
    targets = {"small": "-Ddfs.blocksize=1m", "crc32": "-Ddfs.checksum.type=CRC32"}
    for name, option in (targets | {"striped": "", "zone": ""}).items():
        run(f"distcp {option} -update @/src @/{name}")
        assert "0 copied, 4 skipped" in run(f"distcp -update @/src @/{name}")
        put(top, {"src/sub/z": DATA[:-9] + name.encode().ljust(9)})
        assert "1 copied, 3 skipped" in run(f"distcp {option} -update @/src @/{name}")
        assert contents(top / name) == contents(top / "src")
    run("distcp -prbugpcaxte /.reserved/raw@ /.reserved/raw@-raw")
    assert described(top.at(f"{top.path}-raw")) == described(top)
    assert f"{top.path}-raw/zone" in run("crypto -listZones")
    assert "512CRC32\t" in run("dfs -checksum @-raw/crc32/a")
    put(top, {"zone/a": b"other"})
    for options, code, data in (("", 25, b"first"), ("-update -skipcrccheck", 0, b"other")):
        run(f"distcp {options} /.reserved/raw@/zone/a /.reserved/raw@-raw/zone", code)
        assert contents(top.at(f"{top.path}-raw/zone"))["a"] == data


def test_a_filter_judges_each_path_by_itself(top: Place, run: Run, tmp_path: Path) -> None:
    put(top / "in", {"a.tmp/b.tmp/kept": b"1", "a.tmp/c.tmp": b"", "locked.tmp/x": b""})
    run("dfs -chmod 700 @/in/locked.tmp")
    (tmp_path / "filters").write_text(r".*\.tmp")
    line = f"distcp -update -delete -filters {tmp_path}/filters @/in file://{tmp_path}/out"
    assert "1 copied" in run(line, HADOOP_USER_NAME="ann")
    (tmp_path / "out/a.tmp/extra").touch()
    assert "0 copied, 1 skipped" in run(line, HADOOP_USER_NAME="ann")
    assert sorted(one.name for one in (tmp_path / "out").rglob("*")) == ["a.tmp", "b.tmp", "kept"]


def test_the_dry_run_of_a_diff_obeys_the_filters(top: Place, run: Run, tmp_path: Path) -> None:
    hdfs, source = top.hdfs, (top / "src").path
    put(top, {"src/b.tmp": b"", "src/c.tmp": b"", "dst/a": FILES["a"]})
    for side in (source, (top / "dst").path):
        hdfs.snapshots.allow(side)
        hdfs.snapshots.create(side, "s1")
    hdfs.move(f"{source}/a", f"{source}/a.tmp")
    hdfs.move(f"{source}/b.tmp", f"{source}/b")
    hdfs.delete(f"{source}/c.tmp", False)
    hdfs.snapshots.create(source, "s2")
    (tmp_path / "filters").write_text(r".*\.tmp")
    for option in ("--dry-run", ""):
        line = f"distcp {option} -update -diff s1 s2 -filters {tmp_path}/filters @/src @/dst"
        assert "1 copied, 1 deleted" in run(line)
    assert contents(top / "dst") == {"b": b""}


def test_no_address_lets_a_copy_change_its_source(
    hdfs_cluster: Cluster, top: Place, run: Run
) -> None:
    before, address = described(top), str(hdfs_cluster.active.address)
    table = f"-Dfs.viewfs.mounttable.t.link./in=hdfs://{address}@"
    for alias in (
        f"hdfs://localhost:{address.rpartition(':')[2]}@",
        hdfs_cluster.webhdfs_url.replace("http", "webhdfs") + "@",
        "viewfs://t/in",
    ):
        assert "itself" in run(f"distcp {table} -overwrite -direct @/src {alias}/src", 255)
        assert "itself" in run(f"distcp {table} -update -append {alias}/src/a @/src/a", 255)
    assert described(top) == before


@pytest.mark.usefixtures("fuse")
def test_a_mount_is_another_address(
    hdfs_cluster: Cluster, top: Place, run: Run, tmp_path: Path
) -> None:
    with mounted(hdfs_cluster.env, str(top), tmp_path / "top"):
        assert "itself" in run(f"distcp -overwrite -direct file://{tmp_path}/top/src @/src", 255)
        assert "the source" in run(f"distcp -update -delete @/src file://{tmp_path}/top", 255)
    with mounted(hdfs_cluster.env, f"{top}/src/sub", tmp_path / "sub"):
        assert "the source" in run(f"distcp -update -delete file://{tmp_path}/sub @/src", 255)
        assert "itself" in run(f"distcp -update -delete @/src file://{tmp_path}/sub", 255)
    assert contents(top / "src") == FILES


@pytest.mark.usefixtures("network_namespaces")
@pytest.mark.parametrize(
    ("point", "line", "code"),
    [
        ("bound", "-update -delete @/bound @/tree", 255),
        ("bound", "-update -delete @/tree @/bound", 255),
        ("other/bound", "-update -delete @/tree @/other", 255),
        ("other/bound", "-update -delete @/other @/tree", 255),
        ("other/bound", "-update @/tree @/other", 0),
    ],
)
def test_a_bind_mount_is_another_address(tmp_path: Path, point: str, line: str, code: int) -> None:
    script = f"""mkdir -p tree/sub {point}; echo kept >tree/sub/file; mount --bind tree/sub {point}
        {shlex.join(map(str, HDFSD))} distcp {line.replace("@", f"file://{tmp_path}")} >log 2>&1
        echo $?; ls tree/sub"""
    assert shell(f"unshare -m sh -c {shlex.quote(script)}", tmp_path) == f"{code}\nfile\n"


def test_a_damaged_copy_never_gets_its_name(top: Place, monkeypatch: pytest.MonkeyPatch) -> None:
    write = HdfsHandle.write

    def damage(handle: HdfsHandle, chunks: Iterator[bytes], new: NewFile) -> None:
        write(handle, (chunk.replace(b"first", b"fir5t") for chunk in chunks), new)

    monkeypatch.setattr(HdfsHandle, "write", damage)
    Job(Request(rules=Rules(update=True)), [top / "src"], top / "dst", tally := Tally()).run()
    assert "Checksum mismatch" in tally.failure
    assert contents(top / "dst").keys() == FILES.keys() - {"a"}


def test_directories_beyond_the_remembered_size(
    top: Place, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tree_copy, "LISTED_MAX", 1)
    put(top / "dst", FILES | {"sub/extra": b"", "sub/zz/extra": b""})
    request = Request(rules=Rules(update=True), deletes=True)
    Job(request, [top / "src"], top / "dst", tally := Tally()).run()
    assert (tally.events, contents(top / "dst")) == ({"SKIP": 4, "DELETE": 2}, FILES)


@pytest.mark.parametrize("options", ["", "-atomic", "-update -diff s1 s2"])
def test_a_second_run_continues_a_killed_one(
    hdfs_cluster: Cluster, top: Place, run: Run, tmp_path: Path, options: str
) -> None:
    if "-diff" in options:
        run("dfs -mv @/src @/later")
        for side in ("src", "dst"):
            put(top / side, {"renamed": b"first", "a": b"deleted"})
            top.hdfs.snapshots.allow((top / side).path)
            top.hdfs.snapshots.create((top / side).path, "s1")
        top.hdfs.move(f"{top.path}/src/renamed", f"{top.path}/src/a", overwrite=True)
        run("dfs -mv @/later/sub @/later/empty @/src")
        run("dfs -createSnapshot @/src s2")
    line = f"distcp {options} {top}/src {top}/dst"
    slowly = [*line.split(), "-m", "1", "-bandwidth", "0.01"]

    def is_at_the_last_file() -> bool:
        try:
            names = [path for path, _ in top.walk() if not path.startswith("src")]
        except FileNotFound:
            return False  # The copy has just removed the directory in which it parks renamed files.
        return all(any(part in name for name in names) for part in ("[x]", "sub/.distcp.tmp"))

    with Process(slowly, tmp_path / "log", env=hdfs_cluster.env, fork=True) as process:
        process.wait_for("the last file", is_at_the_last_file)
    assert (top / ("dst" if options == "-atomic" else "dst/sub/z")).status() is None
    assert "1 copied, 3 skipped" in run(line)
    assert contents(top / "dst") == FILES


def test_a_copy_survives_a_failover(hdfs_cluster: Cluster, top: Place, tmp_path: Path) -> None:
    words = ["distcp", "-bandwidth", "1", f"{top}/src", f"{top}/dst"]
    with Process(words, tmp_path / "log", env=hdfs_cluster.env, fork=True) as process:
        process.wait_for("the first file", (top / "dst/a").status)
        hdfs_cluster.active.kill()
        assert process.wait() == 0, process.output()
    assert contents(top / "dst") == FILES
    hdfs_cluster.heal()


def test_random_differences_are_applied_and_undone(top: Place, run: Run) -> None:
    dice, source, target = random.Random(5), top / "src", top / "dst"
    change_at_random(source, dice, 30)
    run("distcp @/src @/dst")
    for number in range(4):
        for side in (source, target):
            top.hdfs.snapshots.allow(side.path)
            top.hdfs.snapshots.create(side.path, f"s{number}")
        change_at_random(source, dice, 25)
        run(f"distcp -update -append -diff s{number} . @/src @/dst")
        assert contents(target) == contents(source)
    run("distcp -update -rdiff . s1 @/dst @/dst")
    assert contents(target) == contents(source.in_snapshot("s1"))


def test_the_shell_knows_a_file_under_other_addresses(
    hdfs_cluster: Cluster, top: Place, run: Run
) -> None:
    web = hdfs_cluster.webhdfs_url.replace("http", "webhdfs")
    for root, options in ((f"hdfs://{hdfs_cluster.active.address}", "-f -d"), (web, "-f")):
        assert "are identical" in run(f"dfs -cp {options} @/src/sub/z {root}@/src/sub", 1)
    assert contents(top / "src") == FILES


def test_failures_are_listed(top: Place, run: Run, tmp_path: Path) -> None:
    (tmp_path / "good").write_text("good")
    (tmp_path / "broken\x1b").symlink_to("nowhere")
    os.mkfifo(tmp_path / "pipe")
    output = run(f"distcp -update file://{tmp_path} @/dst", 25)
    assert sorted(re.findall(r"^FAIL: \S+/(\S+) - ", output, re.M)) == ["broken\\x1b", "pipe"]
    run(f"distcp -update -i -log @/log file://{tmp_path} @/dst")
    assert contents(top / "dst") == {"good": b"good"}
    assert contents(top / "log")["part-m-00000"].count(b"FAIL: ") == 2


def test_dry_runs_and_refusals_change_nothing(hdfs_cluster: Cluster, top: Place, run: Run) -> None:
    put(top / "dst", {"a": b"fir", "extra": b""})
    before = described(top)
    output = run("distcp --dry-run -update -append -delete -p @/src @/dst")
    assert f"DELETE: {top}/dst/extra\n" in output
    assert "3 copied, 1 appended to, 1 deleted" in output
    assert "into itself" in run("distcp @/src @/src/sub", 255)
    web = hdfs_cluster.webhdfs_url.replace("http", "webhdfs")
    for root in ("", f"hdfs://{hdfs_cluster.active.address}", web):
        assert "would delete the source" in run(f"distcp -update -delete {root}@/src @", 255)
    assert 'No FileSystem for scheme "nothing"' in run("distcp @/src nothing://a/b", 25)
    assert described(top) == before


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_lists_from_windows(top: Place, run: Run, tmp_path: Path, encoding: str) -> None:
    (tmp_path / "list").write_text(f"{top}/src/a\r\n\r\n{top}/src/sub \r\n", encoding)
    (tmp_path / "filters").write_text(".*ü.*\r\n", encoding)
    run(f"distcp -f file://{tmp_path}/list -filters {tmp_path}/filters @/dst")
    assert list(contents(top / "dst")) == ["a", "sub/z"]


def test_a_local_name_that_the_locale_lacks_is_refused(run: Run, tmp_path: Path) -> None:
    (tmp_path / "list").write_text(f"file://{tmp_path}/ü\n", "utf-8")
    shown = run(f"distcp -f file://{tmp_path}/list @/dst", 25, LC_ALL="C", PYTHONUTF8="0")
    assert "use a UTF-8 locale" in shown


def test_patterns_with_umlauts_match_in_an_ascii_locale(run: Run, tmp_path: Path) -> None:
    (tmp_path / "src").mkdir()
    for name in ("a", "ü1"):
        (tmp_path / "src" / name).touch()
    (tmp_path / "filters").write_text(".*ü.*\n", "utf-8")
    in_ascii, here = partial(run, LC_ALL="C", PYTHONUTF8="0"), f"file://{tmp_path}"
    in_ascii(f"distcp -filters {tmp_path}/filters {here}/src {here}/dst")
    assert [path.name for path in (tmp_path / "dst").iterdir()] == ["a"]
    assert in_ascii(f"dfs -find {here}/src/?1 -iname Ü?").count(f"{here}/src/") == 1


def test_a_terminal_shows_the_time_left_despite_an_unreadable_directory(
    hdfs_cluster: Cluster, top: Place, run: Run
) -> None:
    (top / "src/sub/zz-private").handle.make_directory(0o700)
    run("dfs -chmod 777 @")
    ours, theirs = os.openpty()
    command = [*HDFSD, "distcp", "-bandwidth", "0.02", f"{top}/src", f"{top}/dst"]
    env = hdfs_cluster.env | {"TERM": "xterm", "HADOOP_USER_NAME": "alice"}
    with subprocess.Popen(command, stderr=theirs, env=env) as copy:
        os.close(theirs)
        shown = b""
        while not re.search(rb"4 files, [^\r]*%[^\r]*\d:\d\d:\d\d", shown):
            shown += os.read(ours, 4096)
        copy.terminate()
    os.close(ours)
    assert copy.returncode == 143

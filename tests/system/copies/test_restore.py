"""`hdfsd snapshots restore` on a real cluster. tests/unit/tools/snapshots has the races and the
rules."""

from __future__ import annotations

import os
import pty
import random
import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.protocol.wire.checksum import ChecksumType, ChunkChecksum
from hdfsd.testing import Cluster
from hdfsd.tools.copying.places import Place
from tests.support.distcp_runs import take_snapshot
from tests.support.real.commands import HDFSD, run_hdfsd
from tests.support.real.deployments import must
from tests.support.real.processes import Process
from tests.support.real.trees import contents, put, root_of
from tests.support.restore_runs import aside, everything, give, set_acl, set_policy, set_xattr

pytestmark = pytest.mark.system

HDFS_CLUSTER = {"kms": True, "journalnodes": 1}
DATA = random.Random(1).randbytes(5 << 19)
FILES = {"a": b"first", "empty": b"", "sub/[x]* ü%20": b"odd", "sub/z": DATA}
STRIPES = "XOR-2-1-1024k"
Run = Callable[..., str]


@pytest.fixture(scope="module")
def keys(hdfs_cluster: Cluster) -> None:
    for name in ("outer", "inner"):
        must(hdfs_cluster, "key", "create", name)


@pytest.fixture
def top(hdfs_cluster: Cluster, tmp_path: Path) -> Iterator[Place]:
    """Yields the path `t` in a new directory of the superuser, to which everybody may write."""
    with root_of(hdfs_cluster.conf_dir) as root:
        (root / tmp_path.name).handle.make_directory()
        root.hdfs.set_mode(f"/{tmp_path.name}", 0o777)
        yield root / tmp_path.name / "t"


@pytest.fixture
def run(hdfs_cluster: Cluster, top: Place) -> Run:
    """Returns a function that runs a command line, in which @ stands for `top`."""

    def run(line: str, code: int = 0, user: str | None = None) -> str:
        env = hdfs_cluster.user(user).env if user else hdfs_cluster.env
        done = run_hdfsd(*line.replace("@", top.path).split(), env=env)
        assert done.returncode == code, (done.stderr + done.stdout).decode()
        return (done.stderr + done.stdout).decode()

    return run


def lose(top: Place, part: str = "") -> dict[str, object]:
    """Takes a snapshot, deletes the tree or a part of it, and returns what the tree had."""
    before = everything(top)
    take_snapshot("s", top.parent)
    (top / part).handle.delete()
    return before


def make_zone(run: Run, place: Place, key: str) -> None:
    place.handle.make_directory()
    run(f"crypto -createZone -keyName {key} -path {place.path}")


def test_a_user_gets_a_tree_back(hdfs_cluster: Cluster, top: Place, run: Run) -> None:
    put(top, FILES)
    hdfs_cluster.set_erasure_coding(f"{top.path}/sub", STRIPES)
    put(top, {"sub/striped": DATA})
    set_acl(top / "sub", "user:bob:r-x,default:user:eve:rwx")
    set_xattr(top / "a", "user.x")
    set_policy(top / "a", "WARM")
    give(top, "ann")
    before = lose(top)
    assert "\ns  " in run("snapshots versions @", user="ann")
    assert "5 files restored, 2 directories restored;" in run("snapshots restore @", user="ann")
    assert everything(top) == before

    put(top, {"sub/striped": DATA[:-1] + b"!"})
    assert "sub/striped - its content differs" in run("snapshots restore @", 1, "ann")
    run("snapshots restore @ --overwrite")
    assert everything(top) == before


@pytest.mark.usefixtures("keys")
def test_nothing_comes_back_as_clear_text(top: Place, run: Run) -> None:
    make_zone(run, top, "outer")
    make_zone(run, top / "nested", "inner")
    put(top, {"sub/a": b"secret", "nested/b": b"more secret"})
    give(top, "ann")
    before = lose(top, "sub")
    run("snapshots restore @/sub/a", user="ann")
    assert everything(top)["sub/a"] == before["sub/a"]
    assert "only into an encryption zone" in run("snapshots restore @/sub/a --to @-plain/a", 1)

    (top / "nested").handle.delete()
    put(top, {"nested/new": b"under the outer key"})
    assert "zone with the key inner" in run("snapshots restore @ --exact", 1, "ann")

    top.handle.delete()
    assert "zone with the key outer" in run("snapshots restore @/sub/a", 1, "ann")
    assert "/t - a zone, which needs an administrator" in run("snapshots restore @ --dry-run")
    assert not top.parent.hdfs.children(top.parent.path)
    run("snapshots restore @")
    assert everything(top) == before
    put(top, {"nested/b": b"newer"})
    output = run("snapshots restore @ --exact")
    assert contents(aside(output, top / "nested")) == {"b": b"newer"}
    assert "keyName: inner" in run("crypto -getFileEncryptionInfo -path @/nested/b")


@pytest.mark.soak
@pytest.mark.usefixtures("keys")
def test_a_superuser_who_may_not_decrypt(hdfs_cluster: Cluster, top: Place, run: Run) -> None:
    def set_acls(text: str) -> None:
        with hdfs_cluster["kms"].stop():
            acls.write_text(text)

    make_zone(run, top, "outer")
    put(top, FILES)
    before, acls = lose(top), hdfs_cluster.directory / "conf/kms/kms-acls.xml"
    usual = acls.read_text()
    denial = "<property><name>hadoop.kms.blacklist.DECRYPT_EEK</name><value>*</value></property>"
    set_acls(usual.replace("</configuration>", f"{denial}</configuration>"))
    try:
        assert "4 files restored" in run("snapshots restore @")
        assert "0 files restored, 4 unchanged;" in run("snapshots restore @")
        (top / "a").handle.delete()
        top.hdfs.set_mode(top.path, 0o777)
        assert "DECRYPT_EEK" in run("snapshots restore @/a", 1, "ann")
        run("snapshots restore @ --overwrite")
    finally:
        set_acls(usual)
    assert everything(top) == before


@pytest.mark.parametrize(
    "ending", [signal.SIGKILL, pytest.param(signal.SIGTERM, marks=pytest.mark.soak)]
)
def test_a_second_run_continues(
    hdfs_cluster: Cluster, top: Place, run: Run, tmp_path: Path, ending: signal.Signals
) -> None:
    def names() -> list[str]:
        return [path for path, _ in top.walk()]

    put(top, FILES)
    before, words = lose(top), ["snapshots", "restore", top.path]
    with ExitStack() as stack:
        for datanode in hdfs_cluster.datanodes:
            stack.enter_context(datanode.freeze())
        process = Process(words, tmp_path / "log", env=hdfs_cluster.env, fork=True)
        with process:
            process.wait_for("an unfinished tree", lambda: {"empty", "sub"} <= set(names()))
            process.signal(ending)
            assert process.wait() != 0
    assert "sub/z" not in names()
    run("snapshots restore @")
    assert everything(top) == before


@pytest.mark.soak
def test_the_named_quotas_suffice(top: Place, run: Run) -> None:
    put(top, {str(number): b"ten bytes." for number in range(40)})
    set_policy(top.parent, "HOT")
    status, data = top.hdfs.status(f"{top.path}/0"), top.parent.path
    before = lose(top)
    needed = (800 + status.block_size) * status.replication
    for quota in ("", "-storageType DISK"):
        run(f"dfsadmin -setSpaceQuota {needed - 1} {quota} {data}")
        assert f"must be at least {needed}." in run("snapshots restore @", 1)
        assert top.status() is None
        run(f"dfsadmin -setSpaceQuota {needed} {quota} {data}")
    run("snapshots restore @")
    assert everything(top) == before


def test_a_file_that_is_open_comes_back_with_its_flushed_bytes(top: Place, run: Run) -> None:
    new = NewFile(FLAGS["CREATE"], 0o644, 0o644, block_size=1 << 20)
    with top.hdfs.create(f"{top.path}/log", new) as writer:
        writer.write(DATA)
        writer.flush()
        take_snapshot("s", top.parent)
        writer.write(b"later")
        writer.flush()
        assert "OPEN: " in run("snapshots restore @ --to @-copy")
        top.handle.delete()
        run("snapshots restore @")
        writer.abandon()
    for restored in (top.at(f"{top.path}-copy"), top):
        assert (contents(restored) == {"log": DATA + b"later"}) is True


def test_a_file_keeps_its_kind_of_checksums(top: Place, run: Run) -> None:
    def checksum() -> object:
        return top.hdfs.checksum(f"{top.path}/a")

    kind = ChunkChecksum(ChecksumType.CRC32, 1024)
    (top / "a").handle.write(iter([DATA]), NewFile(FLAGS["CREATE"], 0o644, 0o644, checksum=kind))
    before = checksum()
    lose(top, "a")
    run("snapshots restore @")
    assert checksum() == before
    put(top, {"a": DATA})
    assert "kind of checksums; --overwrite" in run("snapshots restore @", 1)
    run("snapshots restore @ --overwrite")
    assert checksum() == before


@pytest.mark.soak
def test_a_disabled_policy_is_named(hdfs_cluster: Cluster, top: Place, run: Run) -> None:
    top.handle.make_directory()
    hdfs_cluster.set_erasure_coding(top.path, STRIPES)
    put(top, {"a": DATA})
    before = lose(top, "a")
    run(f"ec -disablePolicy -policy {STRIPES}")
    try:
        run("snapshots restore @")
        assert everything(top)["a"] == before["a"]
        top.handle.delete()
        assert f"/t/a - erasure coding policy {STRIPES}" in run("snapshots restore @", 1)
        assert contents(top) == {"a": DATA}
    finally:
        run(f"ec -enablePolicy -policy {STRIPES}")


@pytest.mark.soak
def test_a_terminal_shows_the_progress(hdfs_cluster: Cluster, top: Place) -> None:
    put(top, FILES)
    lose(top)
    screen, terminal = pty.openpty()
    command, shown = [*HDFSD, "snapshots", "restore", top.path], b""
    with subprocess.Popen(command, stderr=terminal, env=hdfs_cluster.env | {"TERM": "xterm"}):
        os.close(terminal)
        with open(screen, "rb", buffering=0) as reader, suppress(OSError):
            while chunk := reader.read(4096):
                shown += chunk
    assert "━".encode() in shown
    assert contents(top) == FILES

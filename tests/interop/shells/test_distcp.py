"""Hadoop's DistCp and hdfsd's give the same trees and exit codes. The cluster is Hadoop's, so the
mirror and the mount are tried on it too."""

from __future__ import annotations

import os
import random
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.base.snapshot_policy import Policy
from hdfsd.client.acl_texts import parse_acl_spec
from hdfsd.client.new_file import NewFile
from hdfsd.protocol.wire.messages import xattr
from hdfsd.tools.copying.places import Place
from hdfsd.tools.mirror.state import DAY_MS
from hdfsd.tools.mirror.target import now_ms
from hdfsd.tools.snapshots import schedule
from hdfsd.tools.snapshots.policy import stored_policy
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.support.distcp_runs import take_snapshot
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mounts import mounted, shell
from tests.support.real.trees import change_at_random, contents, described, put, root_of
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak]

DISTCP = "org.apache.hadoop.tools.DistCp"
OLD_MS = 1_000_000_000_000
LINES = (
    "-prbugpcaxt @/src @/new",
    "-update -append -delete -filters filters @/src @/dst",
    "-update -diff s1 s2 @/src @/copy",
    "@/src @/new",
    "@/src @/dst",
    "@/src/* @/dst",
    "@/src @/other @/new",
    "@/src/a @/new/file",
    "@/src/a @/dst",
    "@/src/sub/x.tmp @/dst/sub",
    "@/src/a @/dst/extra",
    "-update -p @/src @/other @/dst",
    "-update -pugp -updateRoot @/src @/dst",
    "-update -skipcrccheck -m 2 -bandwidth 5 @/src @/dst",
    "-overwrite -delete -direct @/src @/dst",
    "-atomic -tmp @/other @/src @/new",
    "-pp -filters filters @/src @/new",
    "-f @/list @/new",
    "-update -rdiff s2 s1 @/src @/src",
    "-update -diff s2 s1 @/src @/copy",
    "-update -diff s1 s2 @/src @/src",
    "-atomic @/src @/dst",
    "-update @/src @/dst @/new",
    "@/missing @/new",
    "@/src @/dst/a",
    "-delete @/src @/dst",
    "-pa @/src file:///dev/null/none",
    "-px @/src file:///dev/null/none",
)
SKIPPING = ("@/src/* @/dst", "@/src/a @/dst")
"""The lines with which Hadoop leaves a file that has other bytes, and still succeeds."""


@pytest.fixture(scope="module")
def conf(module_hadoop: Hadoop) -> Iterator[Path]:
    settings = {
        "hadoop.tmp.dir": str(module_hadoop.root / "tmp"),
        "dfs.client.block.write.locateFollowingBlock.initial.delay.ms": "20",
        "dfs.client.block.write.locateFollowingBlock.retries": "12",
        "dfs.client.block.write.replace-datanode-on-failure.policy": "NEVER",
        "dfs.namenode.heartbeat.recheck-interval": "300000",
    }
    kinds = {"jn1": HDFSD, "nn1": HADOOP, "dn1": HADOOP}
    with MixedCluster(module_hadoop, kinds, settings, tuning={}) as cluster:
        cluster.launch_all(HDFSD)
        must(cluster.conf, "haadmin -transitionToActive --forceactive nn1")
        with root_of(cluster.conf) as root:
            wait_for("the DataNode", lambda: root.hdfs.capacity().remaining)
        yield cluster.conf


@pytest.fixture
def top(conf: Path, tmp_path: Path) -> Iterator[Place]:
    with root_of(conf) as root:
        yield root / tmp_path.name


def must(conf: Path, line: str) -> str:
    return output_of(run_hdfsd("--config", str(conf), *line.split()))


def prepare(top: Place, *, with_snapshots: bool) -> None:
    hdfs, source = top.hdfs, (top / "src").path
    files = {"a": b"first", "sub/grown": b"12345", "sub/x.tmp": b"", "skip.tmp/in": b""}
    files |= {"all.tmp/x.tmp": b"", "skip.tmp/deep.tmp/in": b""}
    put(top / "src", files)
    put(top / "dst", {"a": b"FIRST", "sub/grown": b"12", "extra": b"", "sub/x.tmp": b""})
    put(top, {"dst/skip.tmp/extra": b""})
    put(top, {"other/o": b"", "list": f"{top}/src/sub\n{top}/other/o\n".encode()})
    if with_snapshots:
        put(top / "copy", files)
        for side in (source, (top / "copy").path):
            hdfs.snapshots.allow(side)
            hdfs.snapshots.create(side, "s1")
        hdfs.move(f"{source}/sub", f"{source}/moved")
        hdfs.append(f"{source}/moved/grown", iter([b"6"]), False)
        hdfs.delete(f"{source}/skip.tmp", True)
        put(top / "src", {"sub/new": b"new"})
        hdfs.move(f"{source}/a", f"{source}/sub/a")
        hdfs.snapshots.create(source, "s2")
        return
    with hdfs.create(f"{source}/blocks", NewFile(1, 0o600, 0o600, True, 2, 1024)) as writer:
        writer.write(bytes(1500))
    for path in (source, f"{source}/sub", f"{source}/a"):
        hdfs.set_owner(path, "ann", "staff")
        # If bob had more rights than the group, Hadoop's `-p` would pass them on to the group.
        entry = "user:bob:r--" if path.endswith("/a") else "user:bob:r-x"
        hdfs.attributes.modify_acl(path, parse_acl_spec(entry, with_permissions=True))
        hdfs.attributes.set_xattr(path, xattr.XAttrProto(namespace="USER", name="x", value=b"1"))
        hdfs.set_times(path, OLD_MS, -1)


@pytest.mark.parametrize("line", LINES)
def test_both_tools_agree(module_hadoop: Hadoop, conf: Path, top: Place, line: str) -> None:
    (module_hadoop.root / "filters").write_text(".*\\.tmp\n")
    results, errors = [], b""
    for tool in (HADOOP, HDFSD):
        prepare(own := top / tool, with_snapshots="diff" in line)
        words = line.replace("@", own.path).split()
        if tool == HADOOP:
            staging = f"-Dmapreduce.jobtracker.staging.root.dir={module_hadoop.root}/staging"
            # Without this key, Hadoop fails on a file whose copy has another block size.
            composite = "-Ddfs.checksum.combine.mode=COMPOSITE_CRC"
            done = module_hadoop.run(conf, DISTCP, staging, composite, *words)
        else:
            done = run_hdfsd("--config", str(conf), "distcp", *words, cwd=module_hadoop.root)
        (own / "list").handle.delete()
        old = [path for path, status in own.walk() if status.modified_ms == OLD_MS]
        tree = described(own, times_before_ms=OLD_MS + 1)
        results.append(tree | {"exit code": done.returncode, "old": old})
        errors += done.stderr[-1500:]
    expected = results[0] | ({"exit code": 25} if line in SKIPPING else {})
    assert results[1] == expected, errors.decode()


def test_a_mirror_of_hadoop(conf: Path, top: Place) -> None:
    """With Hadoop's defaults, the open file grows in the snapshot, and no report mentions that."""
    source, target, dice = top / "src", top / "dst", random.Random(2)
    once = f"mirror --once {source} {target}"
    with top.hdfs.create(f"{source.path}/open", NewFile(1, 0o644, 0o644)) as writer:
        writer.write(b"begun")
        writer.flush()
        must(conf, once)
        assert contents(target) == {"open": b"begun"}
        writer.write(b" and")
        writer.flush(sync=True)
        must(conf, once)
        assert contents(target) == {"open": b"begun and"}
        writer.write(b" ended")
    must(conf, once)
    assert contents(target) == {"open": b"begun and ended"}
    top.hdfs.truncate(f"{source.path}/open", 0)
    top.hdfs.append(f"{source.path}/open", iter([b"the same length"]), False)
    must(conf, once)
    assert contents(target) == {"open": b"the same length"}
    for _ in range(4):
        change_at_random(source, dice, 25)
        must(conf, once)
        assert described(target) == described(source)
    change_at_random(target, dice, 10)
    must(conf, f"mirror promote {target}")
    assert described(target) == described(source)

    must(conf, back := f"mirror --once {target} {source}")
    killed = top.hdfs.create(f"{target.path}/killed", NewFile(1, 0o644, 0o644))
    killed.write(b"flushed")
    killed.flush()
    killed.disconnect()
    for line in (back, f"mirror promote {source}", once):
        must(conf, line)
    assert contents(source)["killed"] == b"flushed"
    assert described(target) == described(source)


def test_a_diff_has_what_hadoop_does_not_report(conf: Path, top: Place) -> None:
    source, target, hdfs = top / "src", top / "dst", top.hdfs
    put(source, {"rewritten": b"old"})
    with hdfs.create(f"{source.path}/open", NewFile(1, 0o644, 0o644)) as writer:
        writer.write(b"grown in the snapshot")
        writer.flush()
        take_snapshot("s1", source)
        must(conf, f"distcp {source.in_snapshot('s1')} {target}")
        take_snapshot("s1", target)
    hdfs.truncate(f"{source.path}/rewritten", 0)
    hdfs.append(f"{source.path}/rewritten", iter([b"new"]), False)
    take_snapshot("s2", source)
    must(conf, f"distcp -update -diff s1 s2 {source} {target}")
    assert contents(target) == {"rewritten": b"new", "open": b"grown in the snapshot"}


def test_a_mirror_of_hadoop_with_a_policy_on_each_side(conf: Path, top: Place) -> None:
    source, target, dice = top / "src", top / "dst", random.Random(3)
    for side, policy in ((source, "--hourly 2"), (target, "--daily 1")):
        side.handle.make_directory()
        must(conf, f"snapshots keep {side} {policy}")
    policies = [stored_policy(side) for side in (source, target)]
    for days in range(1, 6):
        change_at_random(source, dice, 15)
        for side, stored in zip((source, target), policies, strict=True):
            schedule.run(side, Policy.decoded(stored), now_ms() + days * DAY_MS, print)
        change_at_random(source, dice, 15)
        must(conf, f"mirror --once {source} {target}")
        assert contents(target) == contents(source)
    assert [stored_policy(side) for side in (source, target)] == policies


@pytest.mark.usefixtures("fuse")
def test_a_mount_of_hadoop(conf: Path, top: Place, tmp_path: Path) -> None:
    top.handle.make_directory()
    with mounted(os.environ, str(top), tmp_path / "top", f"conf={conf},dfs.blocksize=1m"):
        script = """mkdir d; head -c 2M /dev/zero >d/large; sync d/large
            echo old >d/f; echo one >d/f; echo two >>d/f; cp -a d e
            printf O | dd of=e/f conv=notrunc,fsync status=none; mv e/f g; rm -r d e; cat g"""
        assert shell(script, tmp_path / "top") == "One\ntwo\n"
        with (
            mounted(os.environ, str(top), other := tmp_path / "other", f"conf={conf}"),
            open(tmp_path / "top/g", "r+b", 0) as held,
        ):
            shell("mv g rotated; echo new >g", other)
            held.write(b"ONE")
    assert contents(top) == {"rotated": b"ONE\ntwo\n", "g": b"new\n"}

"""`hdfsd snapshots versions` on a NameNode in memory."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from hdfsd.tools.snapshots.versions import snapshots_in
from tests.support.distcp_runs import build, take_snapshot, tree_of
from tests.support.fakes.memory_clusters import MemoryClusters, memory_clusters
from tests.support.restore_runs import set_xattr, snapshots


@pytest.fixture
def world() -> Iterator[MemoryClusters]:
    """Yields a cluster whose snapshots have names that sort against their times."""
    with memory_clusters() as world:
        data = world.place("/data")
        for name, files in {
            "z": {"t/sub/a": b"one", "t/b": b""},
            "y": {"other": b""},
            "x": {"t/sub/a": b"two"},
            "w": {},
        }.items():
            build(data, dict(files))
            take_snapshot(name, data)
        yield world


def versions(path: str) -> list[str]:
    found = json.loads(snapshots(f"versions {path} --json"))["versions"]
    return ["".join(one["snapshots"]) + "*" * one["current"] for one in found]


@pytest.mark.parametrize("user", ["hdfs", "eve"])
def test_equal_states_are_one_version(world: MemoryClusters, user: str) -> None:
    world.user = user
    assert versions("/data/t") == versions("/data/t/sub/a") == ["wx*", "yz"]
    assert versions("/data/t/b") == ["wxyz*"]
    assert versions("/data") == ["wx*", "y", "z"]


def test_a_deleted_path_has_versions(world: MemoryClusters) -> None:
    set_xattr(world.place("/data/t/b"), "user.x")
    take_snapshot("v", world.place("/data"))
    world.place("/data/t").handle.delete()
    take_snapshot("u", world.place("/data"))
    assert versions("/data/t/sub") == versions("/data/t/sub/a") == ["vwx", "yz"]
    assert versions("/data/t/b") == ["v", "wxyz"]
    assert "no snapshot of /data has /data/never" in snapshots("versions /data/never", 1)


def test_a_printed_time_finds_its_snapshot(world: MemoryClusters) -> None:
    _, _, older = snapshots("versions /data/t/sub/a").splitlines()
    name, taken, count, mode, _, size, _ = older.split()
    assert (name, count, mode, size) == ("y", "2", "-rw-r--r--", "3")
    assert "snapshot y of" in snapshots(f"restore /data/t/sub/a --at {taken} --to /old/a")
    assert tree_of(world.place("/old")) == {"a": b"one"}


def test_a_snapshot_that_the_user_may_not_enter_is_named(
    world: MemoryClusters, caplog: pytest.LogCaptureFixture
) -> None:
    world.place("/").hdfs.set_mode("/data/t", 0o700)
    take_snapshot("v", world.place("/data"))
    world.user = "eve"
    assert versions("/data/t/b") == ["wxyz"]
    assert "the snapshot v is left out" in caplog.text


def test_a_directory_shows_its_files_and_their_changes(world: MemoryClusters) -> None:
    data = world.place("/data")
    (data / "t/sub").handle.delete()
    build(data, {"t/new": b"12345", "t/b": b"1"})
    take_snapshot("v", data)
    newest, older, first = json.loads(snapshots("versions /data/t --json"))["versions"]
    assert newest["contents"] == {
        "files": 2,
        "bytes": 6,
        "added": 1,
        "changed": 1,
        "deleted": 2,
        "partial": False,
        "first_paths": {"added": ["new"], "changed": ["b"], "deleted": ["sub"]},
    }
    assert (older["contents"]["first_paths"]["changed"], first["contents"]["files"]) == (
        ["sub/a"],
        2,
    )
    assert "1 added (new); 1 changed (b); 2 deleted (sub)" in snapshots("versions /data/t")
    lines = snapshots("versions /d*/t/{n,s}* --json").splitlines()
    assert [json.loads(line)["path"] for line in lines] == ["/data/t/new", "/data/t/sub"]


def test_a_renamed_snapshot_stays_as_old_as_it_was(world: MemoryClusters) -> None:
    world.place("/").hdfs.snapshots.rename("/data", "y", "k")
    assert versions("/data/t") == ["wx*", "kz"]


def test_a_snapshot_that_hadoop_has_marked_as_deleted_is_left_out(world: MemoryClusters) -> None:
    marked = snapshots_in(world.place("/data"))[0]
    world.place("/").hdfs.snapshots.rename("/data", "w", f"w#{marked.id}")
    assert versions("/data/t") == ["x*", "yz"]

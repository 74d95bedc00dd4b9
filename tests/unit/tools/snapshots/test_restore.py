"""`hdfsd snapshots restore` on a NameNode in memory, with races, faults and other users."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import count
from typing import Any

import pytest

from hdfsd.base.errors import SafeModeFault
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.copying.attributes import xattrs_of
from hdfsd.tools.copying.handles import plain_file
from hdfsd.tools.copying.places import Place
from tests.support.distcp_runs import Tree, build, take_snapshot, tree_of
from tests.support.fakes.memory_clusters import SUPERUSER, MemoryClusters, memory_clusters
from tests.support.restore_runs import (
    aside,
    everything,
    give,
    set_acl,
    set_policy,
    set_xattr,
    snapshots,
)

TREE: Tree = {"a": b"first", "sub": None, "sub/b": b"second", "sub/empty": b"", "void": None}
BLOCK_BYTES = 128 << 20


@pytest.fixture
def world() -> Iterator[MemoryClusters]:
    with memory_clusters() as world:
        yield world


@pytest.fixture
def top(world: MemoryClusters) -> Place:
    """Returns /data/t, which has TREE and belongs to ann. Everybody may write to /data."""
    build(top := world.place("/data/t"), TREE)
    give(top, "ann")
    top.hdfs.set_mode("/data", 0o777)
    return top


def lose(top: Place) -> dict[str, object]:
    """Takes the snapshot `s`, deletes the tree, and returns what it had."""
    before = everything(top)
    take_snapshot("s", top.at("/data"))
    top.handle.delete()
    return before


def decorate(top: Place) -> None:
    set_acl(top / "sub", "user:bob:r-x,default:user:eve:rwx")
    set_acl(top / "a", "user:bob:rw-")
    set_xattr(top / "sub", "user.x")
    set_xattr(top / "sub/b", "user.y")
    set_policy(top / "sub", "WARM")
    set_policy(top / "a", "HOT")
    top.hdfs.set_replication("/data/t/a", 2)
    for path, mode in {"sub/b": 0o400, "sub": 0o550, "void": 0o1777}.items():
        top.hdfs.set_mode((top / path).path, mode)


def once_before(world: MemoryClusters, wanted: str, act: Callable[[], object]) -> None:
    """Lets another client act just before the next call of a method."""

    def hook(authority: str, method: str, request: Any) -> None:
        if method == wanted:
            world.before_call = lambda *_: None
            act()

    world.before_call = hook


def set_quota(place: Place, names: int = -1, space: int = -1) -> None:
    request = client_namenode.SetQuotaRequestProto(
        path=place.path, namespaceQuota=names % (1 << 64), storagespaceQuota=space % (1 << 64)
    )
    place.hdfs.call_active("setQuota", request)


@pytest.mark.parametrize("cuts", [pytest.param(1, marks=pytest.mark.soak), 4])
def test_all_comes_back_wherever_a_run_is_cut_off(
    world: MemoryClusters, top: Place, cuts: int
) -> None:
    decorate(top)
    before = lose(top)
    set_acl(top.parent, "default:user:mallory:rwx")
    for changes in count(0, cuts):
        with world.cut_after(changes):
            output = snapshots("restore /data/t", None)
        for path, data in tree_of(top).items():
            assert ".tmp." in path or TREE[path] == data
        snapshots("restore /data/t")
        assert everything(top) == before
        top.handle.delete()
        if "bytes written." in output:
            break
    assert changes > 20


def test_a_snapshot_of_an_unfinished_restore_is_not_chosen(
    world: MemoryClusters, top: Place
) -> None:
    before = lose(top)
    with world.cut_after(3):
        assert "restore this path with --at=s." in snapshots("restore /data/t", 1)
    take_snapshot("later", top.parent)
    assert "from the snapshot s of " in snapshots("restore /data/t")
    assert everything(top) == before


def test_a_users_own_mode_1700_is_no_unfinished_restore(top: Place) -> None:
    take_snapshot("open", top.parent)
    top.hdfs.set_mode(top.path, 0o1700)
    (top / "a").handle.delete()
    for path, code in (("/data/t/a", 0), ("/data/t", 1)):
        snapshots(f"restore {path}", code)
        assert top.hdfs.status(top.path).mode == 0o1700
    build(top, {"a": b"newer"})
    before = lose(top)
    assert "from the snapshot s of " in snapshots("restore /data/t")
    assert everything(top) == before


def test_a_second_restore_may_tidy_up_meanwhile(world: MemoryClusters, top: Place) -> None:
    def tidy() -> None:
        (partial,) = (path for path in tree_of(top) if ".tmp." in path)
        (top / partial).handle.delete()

    take_snapshot("s", top.parent)
    (top / "a").handle.delete()
    once_before(world, "rename2", tidy)
    snapshots("restore /data/t")
    assert tree_of(top) == TREE


def test_safe_mode_stops_the_run_and_leaves_it_unfinished(
    world: MemoryClusters, top: Place
) -> None:
    def refuse(authority: str, method: str, request: Any) -> None:
        if method == "create":
            raise SafeModeFault("Name node is in safe mode.")

    decorate(top)
    before = lose(top)
    world.user, world.before_call = "ann", refuse
    assert snapshots("restore /data/t", 1).count("is in safe mode") == 1
    world.before_call = lambda *_: None
    snapshots("restore /data/t")
    assert everything(top) == before


def test_a_user_restores_and_learns_what_was_not_kept(world: MemoryClusters, top: Place) -> None:
    decorate(top)
    top.hdfs.set_owner("/data/t/a", "bob", "staff")
    expected = lose(top)
    world.user = "ann"
    for option in ("", "--overwrite"):
        output = snapshots(f"restore /data/t {option}", 1)
        assert "NOT KEPT: /data/t/a - group staff, owner bob; a superuser's --overwrite" in output
    assert everything(top) | {"a": None} == expected | {"a": None}
    assert tree_of(top) == TREE
    world.user = SUPERUSER
    snapshots("restore /data/t --overwrite")
    assert everything(top) == expected


def test_a_user_reads_nothing_new(world: MemoryClusters, top: Place) -> None:
    top.hdfs.set_mode("/data/t/a", 0o600)
    top.hdfs.set_mode("/data/t/sub", 0o700)
    lose(top)
    world.user = "eve"
    output = snapshots("restore /data/t --to /data/mine", 1)
    assert output.count("Permission denied") == 2
    assert tree_of(top.at("/data/mine")) == {"void": None}
    assert "Permission denied" in snapshots("restore /data/t/sub/b", 1)


def test_what_differs_is_left_alone_unless_overwritten(world: MemoryClusters, top: Place) -> None:
    take_snapshot("s", top.parent)
    before, old = everything(top), top.hdfs.status("/data/t/a")
    build(top, {"a": b"other", "new": b"stays"})
    top.hdfs.set_times("/data/t/a", old.modified_ms, -1)
    top.hdfs.set_mode("/data/t/sub/b", 0o666)
    top.hdfs.set_mode("/data/t/void", 0o700)
    (top / "sub/empty").handle.delete()

    changes = world.changes
    planned = snapshots("restore /data/t --overwrite --dry-run")
    assert "COPY: /data/t/a - replaces" in planned
    assert "UPDATE: /data/t/sub/b - mode 644" in planned
    assert "COPY: /data/t/sub/empty\n" in snapshots("restore /data/t --dry-run", 1)
    assert world.changes == changes

    output = snapshots("restore /data/t", 1)
    assert "DIFFERS: /data/t/a - its content differs" in output
    assert "DIFFERS: /data/t/sub/b - the snapshot has other attributes: mode 644" in output
    assert "DIFFERS: /data/t/void - the snapshot has other attributes: mode 755" in output
    assert tree_of(top) == TREE | {"a": b"other", "new": b"stays"}
    assert tree_of(aside(snapshots("restore /data/t --overwrite"), top)) == {"a": b"other"}
    after = everything(top)
    assert after.pop("new")
    assert after == before
    assert "Nothing was missing" in snapshots("restore /data/t")


@pytest.mark.parametrize("listed_max", [1, 100])
def test_entries_that_the_snapshot_lacks_stay_and_are_reported(
    top: Place, listed_max: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hdfsd.tools.snapshots.restore_walks.LISTED_MAX", listed_max)
    take_snapshot("s", top.parent)
    (top / "a").handle.delete()
    build(top, newer := {"0": b"new", "sub": None, "sub/c": b"new", "\u00e4": None})
    listed = snapshots("restore /data/t --dry-run").splitlines()
    assert sorted(line for line in listed if line.startswith("NEWER")) == [
        f"NEWER: /data/t/{name}" for name in ("0", "sub/c", "\u00e4")
    ]
    output = snapshots("restore /data/t")
    assert "3 newer" in output
    assert "stay beside the restored ones" in output
    assert tree_of(top) == TREE | newer


def test_a_file_that_was_rewritten_in_place_or_is_open_differs(top: Place) -> None:
    take_snapshot("s", top.parent)
    old = top.hdfs.status("/data/t/a")
    top.hdfs.truncate("/data/t/a", 0)
    top.hdfs.append("/data/t/a", iter([b"other"]), False)
    top.hdfs.set_times("/data/t/a", old.modified_ms, -1)
    with top.hdfs.reopen("/data/t/sub/b") as writer:
        writer.write(b"flushed")
        assert "/data/t/a - its content differs" in snapshots("restore /data/t", 1)
        assert "/data/t/sub/b - it has a writer" in snapshots("restore /data/t --exact", 1)
    assert tree_of(top) == TREE | {"sub/b": b"secondflushed"}


@pytest.mark.parametrize(("data", "code"), [(b"theirs", 1), (b"first", 0)])
def test_a_concurrent_writer_keeps_its_file(
    world: MemoryClusters, top: Place, data: bytes, code: int
) -> None:
    give(top, SUPERUSER)
    take_snapshot("s", top.parent)
    (top / "a").handle.delete()
    once_before(world, "rename2", lambda: (top / "a").handle.write(iter([data]), plain_file(0o22)))
    snapshots("restore /data/t/a", code)
    assert tree_of(top) == TREE | {"a": data}


def test_another_kind_of_entry_is_moved_aside(top: Place) -> None:
    before = lose(top)
    build(top, other := {"a": None, "sub": b"a file", "void": None})
    output = snapshots("restore /data/t", 1)
    assert "DIFFERS: /data/t/a - it is a directory, but was a file" in output
    assert "DIFFERS: /data/t/sub - it is a file" in snapshots("restore /data/t/sub/b", 1)
    assert tree_of(top) == other
    output = snapshots("restore /data/t --overwrite")
    assert tree_of(aside(output, top)) == {"a": None, "sub": b"a file"}
    assert everything(top) == before


def test_links_are_named_and_never_replaced(world: MemoryClusters, top: Place) -> None:
    def link(path: str) -> None:
        namespace = world.cluster("east").state.namespace
        owner = ops.PermissionStatus("ann", "staff", 0o777)
        apply(namespace, ops.SymlinkOp(namespace.last_inode_id + 1, path, "/there", 1, 1, owner))

    link("/data/t/kept")
    link("/data/t/lost")
    take_snapshot("s", top.parent)
    top.hdfs.delete("/data/t/lost", False)
    top.hdfs.delete("/data/t/sub/empty", False)
    link("/data/t/sub/empty")
    output = snapshots("restore /data/t --overwrite", 1)
    assert "FAIL: /data/t/lost - HDFS can't create symbolic links (a link to /there)" in output
    assert "DIFFERS: /data/t/sub/empty - it is a link to /there; move it away" in output
    assert "/data/t/kept" not in output


def test_missing_ancestors_get_their_rights_back(top: Place) -> None:
    decorate(top)
    before = lose(top)
    snapshots("restore /data/t/sub/b")
    assert everything(top) == {path: before[path] for path in (".", "sub", "sub/b")}
    snapshots("restore /data/t")
    assert everything(top) == before
    snapshots("restore /data/t/sub --to /new/place")
    assert everything(top.at("/new/place"))["b"] == before["sub/b"]


def test_a_private_file_is_private_while_it_is_written(world: MemoryClusters, top: Place) -> None:
    top.hdfs.set_mode("/data/t/a", 0o640)
    lose(top)
    modes: list[int] = []
    once_before(world, "complete", lambda: modes.extend(one.mode for _, one in top.walk()))
    snapshots("restore /data/t/a")
    assert modes == [0o1700, 0o600]


def test_a_copy_gets_no_schedule(top: Place) -> None:
    for name in ("trusted.hdfsd.snapshots", "user.hdfsd.mirror", "user.own"):
        set_xattr(top.parent, name)
    lose(top)
    snapshots("restore /data --to /copy")
    assert list(xattrs_of(top.at("/copy").handle)) == ["user.own"]


def test_the_room_is_checked_first(world: MemoryClusters, top: Place) -> None:
    before = lose(top)
    set_quota(top.parent, 12, 11 + 11 + BLOCK_BYTES - 1)
    changes, output = world.changes, snapshots("restore /data/t", 1)
    assert "needs 6 names, but the quota leaves 5 names and must be at least 13" in output
    assert f"must be at least {22 + BLOCK_BYTES}" in output
    assert world.changes == changes
    set_quota(top.parent, 13, 22 + BLOCK_BYTES)
    with world.cut_after(3):  # The leftover with its open block must not stop the next run.
        snapshots("restore /data/t", 1)
    snapshots("restore /data/t")
    assert everything(top) == before


def test_a_quota_that_the_user_cannot_see_stops_the_run(world: MemoryClusters, top: Place) -> None:
    build(top.at("/data/private"), {"file": b""})
    top.hdfs.set_mode("/data/private", 0o700)
    before = lose(top)
    set_quota(top.parent, 11)
    world.user = "ann"
    assert "This run of the restore needs 6 names and 11 bytes" in snapshots("restore /data/t", 1)
    world.user = SUPERUSER
    set_quota(top.parent)
    snapshots("restore /data/t")
    assert everything(top) == before


@pytest.mark.parametrize("is_replaced", [False, True])
@pytest.mark.parametrize("method", ["getQuotaUsage", "mkdirs", "create", "getXAttrs"])
def test_a_snapshot_expires_meanwhile(
    world: MemoryClusters, top: Place, method: str, is_replaced: bool
) -> None:
    def expire() -> None:
        top.hdfs.snapshots.delete("/data", "s")
        if is_replaced:
            take_snapshot("s", top.parent)

    take_snapshot("s", top.parent)
    once_before(world, method, expire)
    output = snapshots("restore /data/t --to /copy", 1)
    assert "snapshot s of /data has expired" in output
    assert "To continue" not in output
    assert all(TREE[path] == data for path, data in tree_of(top.at("/copy")).items())


def test_a_damaged_copy_never_gets_its_name(world: MemoryClusters, top: Place) -> None:
    def damage(authority: str, method: str, request: Any) -> None:
        if method == "complete":
            world.cluster("east").data[request.last.blockId] = b"wrong"

    take_snapshot("s", top.parent)
    world.before_call = damage
    assert "Checksum mismatch" in snapshots("restore /data/t/a --to /copy/a", 1)
    assert tree_of(top.at("/copy")) == {}


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("/elsewhere", "neither /elsewhere nor a directory above it has snapshots"),
        ("/data/t/a/below", "no snapshot of /data has /data/t/a/below"),
        ("/data/t --at 1970-01-01T00:00Z", "has /data/t at 1970"),
        ("/data/.snapshot/s/t", "write the ordinary path"),
        ("/data/t --to /.reserved/raw/t", "write the ordinary path"),
        ("/data/t --to file:///t", "is not in hdfs://"),
        ("/data/t --to hdfs://west/t", "another cluster"),
    ],
)
def test_wrong_paths(top: Place, words: str, message: str) -> None:
    lose(top)
    assert message in snapshots(f"restore {words}", 1)

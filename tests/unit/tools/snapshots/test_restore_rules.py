"""The four rules of a restore in everyday accidents, on a NameNode in memory."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count
from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, IOFault
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.copying.attributes import xattrs_of
from hdfsd.tools.copying.handles import plain_file
from hdfsd.tools.copying.places import Place
from tests.support.distcp_runs import Tree, build, take_snapshot, tree_of
from tests.support.fakes.memory_clusters import SUPERUSER, MemoryClusters, memory_clusters
from tests.support.restore_runs import aside, everything, give, set_policy, set_xattr, snapshots

TABLE: Tree = {"y=1": None, "y=1/p0": b"one", "y=2": None, "y=2/p0": b"two", "_SUCCESS": b""}
REWRITTEN: Tree = {"y=2": None, "y=2/p9": b"new", "y=3": None, "y=3/p9": b"new", "_SUCCESS": b""}


@pytest.fixture
def world() -> Iterator[MemoryClusters]:
    with memory_clusters() as world:
        yield world


@pytest.fixture
def table(world: MemoryClusters) -> Place:
    build(table := world.place("/data/t"), TABLE)
    table.hdfs.set_mode("/data", 0o777)
    return table


def rewrite(table: Place) -> dict[str, object]:
    """Takes the snapshot `s`, makes the table anew, and returns what it had."""
    before = everything(table)
    take_snapshot("s", table.parent)
    table.handle.delete()
    build(table, REWRITTEN)
    return before


def mode_of(place: Place) -> int:
    return place.hdfs.status(place.path).mode


def test_exact_undoes_an_overwritten_table(world: MemoryClusters, table: Place) -> None:
    before, changes = rewrite(table), world.changes
    for words in ("/data/t", "/data/t --overwrite", "/data/t/*", "/data"):
        assert "--exact moves the newer entries aside, and --to" in snapshots(f"restore {words}", 1)
    assert "MOVE: /data/t/y=3\n" in snapshots("restore /data/t --exact --dry-run")
    assert world.changes == changes
    output = snapshots("restore /data/t --exact")
    assert everything(table) == before
    assert tree_of(aside(output, table)).items() >= {("y=2/p9", b"new"), ("y=3/p9", b"new")}
    assert mode_of(aside(output, table).parent.parent) == 0o700
    assert "Nothing was missing" in snapshots("restore /data --exact")


def test_a_glob_covers_only_its_matches(table: Place) -> None:
    rewrite(table)
    snapshots("restore /data/t/y=*/p? --to /copy")
    assert tree_of(table.at("/copy")) | {"_SUCCESS": b""} == TABLE
    snapshots("restore /d?ta/t/y=[13] --exact")
    kept = {path: data for path, data in REWRITTEN.items() if "3" not in path}
    assert tree_of(table) == kept | {"y=1": None, "y=1/p0": b"one"}
    assert "--to takes one path" in snapshots("restore /data/t/y=1 /data/t/y=2 --to /x", 2)


def test_a_name_that_a_snapshot_has_is_no_glob(table: Place) -> None:
    build(table, {"a[1]": b"odd", "a1": b"plain"})
    rewrite(table)
    snapshots("restore /data/t/a[1]")
    assert tree_of(table) == REWRITTEN | {"a[1]": b"odd"}


def test_a_directory_with_a_writer_stays(table: Place) -> None:
    rewrite(table)
    with table.hdfs.create("/data/t/y=3/open", plain_file(0o22)):
        assert "y=3 - /data/t/y=3/open has a writer" in snapshots("restore /data/t --exact", 1)
    assert tree_of(table)["y=3/p9"] == b"new"


@pytest.mark.parametrize(("option", "name"), [("--overwrite", "p0"), ("--exact", "newer")])
def test_a_directory_stays_closed_above_an_entry_that_has_failed(
    table: Place, option: str, name: str
) -> None:
    before = everything(table)
    take_snapshot("s", table.parent)
    table.hdfs.set_mode("/data/t", 0o700)
    table.hdfs.set_mode("/data/t/y=2", 0o700)
    (table / "y=1" / name).handle.delete()
    with table.hdfs.create(f"/data/t/y=1/{name}", plain_file(0o22)) as writer:
        writer.write(b"secret")
        assert "NOT KEPT: /data/t - mode 755; it" in snapshots(f"restore /data/t {option}", 1)
        assert (mode_of(table), mode_of(table / "y=2")) == (0o700, 0o755)
    snapshots(f"restore /data/t {option}")
    assert everything(table) == before


@pytest.mark.parametrize(("mode", "owner"), [(0o777, SUPERUSER), (0o755, "bob")])
def test_a_failed_entry_delays_no_rights_that_expose_nothing(
    table: Place, mode: int, owner: str
) -> None:
    take_snapshot("s", table.parent)
    table.hdfs.set_mode("/data/t", mode)
    table.hdfs.set_owner("/data/t", owner, None)
    (table / "y=1/p0").handle.delete()
    with table.hdfs.create("/data/t/y=1/p0", plain_file(0o22)):
        assert "NOT KEPT" not in snapshots("restore /data/t --overwrite", 1)
    assert (mode_of(table), table.hdfs.status("/data/t").owner) == (0o755, SUPERUSER)


def test_a_repeat_finishes_the_directories_above_a_file_with_another_owner(table: Place) -> None:
    take_snapshot("s", table.parent)
    table.handle.delete()
    snapshots("restore /data/t")
    table.hdfs.set_owner("/data/t/y=1/p0", "bob", None)
    for path in "/data/t", "/data/t/y=1":
        table.hdfs.set_mode(path, 0o1700)
    assert "DIFFERS: /data/t/y=1/p0" in snapshots("restore /data/t --at s", 1)
    assert (mode_of(table), mode_of(table / "y=1")) == (0o755, 0o755)


@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_file_that_was_open_is_named(table: Place, is_deleted: bool) -> None:
    with table.hdfs.create("/data/t/log", plain_file(0o22)) as writer:
        writer.write(b"synced")
        take_snapshot("s", table.parent)
    if is_deleted:
        table.handle.delete()
    output = snapshots("restore /data/t --overwrite")
    assert (output.count("OPEN: "), "OPEN: /data/t/log" in output) == (1, True)
    assert tree_of(table) == TABLE | {"log": b"synced"}


def test_a_user_moves_entries_to_a_place_that_is_writable(
    world: MemoryClusters, table: Place
) -> None:
    give(table, "ann")
    table.hdfs.set_mode("/data", 0o755)
    take_snapshot("s", table.parent)
    world.user = "ann"
    build(table, {"y=1/p0": b"spoilt"})
    output = snapshots("restore /data/t --exact")
    assert "is moved to /data/t/.hdfsd-replaced-" in output
    assert tree_of(aside(output, table / "y=1")) == {"p0": b"spoilt"}


def test_lost_extended_attributes_are_kept_aside(table: Place) -> None:
    set_xattr(table, "user.x", b"old")
    take_snapshot("s", table.parent)
    before = everything(table)
    set_xattr(table, "user.x", b"new")
    set_xattr(table, "user.y", b"added")
    assert "attributes: extended attributes; --overwrite" in snapshots("restore /data/t", 1)
    kept = xattrs_of(aside(snapshots("restore /data/t --overwrite"), table).handle)
    assert {name: one.value for name, one in kept.items()} == {"user.x": b"new", "user.y": b"added"}
    assert everything(table) == before


def test_quotas_and_policies_come_back(world: MemoryClusters, table: Place) -> None:
    request = client_namenode.SetQuotaRequestProto(
        path="/data/t/y=1", namespaceQuota=7, storagespaceQuota=1 << 40
    )
    table.hdfs.call_active("setQuota", request)
    give(table, "ann")
    before = rewrite(table)
    give(table, "ann")
    set_policy(table, "COLD")
    world.user = "ann"
    assert "NOT KEPT: /data/t/y=1 - quotas names=7 and" in snapshots("restore /data/t --exact", 1)
    world.user = SUPERUSER
    snapshots("restore /data/t --exact")
    usage = table.hdfs.quota_usage("/data/t/y=1")
    assert (usage.quota, usage.space_quota, everything(table)) == (7, 1 << 40, before)


def test_a_router_without_quotas_is_no_obstacle(world: MemoryClusters, table: Place) -> None:
    def refuse(authority: str, method: str, request: Any) -> None:
        if method == "getQuotaUsage":
            raise IOFault("The quota system is disabled in Router.")

    before, world.before_call = rewrite(table), refuse
    snapshots("restore /data/t --exact")
    assert everything(table) == before


def test_a_router_may_refuse_the_directories_above_its_mounts(
    world: MemoryClusters, table: Place
) -> None:
    def refuse(authority: str, method: str, request: Any) -> None:
        if method == "getSnapshotListing" and request.snapshotRoot == "/":
            raise AccessControl("The operation is not allowed because there are mount points")

    before, world.before_call = rewrite(table), refuse
    snapshots("restore /data/t --exact")
    assert everything(table) == before


def test_another_group_gets_no_rights(world: MemoryClusters, table: Place) -> None:
    table.hdfs.set_owner("/data/t", "ann", "hr")
    table.hdfs.set_mode("/data/t", 0o750)
    rewrite(table)
    table.handle.delete()
    world.user = "ann"
    assert "NOT KEPT: /data/t - group hr, mode 750" in snapshots("restore /data/t", 1)
    assert mode_of(table) == 0o700


def test_a_directory_that_is_more_open_gets_nothing(world: MemoryClusters, table: Place) -> None:
    def check(authority: str, method: str, request: Any) -> None:
        if method == "create":
            assert mode_of(table) == 0o700

    table.hdfs.set_mode("/data/t", 0o700)
    before = rewrite(table)
    table.handle.delete()
    table.handle.make_directory()
    assert "more users can read /data/t than in the snapshot" in snapshots("restore /data/t", 1)
    assert tree_of(table) == {}
    world.before_call = check
    snapshots("restore /data/t --overwrite")
    assert everything(table) == before


@pytest.mark.parametrize(("words", "path"), [("", "/data/t/y=1"), ("--to /data/x", "/data/x")])
def test_a_path_is_private_if_the_way_to_it_is_more_open(
    table: Place, words: str, path: str
) -> None:
    table.hdfs.set_mode("/data/t", 0o700)
    rewrite(table)
    assert "because /data/t kept out users" in snapshots(f"restore /data/t/y=1 {words}", 1)
    assert (mode_of(table.at(path)), tree_of(table.at(path))) == (0o700, {"p0": b"one"})
    snapshots("restore /data/t/y=1 --to /new/y")
    assert (mode_of(table.at("/new")), mode_of(table.at("/new/y"))) == (0o700, 0o755)


@pytest.mark.parametrize("words", ["/data/t", "/data/t/y=*", "/data/t --exact"])
def test_older_damage_fails_and_shows_the_versions(table: Place, words: str) -> None:
    for name in ("eight", "nine"):
        take_snapshot(name, table.parent)
    (table / "y=1").handle.delete()
    take_snapshot("ten", table.parent)
    *_, line = snapshots(f"restore {words}", 1).splitlines()
    assert (line.split()[0], "2 deleted (/data/t/y=1)" in line) == ("nine", True)
    snapshots(f"restore {words} --at ten")
    snapshots(f"restore {words} --at nine")
    assert tree_of(table) == TABLE


@pytest.mark.parametrize("user", [SUPERUSER, "ann"])
def test_an_owner_who_could_not_read_never_can(
    world: MemoryClusters, table: Place, user: str
) -> None:
    def check(authority: str, method: str, request: Any) -> None:
        world.before_call = lambda *_: None
        for _, one in table.walk():
            if ".tmp." in one.name or one.path == "/data/t/y=1/p0":
                assert not one.mode & (0o400 if one.owner == "bob" else 0o044)
        world.before_call = check

    give(table, "ann")
    table.hdfs.set_owner("/data/t/y=1/p0", "bob", None)
    table.hdfs.set_mode("/data/t/y=1/p0", 0o044)
    take_snapshot("s", table.parent)
    (table / "y=1/p0").handle.delete()
    world.user, world.before_call = user, check
    assert "1 files restored" in snapshots("restore /data/t", int(user != SUPERUSER))


def test_a_directory_that_kept_out_its_owner_comes_back(table: Place) -> None:
    table.hdfs.set_owner("/data/t", "ann", "hr")
    table.hdfs.set_mode("/data/t", 0o070)
    before = rewrite(table)
    table.handle.delete()
    snapshots("restore /data/t")
    assert everything(table) == before


def test_an_unreadable_directory_is_not_changed(world: MemoryClusters, table: Place) -> None:
    table.hdfs.set_mode("/data/t", 0o700)
    rewrite(table)
    give(table, "ann")
    world.user = "ann"
    assert "0 files restored, 1 failed;" in snapshots("restore /data/t --exact", 1)
    assert mode_of(table) == 0o755


@pytest.mark.parametrize(
    ("secret", "words", "code"),
    [
        ("secret", "/data/t/_SUCCESS", 0),
        ("secret", "/data/t/_SUCCESS --exact", 0),
        ("y=1/secret", "/data/t/y=1/p0", 0),
        ("y=1/secret", "/data/t", 1),
        ("y=1/p0", "/data/t", 1),
    ],
)
def test_a_new_directory_with_the_mode_1700_stays_private(
    table: Place, secret: str, words: str, code: int
) -> None:
    take_snapshot("s", table.parent)
    table.handle.delete()
    build(table, {secret: b"secret"})
    table.hdfs.set_times((table / secret).path, 1, 1)
    table.hdfs.set_mode(table.path, 0o1700)
    snapshots(f"restore {words}", code)
    assert mode_of(table) == 0o1700


def test_finishing_an_interrupted_directory_counts_as_restoring_it(table: Place) -> None:
    take_snapshot("nine", table.parent)
    for name in ("y=1", "y=2", "_SUCCESS"):
        (table / name).handle.delete()
    take_snapshot("ten", table.parent)
    table.handle.delete()
    table.handle.make_directory()
    table.hdfs.set_mode(table.path, 0o1700)
    assert "Nothing was restored" not in snapshots("restore /data/t")
    assert mode_of(table) == 0o755


def test_a_restore_says_that_older_damage_stays(table: Place) -> None:
    for name, lost in (("nine", "y=1"), ("ten", "y=2")):
        take_snapshot(name, table.parent)
        (table / lost).handle.delete()
    assert "Damage from before this snapshot" in snapshots("restore /data/t")
    assert "Damage" not in snapshots("restore /data/t --at nine")


def test_an_unfinished_directory_with_newer_entries_is_not_mixed(
    world: MemoryClusters, table: Place
) -> None:
    rewrite(table)
    table.handle.delete()
    with world.cut_after(1):
        snapshots("restore /data/t", 1)
    build(table, {"y=3": None})
    assert "would mix the old" in snapshots("restore /data/t", 1)


def test_the_quota_of_the_snapshots_directory_comes_back(table: Place) -> None:
    for names in (100, 200):
        request = client_namenode.SetQuotaRequestProto(
            path="/data", namespaceQuota=names, storagespaceQuota=1 << 40
        )
        table.hdfs.call_active("setQuota", request)
        take_snapshot(f"s{names}", table.parent)
    assert "attributes: quotas names=100;" in snapshots("restore /data --at s100", 1)
    snapshots("restore /data --at s100 --overwrite")
    assert table.hdfs.quota_usage("/data").quota == 100


def test_a_copy_of_an_open_file_is_named_again(table: Place) -> None:
    with table.hdfs.create("/data/t/log", plain_file(0o22)):
        take_snapshot("s", table.parent)
    table.handle.delete()
    for _ in range(2):
        assert "OPEN: /data/t/log" in snapshots("restore /data/t")


@pytest.mark.parametrize("words", ["/data/t/_SUCCESS --to /data/t/y=2", "/data/t/y=1 --to /data"])
def test_to_is_not_taken_for_the_directory_of_cp(
    world: MemoryClusters, table: Place, words: str
) -> None:
    rewrite(table)
    changes = world.changes
    assert "To restore into it, write --to /data/" in snapshots(f"restore {words} --exact", 2)
    assert "Give --to a path that does not" in snapshots("restore /data/t/y=1 --to /data/t", 1)
    assert world.changes == changes


def test_exact_keeps_an_inner_path_from_an_older_snapshot(table: Place) -> None:
    rewrite(table)
    take_snapshot("later", table.parent)
    (table / "y=3").handle.delete()
    snapshots("restore /data/t/y=1 /data/t --exact")
    assert tree_of(table) == REWRITTEN | {"y=1": None, "y=1/p0": b"one"}


def test_a_dry_run_fails_without_the_right_to_write(world: MemoryClusters, table: Place) -> None:
    rewrite(table)
    world.user = "ann"
    assert "access=WRITE" in snapshots("restore /data/t/y=1 --dry-run", 1)


def test_the_former_owner_never_reaches_newer_files(world: MemoryClusters, table: Place) -> None:
    give(table, "ann")
    table.hdfs.set_mode("/data/t", 0o700)
    before = rewrite(table)
    for changes in count(1):
        table.handle.delete()
        build(table, {"_SUCCESS": b"of bob", "newer": b"of bob"})
        give(table, "bob")
        table.hdfs.set_mode("/data/t", 0o700)
        with world.cut_after(changes):
            snapshots("restore /data/t --exact", None)
        if b"of bob" not in tree_of(table).values():
            break
        assert table.hdfs.status("/data/t").owner == "bob" or mode_of(table) & 0o500 == 0
        snapshots("restore /data/t --exact")
        assert everything(table) == before


def test_a_group_that_was_kept_out_never_reaches_newer_files(
    world: MemoryClusters, table: Place
) -> None:
    table.hdfs.set_mode("/data/t", 0o711)
    rewrite(table)
    table.hdfs.set_owner("/data/t", None, "barred")
    table.hdfs.set_mode("/data/t", 0o705)
    with world.cut_after(2):
        snapshots("restore /data/t --exact", 1)
    assert (mode_of(table), tree_of(table)) == (0o700, REWRITTEN)


def test_a_renamed_tree_that_is_moved_aside_keeps_its_inherited_policy(table: Place) -> None:
    set_policy(table.parent, "WARM")
    before = everything(table)
    take_snapshot("s", table.parent)
    table.hdfs.move("/data/t", "/data/renamed")
    snapshots("restore /data --exact")
    assert everything(table) == before


@pytest.mark.parametrize("words", ["/data", "/data --exact", "/data/*"])
def test_a_deleted_key_of_the_s3_gateway_stays_deleted(table: Place, words: str) -> None:
    keys, own = table.parent / ".s3", table / ".s3"
    for directory in (keys, own):
        build(directory, {"old": b"secret"})
    give(keys, "s3")
    take_snapshot("s", table.parent)
    for directory in (keys, own):
        (directory / "old").handle.delete()
    build(keys, {"new": b"secret"})
    snapshots(f"restore {words}")
    assert (list(tree_of(keys)), list(tree_of(own))) == (["new"], ["old"])


@pytest.mark.parametrize(("words", "code"), [("/data", 1), ("/data --exact", 1), ("/data/*", 0)])
def test_deleted_keys_of_the_s3_gateway_return_only_by_name(
    table: Place, words: str, code: int
) -> None:
    build(keys := table.parent / ".s3", {"old": b"secret"})
    give(keys, "s3")
    take_snapshot("s", table.parent)
    keys.handle.delete()
    snapshots(f"restore {words}", code)
    assert keys.status() is None
    assert "DIFFERS" in snapshots("restore /data --to /copy", 1)
    assert keys.at("/copy/.s3").status() is None
    snapshots("restore /data/.s3")
    assert list(tree_of(keys)) == ["old"]

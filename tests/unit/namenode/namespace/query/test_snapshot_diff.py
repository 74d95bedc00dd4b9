"""Diff reports: created, deleted, modified and renamed entries; both directions, and pages."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import AccessControl, PathIsNotDirectory, SnapshotFault
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.mutate import snapshots as mutate_snapshots
from hdfsd.namenode.namespace.query import snapshot_diff
from hdfsd.namenode.namespace.query.snapshot_diff import Bookmarks, Cursor
from tests.support.steps import counted, finished

START = Cursor(b"", -1)


def labels(world: Any, start: str, end: str, path: str = "/d") -> list[str]:
    report = finished(snapshot_diff.report(world.ns, world.hdfs, path, start, end))
    return [
        f"{e.modificationLabel}{e.fullpath.decode()}"
        + (f">{e.targetPath.decode()}" if e.HasField("targetPath") else "")
        for e in report.diffReportEntries
    ]


def prepare(world: Any) -> Any:
    for path in ("/d/a", "/d/b", "/d/e/k"):
        world.write(path, 10)
    world.do(mutate_snapshots.allow, "/d")
    world.do(mutate_snapshots.create, "/d", "s1")
    world.do(mutate.set_permission, "/d/a", 0o600)
    world.do(mutate.rename, "/d/b", "/d/e/c", overwrite=False)
    world.do(mutate.delete, "/d/e/k", False)
    world.write("/d/n", 1)
    world.do(mutate_snapshots.create, "/d", "s2")
    return world


@pytest.fixture
def changed(world: Any) -> Any:
    """Between s1 and s2, a was modified, b moved into e, e/k deleted, and n created."""
    return prepare(world)


def test_forwards_and_backwards(changed: Any) -> None:
    forwards = ["M", "+n", "Rb>e/c", "Ma", "Me", "-e/k"]
    assert labels(changed, "s1", "s2") == labels(changed, "s1", "") == forwards
    assert labels(changed, "s2", "s1") == ["M", "-n", "Re/c>b", "Ma", "Me", "+e/k"]
    assert labels(changed, "s2", "") == []
    assert labels(changed, "s1", "s1") == labels(changed, "", "") == []


def test_inodes_moved_out_count_as_deleted(changed: Any) -> None:
    changed.mkdir("/out")
    changed.do(mutate.rename, "/d/e", "/out/e", overwrite=False)
    assert labels(changed, "s2", "") == ["M", "-e"]
    assert labels(changed, "s1", "s2")[0] == "M", "snapshots do not change"


def test_inside_of_a_directory_that_was_renamed(changed: Any) -> None:
    changed.do(mutate.rename, "/d/e", "/d/x", overwrite=False)
    changed.do(mutate.set_permission, "/d/x/c", 0o600)
    assert labels(changed, "s2", "") == ["M", "Re>x", "Me/c"]


def test_of_a_directory_below(changed: Any) -> None:
    assert labels(changed, "s1", "s2", "/d/e") == ["M", "+c", "-k"]


def test_changed_and_changed_back(changed: Any) -> None:
    changed.do(mutate.set_permission, "/d/e", 0o700)
    changed.do(mutate_snapshots.create, "/d", "s3")
    changed.do(mutate.set_permission, "/d/e", 0o755)
    assert labels(changed, "s2", "") == ["Me"], "as Hadoop reports directories"


def test_refusals(changed: Any) -> None:
    ask = changed.ns, changed.hdfs
    with pytest.raises(
        SnapshotFault, match="Cannot find the snapshot of directory /d with name s9"
    ):
        finished(snapshot_diff.report(*ask, "/d", "s1", "s9"))
    with pytest.raises(PathIsNotDirectory):
        finished(snapshot_diff.report(*ask, "/d/a", "s1", "s2"))
    changed.mkdir("/other")
    with pytest.raises(SnapshotFault, match="The path /other is neither snapshottable nor under"):
        finished(snapshot_diff.report(*ask, "/other", "s1", "s2"))
    changed.do(mutate.set_permission, "/d/e", 0o700)
    with pytest.raises(AccessControl):
        finished(snapshot_diff.report(changed.ns, changed.alice, "/d", "s1", ""))


@pytest.mark.parametrize("limit", [1, 2, 3, 100])
def test_pages_together_equal_one_report(new_world: Any, limit: int) -> None:
    world = prepare(new_world(Limits(snapshot_diff_page_max=limit, block_size_min=1)))
    cursor, pages, found = START, 0, []
    while True:
        page = finished(snapshot_diff.listing(world.ns, world.hdfs, "/d", ("s1", "s2"), cursor))
        pages += 1
        for label, entries in (
            ("M", page.modifiedEntries),
            ("+", page.createdEntries),
            ("-", page.deletedEntries),
        ):
            found += [f"{label}{e.fullpath.decode()}>{e.targetPath.decode()}" for e in entries]
        assert page.isFromEarlier
        cursor = Cursor(page.cursor.startPath, page.cursor.index)
        if cursor == START:
            break
    assert sorted(found) == sorted(["M>", "+n>", "-b>e/c", "Ma>", "Me>", "+e/c>", "-e/k>"])
    assert pages == -(-len(found) // limit)


def test_a_listing_of_nothing(changed: Any) -> None:
    page = finished(snapshot_diff.listing(changed.ns, changed.hdfs, "/d", ("s1", "s1"), START))
    assert not page.modifiedEntries
    assert (page.isFromEarlier, page.cursor.startPath, page.cursor.index) == (False, b"", -1)


def test_a_report_without_pauses(new_world: Any, changed: Any) -> None:
    world = prepare(new_world(Limits(summary_step=0, block_size_min=1)))
    assert labels(world, "s1", "s2") == labels(changed, "s1", "s2")


def test_pauses_within_a_large_directory(new_world: Any) -> None:
    world = new_world(Limits(summary_step=10))
    world.mkdir("/d")
    world.do(mutate_snapshots.allow, "/d")
    world.do(mutate_snapshots.create, "/d", "empty")
    for number in range(100):
        world.mkdir(f"/d/{number}")
    world.do(mutate_snapshots.create, "/d", "full")
    # A page begins at its cursor, so it does not look at the children before that.
    report = snapshot_diff.report(world.ns, None, "/d", "empty", "")
    page = snapshot_diff.listing(world.ns, None, "/d", ("full", ""), START)
    last = snapshot_diff.listing(world.ns, None, "/d", ("full", ""), Cursor(b"99", -1))
    assert (len(list(report)), len(list(page)), len(list(last))) == (50, 70, 1)


def changed_children(new_world: Any, change: str, count: int) -> Any:
    world = new_world(Limits(summary_step=10, snapshot_diff_page_max=10))
    paths = [f"/d/{number}" for number in range(count)]
    for path in ["/d"] if change == "created" else paths:
        world.mkdir(path)
    world.do(mutate_snapshots.allow, "/d")
    world.do(mutate_snapshots.create, "/d", "s")
    for path in paths:
        if change == "created":
            world.mkdir(path)
        elif change == "deleted":
            world.do(mutate.delete, path, True)
        else:
            world.do(mutate.set_permission, path, 0o700)
    return world


def paged(world: Any, bookmarks: Bookmarks | None) -> tuple[list[Any], int]:
    """All pages, and the number of pauses that they took."""
    cursor, pages, pauses = START, [], 0
    while not pages or cursor != START:
        page, more = counted(
            snapshot_diff.listing(world.ns, None, "/d", ("s", ""), cursor, bookmarks)
        )
        pages.append(page)
        pauses += more
        cursor = Cursor(page.cursor.startPath, page.cursor.index)
    return pages, pauses


@pytest.mark.parametrize("change", ["created", "deleted", "modified"])
def test_the_work_of_all_pages_grows_linearly(new_world: Any, change: str) -> None:
    small, large = (changed_children(new_world, change, count) for count in (100, 400))
    pages, pauses = paged(large, Bookmarks())
    assert pauses <= 5 * paged(small, Bookmarks())[1]
    assert pages == paged(large, None)[0], "another NameNode continues without bookmarks"


def test_only_recent_bookmarks_are_kept(changed: Any) -> None:
    asked = finished(snapshot_diff.start_comparison(changed.ns, None, "/d", "s1", "s2"))
    assert asked is not None
    bookmarks = Bookmarks()
    for number in range(1, Bookmarks.SIZE_MAX + 2):
        bookmarks.add(asked, Cursor(b"", number), snapshot_diff.Bookmark(number, False, b"name"))
    assert [bookmarks.find(asked, Cursor(b"", number)).number for number in (1, 2)] == [0, 2]

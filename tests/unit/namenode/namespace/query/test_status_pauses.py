"""Walks of a tree give the right answer, whatever changes in any one of their pauses."""

from __future__ import annotations

from collections.abc import Callable, Generator
from itertools import count
from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import AccessControl, FileNotFound
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.mutate import snapshots
from hdfsd.namenode.namespace.query import snapshot_diff, status
from tests.support.steps import finished

Walk = Callable[[Any], Generator[None, None, Any]]
Change = Callable[[Any], None]


def two_snapshots(new_world: Any, root: str = "/d") -> Any:
    world = new_world(Limits(block_size_min=1, summary_step=1))
    for path in ("/d/a/x/1", "/d/a/x/2", "/d/a/y/3", "/d/b/4", "/d/b/5", "/d/c/6"):
        world.write(path, 10)
    world.do(snapshots.allow, root)
    world.do(snapshots.create, root, "old")
    world.do(mutate.set_owner, "/d/a/x/2", "bob", None)
    world.do(mutate.delete, "/d/b/4", False)
    world.do(mutate.rename, "/d/a/y", "/d/c/y", overwrite=False)
    world.write("/d/a/x/7", 10)
    world.do(snapshots.create, root, "new")
    return world


def rename_all(world: Any) -> None:
    for path in ("/d/a/x/1", "/d/a/x", "/d/a", "/d/b/5", "/d/c/y/3", "/d/c"):
        world.do(mutate.rename, path, f"{path}-moved", overwrite=False)
    world.do(mutate.set_permission, "/d/a-moved/x-moved", 0o700)


def replace_all(world: Any) -> None:
    for path in ("/d/a", "/d/b", "/d/c"):
        world.do(mutate.delete, path, True)
    for number in range(12):
        world.mkdir(f"/other/{number}", 0o700)


def in_each_pause(make: Callable[[], Any], walk: Walk, change: Change) -> list[Any]:
    """Returns the walk's results or errors, when the change comes in its first pause, in its second
    one, and so on."""
    results = []
    for pauses in count(1):
        world = make()
        steps = walk(world)
        if any(next(steps, True) for _ in range(pauses)):
            break
        change(world)
        try:
            results.append(finished(steps))
        except (AccessControl, FileNotFound) as error:
            results.append(error)
    assert len(results) > 2
    return results


@pytest.mark.parametrize("change", [rename_all, replace_all])
@pytest.mark.parametrize("user", ["hdfs", "alice"])
def test_a_report_between_snapshots_ignores_later_changes(
    new_world: Any, change: Change, user: str
) -> None:
    def report(world: Any) -> Generator[None, None, Any]:
        found = yield from snapshot_diff.report(world.ns, getattr(world, user), "/d", "old", "new")
        return sorted(map(str, found.diffReportEntries))

    expected = finished(report(two_snapshots(new_world)))
    for result in in_each_pause(lambda: two_snapshots(new_world), report, change):
        assert result == expected


@pytest.mark.parametrize("change", [rename_all, replace_all])
def test_the_usage_of_a_snapshot_ignores_later_changes(new_world: Any, change: Change) -> None:
    def usage(world: Any) -> Generator[None, None, Any]:
        return status.quota_usage(world.ns, world.alice, "/d/.snapshot/new/a")

    for result in in_each_pause(lambda: two_snapshots(new_world), usage, change):
        assert (result.fileAndDirectoryCount, result.spaceConsumed) == (5, 90)


def test_the_usage_of_a_deleted_directory_is_not_that_of_its_row(new_world: Any) -> None:
    def make() -> Any:
        world = new_world(Limits(summary_step=1))
        for path in ("/d/a/1", "/d/a/2", "/d/a/3", "/d/b", "/d/c"):
            world.mkdir(path)
        world.do(mutate.set_quota, "/d/a", 50, -1, None)
        return world

    results = in_each_pause(make, lambda w: status.quota_usage(w.ns, w.alice, "/d/a"), replace_all)
    assert all(isinstance(result, FileNotFound) for result in results)


def test_a_summary_survives_the_deletion_of_a_directory_with_former_children(
    new_world: Any,
) -> None:
    def summary(world: Any) -> Generator[None, None, Any]:
        return status.content_summary(world.ns, None, "/d")

    for result in in_each_pause(lambda: two_snapshots(new_world), summary, replace_all):
        assert result.directoryCount <= 2 * 6


def sticky_tree(new_world: Any) -> Any:
    """Returns a tree in which alice may delete everything except /d/a/theirs."""
    world = new_world(Limits(summary_step=1))
    for path in ("/d", "/d/a", "/d/b", "/d/c", "/elsewhere"):
        world.mkdir(path, 0o777)
    world.do(mutate.set_permission, "/d/a", 0o1777)
    world.mkdir("/d/a/theirs", 0o777, world.bob)
    world.mkdir("/d/a/z", 0o777, world.alice)
    return world


def check_of_deletion(world: Any) -> Generator[None, None, Any]:
    top = world.ns.lookup("/d")
    return permission.check_subtree_in_steps(
        world.ns, world.alice, top, permission.ALL, ignore_empty=False
    )


@pytest.mark.parametrize("path", ["/d", "/d/a", "/d/a/theirs"])
@pytest.mark.parametrize("has_snapshot", [False, True])
def test_a_check_does_not_judge_what_was_deleted(
    new_world: Any, path: str, has_snapshot: bool
) -> None:
    def make() -> Any:
        world = sticky_tree(new_world)
        if has_snapshot:
            world.do(snapshots.allow, "/")
            world.do(snapshots.create, "/", "s")
        return world

    for pauses in range(1, 6):
        steps = check_of_deletion(world := make())
        for _ in range(pauses):
            next(steps)
        world.do(mutate.delete, path, True)
        assert finished(steps).bits == permission.ALL
        assert not world.ns.watches


def test_a_directory_that_leaves_and_returns_is_checked(new_world: Any) -> None:
    steps = check_of_deletion(world := sticky_tree(new_world))
    for _ in range(4):  # These steps check /d, /d/c, /d/b and /d/a.
        next(steps)
    world.do(mutate.rename, "/d/a", "/elsewhere/a", overwrite=False)
    world.mkdir("/d/new", 0o777)
    next(steps)
    world.do(mutate.rename, "/elsewhere/a", "/d/a", overwrite=False)
    with pytest.raises(AccessControl, match="sticky bit"):
        finished(steps)


def test_a_refusal_can_name_the_root_in_a_snapshot(new_world: Any) -> None:
    world = two_snapshots(new_world, "/")
    world.do(mutate.set_permission, "/", 0o1777)
    world.do(snapshots.create, "/", "sticky")
    with pytest.raises(AccessControl, match='parent="/":hdfs'):
        finished(status.quota_usage(world.ns, world.alice, "/.snapshot/sticky"))

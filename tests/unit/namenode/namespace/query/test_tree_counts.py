"""tree_counts: counts equal those of a model, whatever the size of the steps."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import AccessControl, FileNotFound
from hdfsd.journal.editlog.ops import DeleteOp, DeleteSnapshotOp
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.apply import apply, free_next
from hdfsd.namenode.namespace.checks.resolve import resolve
from hdfsd.namenode.namespace.mutate import snapshots
from hdfsd.namenode.namespace.query import tree_counts
from hdfsd.namenode.namespace.state.tables.storage_policy import ARCHIVE, DISK, SSD
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.support.random_snapshots import Walk
from tests.support.steps import counted, finished


def counting(ns: Namespace, path: str, who: Any = None) -> Any:
    return tree_counts.count(ns, who, resolve(ns, None, path, reading=True))


@pytest.mark.parametrize("step", [0, 1, 3])
@pytest.mark.parametrize("seed", range(8))
def test_counts_equal_those_of_the_model(seed: int, step: int) -> None:
    walk = Walk(seed)
    walk.ns.limits = replace(walk.ns.limits, summary_step=step)
    for _ in range(100):
        walk.step()
    trees = {"/": walk.model}
    trees |= {f"{root}/.snapshot/{name}": tree for (root, name), tree in walk.snapshots.items()}
    for path, tree in trees.items():
        nodes = [node for _, node in tree.walk()]
        counts, _ = finished(counting(walk.ns, path))
        assert counts.directories == sum(node.children is not None for node in nodes)
        assert counts.files == sum(node.children is None for node in nodes)
        assert counts.length == sum(block.num_bytes for node in nodes for block in node.blocks)
    inodes = {node.inode_id for tree in trees.values() for _, node in tree.walk()}
    counts, deleted = finished(counting(walk.ns, "/"))
    assert counts.files + counts.directories + deleted.files + deleted.directories == len(inodes)


def test_files_of_one_directory_with_different_layouts(world: Any) -> None:
    for name, length in (("inherits", 1), ("own", 10), ("single", 100)):
        world.write(f"/d/{name}", length)
    world.do(mutate.set_storage_policy, "/d", "ONE_SSD")
    world.do(mutate.set_storage_policy, "/d/own", "COLD")
    world.do(mutate.set_replication, "/d/single", 1)
    counts, _ = finished(counting(world.ns, "/d"))
    assert (counts.files, counts.length, counts.space) == (3, 111, 133)
    assert (counts.types[SSD], counts.types[DISK], counts.types[ARCHIVE]) == (101, 2, 30)


@pytest.mark.parametrize("changed", [2, 30, 40])
def test_files_with_earlier_states_among_others(world: Any, changed: int) -> None:
    for number in range(40):
        world.write(f"/d/{number}", 10)
    for number in range(changed):
        world.do(mutate.set_replication, f"/d/{number}", 5)
    world.do(snapshots.allow, "/d")
    world.do(snapshots.create, "/d", "s")
    for number in range(changed):
        world.do(mutate.set_replication, f"/d/{number}", 3)
    counts, _ = finished(counting(world.ns, "/d"))
    assert (counts.files, counts.length, counts.space) == (40, 400, 1200 + 20 * changed)


def test_changes_in_a_pause_neither_repeat_nor_hide_other_files(new_world: Any) -> None:
    world = new_world(Limits(summary_step=10, block_size_min=1))
    for number in range(10, 60):
        world.write(f"/d/{number}", 1)
    assert counted(counting(world.ns, "/d"))[1] == 5
    work = counting(world.ns, "/d")
    next(work)
    for number in (10, 11, 12, 59):
        world.do(mutate.delete, f"/d/{number}", False)
    world.write("/elsewhere", 100)  # It takes the row of a deleted file.
    counts, _ = finished(work)
    assert (counts.files, counts.length) == (49, 49)


def paused_in_snapshot(world: Any, pauses: int) -> Any:
    for name in "abcdef":
        for number in range(8):
            world.write(f"/d/{name}/{number}", 1)
    world.do(snapshots.allow, "/d")
    world.do(snapshots.create, "/d", "s")
    work = counting(world.ns, "/d/.snapshot/s")
    for _ in range(pauses):
        next(work)
    return work


@pytest.mark.parametrize("pauses", [1, 3])
def test_a_summary_fails_if_its_snapshot_is_deleted_in_a_pause(new_world: Any, pauses: int) -> None:
    world = new_world(Limits(summary_step=10, block_size_min=1))
    work = paused_in_snapshot(world, pauses)
    world.do(snapshots.delete, "/d", "s")
    world.write("/d/a/new", 100)
    world.do(snapshots.create, "/d", "s")
    with pytest.raises(FileNotFound, match=r"/d/\.snapshot/s"):
        finished(work)


@pytest.mark.parametrize("pauses", [1, 3])
def test_renames_in_a_pause_leave_a_snapshot_as_it_was(new_world: Any, pauses: int) -> None:
    world = new_world(Limits(summary_step=10, block_size_min=1))
    work = paused_in_snapshot(world, pauses)
    for name in "abcdef":
        world.do(mutate.rename, f"/d/{name}", f"/moved-{name}", overwrite=False)
        world.write(f"/moved-{name}/new", 100)
    counts, _ = finished(work)
    assert (counts.directories, counts.files, counts.length) == (7, 48, 48)


@pytest.mark.parametrize("seed", range(6))
def test_random_changes_in_every_pause(seed: int) -> None:
    walk = Walk(seed)
    walk.ns.limits = replace(walk.ns.limits, summary_step=3)
    for _ in range(100):
        walk.step()

    def disturbed(path: str) -> tree_counts.Counts:
        work = counting(walk.ns, path)
        for _ in range(30):
            try:
                next(work)
            except StopIteration as end:
                return end.value[0]
            walk.step()
        return finished(work)[0]

    for _ in range(3):
        assert disturbed("/").directories
        for (root, name), tree in list(walk.snapshots.items())[-1:]:
            blocks = [node.blocks for _, node in tree.walk()]
            try:
                counts = disturbed(f"{root}/.snapshot/{name}")
            except FileNotFound:
                assert walk.snapshots.get((root, name)) is not tree
            else:
                assert counts.files + counts.directories == len(blocks)
                assert counts.length == sum(one.num_bytes for each in blocks for one in each)


def test_a_wide_tree_counts_the_same_at_each_step_of_its_deletion(new_world: Any) -> None:
    world = new_world(Limits(summary_step=10, deletion_step=7, block_size_min=1))
    for number in range(90):
        world.write(f"/d/t/{number % 3}/{number}", 1)
    world.do(snapshots.allow, "/d")
    world.do(snapshots.create, "/d", "s")
    world.write("/d/t/1/later", 100)
    apply(world.ns, DeleteOp("/d/t", 1))
    found = []
    while world.ns.detached:
        free_next(world.ns)
        _, deleted = finished(counting(world.ns, "/d"))
        found.append((deleted.directories, deleted.files, deleted.length, deleted.space))
    assert len(found) > 10
    assert set(found) == {(4, 90, 90, 270)}


def test_the_first_closed_directory_is_named(world: Any) -> None:
    world.mkdir("/d")
    for name in "ab":
        world.mkdir(f"/d/{name}", 0o700)
    with pytest.raises(AccessControl, match='inode="/d/a"'):
        finished(counting(world.ns, "/d", world.bob))


@pytest.mark.parametrize(
    "places", [("/d/a/f", "/d/a/g"), ("/d/a/f", "/d/b/f"), ("/d/b/f", "/d/a/f")]
)
def test_a_file_that_was_in_two_places_has_its_newest_length_and_highest_replication(
    world: Any, places: tuple[str, str]
) -> None:
    first, second = places
    world.mkdir("/d/a")
    world.mkdir("/d/b")
    world.write(first, 10)
    world.do(snapshots.allow, "/d")
    world.do(snapshots.create, "/d", "old")
    world.do(mutate.rename, first, second, overwrite=False)
    world.do(mutate.set_replication, second, 1)
    world.write(f"{second}2", 5)
    world.do(mutate.concat, second, [f"{second}2"])
    world.do(snapshots.create, "/d", "new")
    world.do(mutate.delete, second, False)
    _, deleted = finished(counting(world.ns, "/d"))
    assert (deleted.files, deleted.length, deleted.space) == (1, 15, 45)


@pytest.mark.parametrize("has_older", [False, True])
@pytest.mark.parametrize("steps", [2, 5, 100])
@pytest.mark.parametrize("pauses", range(1, 5))
def test_rows_that_a_deleted_snapshot_frees_in_a_pause_are_not_counted(
    new_world: Any, pauses: int, steps: int, has_older: bool
) -> None:
    world = new_world(Limits(summary_step=10, deletion_step=5, block_size_min=1))
    for number in range(40):
        world.write(f"/d/t/{number % 2}/{number}", 1)
    world.do(snapshots.allow, "/d")
    if has_older:
        world.do(snapshots.create, "/d", "older")
    world.do(snapshots.create, "/d", "s")
    world.do(mutate.delete, "/d/t", True)
    while world.ns.detached:
        free_next(world.ns)
    work = counting(world.ns, "/d")
    for _ in range(pauses):
        next(work)
    apply(world.ns, DeleteSnapshotOp("/d", "s", 1))
    for _ in range(steps):
        free_next(world.ns)
    for number in range(10):
        world.write(f"/other{number}", 100)
    _, deleted = finished(work)
    assert deleted.length == deleted.files <= 40
    if has_older:
        assert (deleted.directories, deleted.files) == (3, 40)

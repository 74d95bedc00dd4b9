"""Every walk of a deep tree takes linear time, and those on the event loop pause (P7).

Work is counted in executed lines, for a tree and for one that is three times as deep.
"""

from __future__ import annotations

import tracemalloc
from collections.abc import Callable, Iterable, Iterator
from itertools import pairwise
from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.blocks.summaries.metasave import MetaSave
from hdfsd.namenode.fsck.corrupt_files import list_corrupt_blocks
from hdfsd.namenode.fsck.tree_walk import TreeWalk
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import ImageHeader, save
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.viewer.inode_paths import InodePaths
from hdfsd.namenode.namespace.apply import apply, free_next
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.query import snapshot_diff
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state import removal, usage
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, ROOT
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.support.deep_trees import DeepTree, lines_by_step
from tests.support.fakes.checked_files import CheckedFiles
from tests.support.steps import counted, finished
from tests.support.usage_from_scratch import check_usage

SMALL_STEPS = Limits(summary_step=20, deletion_step=80)
DEPTH = 100
ALICE = Principal("alice", frozenset({"staff"}))
Work = Callable[[], Iterable[object]]


def freeing(ns: Namespace, op: ops.EditOp) -> Iterator[None]:
    apply(ns, op)
    while removal.is_waiting(ns):
        yield
        free_next(ns)


def free_all(ns: Namespace, op: ops.EditOp) -> None:
    list(freeing(ns, op))


def take_snapshot(tree: DeepTree, name: str = "s") -> None:
    apply(tree.ns, ops.AllowSnapshotOp("/top"))
    apply(tree.ns, ops.CreateSnapshotOp("/top", name, tree.later()))


def deleted_in_snapshot(tree: DeepTree) -> None:
    take_snapshot(tree)
    free_all(tree.ns, ops.DeleteOp("/top/a", 1))


def renamed_in_snapshots(tree: DeepTree) -> None:
    """Renames every directory and every file, twice, with a snapshot before each round."""
    for old, new in ("a", "b"), ("b", "a"):
        take_snapshot(tree, old)
        for level in reversed(range(tree.depth)):
            above = "/top" + f"/{old}" * level
            file, other = ("f", "g") if old == "a" else ("g", "f")
            tree.move(f"{above}/{old}/{file}", f"{above}/{old}/{other}")
            tree.move(f"{above}/{old}", f"{above}/{new}")


def image_of(ns: Namespace) -> bytes:
    return b"".join(save(ns, ImageHeader(7, TxId(9))))


def reloaded(ns: Namespace) -> Namespace:
    new = Namespace(ns.limits, ns.permissions[0], 0)
    load(image_of(ns), new, "image")
    return new


def delete(tree: DeepTree) -> Work:
    return lambda: freeing(tree.ns, ops.DeleteOp("/top/a", 1))


def delete_in_snapshot(tree: DeepTree) -> Work:
    take_snapshot(tree)
    return delete(tree)


def delete_beside_snapshot(tree: DeepTree) -> Work:
    tree.mkdir("/other")
    tree.snapshot("/other")
    return delete(tree)


def delete_after_renames(tree: DeepTree) -> Work:
    renamed_in_snapshots(tree)
    return delete(tree)


def delete_snapshot(tree: DeepTree) -> Work:
    deleted_in_snapshot(tree)
    return lambda: freeing(tree.ns, ops.DeleteSnapshotOp("/top", "s", 1))


def delete_snapshot_after_renames(tree: DeepTree) -> Work:
    renamed_in_snapshots(tree)
    return lambda: freeing(tree.ns, ops.DeleteSnapshotOp("/top", "b", 1))


def check_permissions(tree: DeepTree) -> Work:
    top = tree.ns.lookup("/top")
    return lambda: permission.check_subtree_in_steps(tree.ns, ALICE, top, 7, ignore_empty=True)


def summary(tree: DeepTree) -> Work:
    return lambda: query.content_summary(tree.ns, ALICE, "/top")


def summary_during_a_deletion(tree: DeepTree) -> Work:
    for path in ("/wide", *(f"/wide/{number}" for number in range(100))):
        tree.mkdir(path)
    tree.delete("/wide")
    assert tree.ns.detached
    return summary(tree)


def summary_of_deleted(tree: DeepTree) -> Work:
    deleted_in_snapshot(tree)
    return summary(tree)


def summary_after_renames(tree: DeepTree) -> Work:
    renamed_in_snapshots(tree)
    return summary(tree)


def quota_of_snapshot(tree: DeepTree) -> Work:
    deleted_in_snapshot(tree)
    return lambda: query.quota_usage(tree.ns, ALICE, "/top/.snapshot/s")


def difference(tree: DeepTree) -> Work:
    take_snapshot(tree)
    tree.mkdir(f"{tree.path(tree.depth)}/new")
    return lambda: snapshot_diff.report(tree.ns, ALICE, "/top", "s", "")


def difference_page(tree: DeepTree) -> Work:
    difference(tree)
    cursor = snapshot_diff.Cursor(b"/".join([b"a"] * tree.depth), 0)
    return lambda: snapshot_diff.listing(tree.ns, None, "/top", ("s", ""), cursor)


def open_files_elsewhere(tree: DeepTree) -> Work:
    for level in range(1, tree.depth + 1):
        apply(tree.ns, ops.AppendOp(f"{tree.path(level)}/f", "c", "m", False))
    return lambda: query.open_files(tree.ns, "/top/a/f", 0, 1000)


def fsck(tree: DeepTree) -> Work:
    deleted_in_snapshot(tree)
    walk = TreeWalk(tree.ns, ALICE, "/top", with_snapshots=True)

    def steps() -> Iterator[None]:
        for _ in walk.run():
            yield
            walk.took_break()

    return steps


def save_and_load(tree: DeepTree) -> Work:
    return lambda: [reloaded(tree.ns)]


def save_and_load_deleted(tree: DeepTree) -> Work:
    deleted_in_snapshot(tree)
    return save_and_load(tree)


def save_and_load_moved_files(tree: DeepTree) -> Work:
    take_snapshot(tree)
    for level in range(1, tree.depth + 1):
        tree.move(f"{tree.path(level)}/f", f"{tree.path(level)}/g")
    return save_and_load(tree)


def save_and_load_renamed(tree: DeepTree) -> Work:
    renamed_in_snapshots(tree)
    return save_and_load(tree)


IN_STEPS = [
    *(delete, delete_in_snapshot, delete_beside_snapshot, delete_after_renames),
    *(delete_snapshot, delete_snapshot_after_renames, check_permissions),
    *(summary, summary_during_a_deletion, summary_of_deleted, summary_after_renames),
    *(quota_of_snapshot, difference, difference_page, fsck),
]
AT_ONCE = [
    *(open_files_elsewhere, save_and_load, save_and_load_deleted),
    *(save_and_load_moved_files, save_and_load_renamed),
]


@pytest.mark.slow
@pytest.mark.parametrize("walk", IN_STEPS + AT_ONCE, ids=lambda walk: walk.__name__)
def test_work_is_linear(walk: Callable[[DeepTree], Work]) -> None:
    policies = walk.__name__.startswith("delete")
    short, long = (
        lines_by_step(walk(DeepTree(depth, SMALL_STEPS, policies=policies)))
        for depth in (DEPTH, 3 * DEPTH)
    )
    assert sum(long) < 3.3 * sum(short)
    if walk in IN_STEPS:
        assert max(long) < sum(long) / 3


def test_a_tree_deeper_than_pythons_stack_keeps_its_counts() -> None:
    tree = DeepTree(1500, policies=True)
    deleted_in_snapshot(tree)
    ns = reloaded(tree.ns)
    found = finished(query.content_summary(ns, ALICE, "/top"))
    assert (found.snapshotDirectoryCount, found.snapshotFileCount) == (1500, 1500)
    assert usage.of_tree(ns, ROOT) == usage.of_tree(tree.ns, ROOT)
    assert usage.of_tree(ns, ROOT)[:3] == (3002, 15_000, 15_000)
    deepest = "/top/.snapshot/s" + "/a" * 1500 + "/f"
    assert [each.path for each in TreeWalk(ns, ALICE, "/top/.snapshot").run()][-1500] == deepest
    free_all(ns, ops.DeleteSnapshotOp("/top", "s", 1))
    assert ns.inode_count == 2
    check_usage(ns)


def test_directories_that_a_snapshot_releases_from_the_top_are_freed_in_steps() -> None:
    tree = DeepTree(300, SMALL_STEPS)
    take_snapshot(tree)
    for level in reversed(range(1, tree.depth + 1)):
        tree.delete(tree.path(level))
    counts = [
        tree.ns.inode_count for _ in freeing(tree.ns, ops.DeleteSnapshotOp("/top", "s", 1))
    ] + [tree.ns.inode_count]
    assert counts[-1] == 2
    assert max(before - after for before, after in pairwise(counts)) < 100


def peak_bytes(work: Callable[[], Any]) -> int:
    tracemalloc.start()
    try:
        work()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.slow
def test_memory_is_linear() -> None:
    """The paths of all directories of this tree have 36 MB."""
    tree = DeepTree(6000)
    deepest, limit = tree.path(6000), 20_000_000
    assert peak_bytes(lambda: tree.ns.lookup(deepest)) < limit
    assert peak_bytes(lambda: sum(1 for _ in TreeWalk(tree.ns, ALICE, "/").run())) < limit
    assert peak_bytes(lambda: list(difference(tree)())) < limit
    paths = InodePaths(ImageReader(image_of(tree.ns), "image"))
    row = tree.ns.lookup(deepest)
    assert tree.ns.kinds[row] == DIRECTORY
    assert peak_bytes(lambda: paths.path(tree.ns.ids[row])) < limit
    assert paths.path(tree.ns.ids[row]) == deepest


def test_long_paths_count_in_the_steps_of_their_lists() -> None:
    tree = DeepTree(400)
    open_files_elsewhere(tree)
    assert len(list(query.open_files(tree.ns, "/", 0, 1000))) >= 3


def test_blocks_with_long_paths_are_listed_in_steps() -> None:
    files, directory = CheckedFiles("a", "b"), ("/" + "x" * 250) * 30
    for number in range(60):
        files.lose(files.add(f"{directory}/{number}", 10)[0], "a", "b")
    ns = files.rig.state.namespace
    page, pauses = counted(list_corrupt_blocks(ns, files.blocks, directory, None))
    assert (len(page.blocks), pauses) == (60, 8)
    short, long = (
        len(list(MetaSave(files.blocks, 0, path_of).run(0, 0))) for path_of in (str, ns.path_of)
    )
    assert long == short + 2

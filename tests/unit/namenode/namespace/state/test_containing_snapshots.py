"""containing_snapshots: the random walks of test_history compare it with a model as well."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import AccessControl
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state import containing_snapshots
from hdfsd.namenode.namespace.state.containing_snapshots import is_in_snapshot, newest_snapshot
from hdfsd.namenode.namespace.state.tables.snapshot import NO_SNAPSHOT
from tests.support.random_snapshots import Walk
from tests.support.sizes import SetSizes
from tests.support.snapshot_tree import Tree
from tests.support.steps import finished


def containing(tree: Tree, row: int) -> list[int]:
    return [each for each in range(tree.ns.snapshots.counter) if is_in_snapshot(tree.ns, row, each)]


def test_a_row_is_in_the_snapshots_of_its_lifetime() -> None:
    tree = Tree("/d")
    for number in range(7):
        if number == 2:
            tree.mkdir("/d/a")
            row = tree.ns.lookup("/d/a")
            assert newest_snapshot(tree.ns, row) == NO_SNAPSHOT
        if number == 5:
            tree.delete("/d/a")
        tree.snapshot("/d")
    assert containing(tree, row) == [2, 3, 4]
    name = tree.ns.snapshots.directories[tree.ns.lookup("/d")].snapshots[3].name
    apply(tree.ns, ops.DeleteSnapshotOp("/d", name, 1))
    assert containing(tree, row) == [2, 4]


def test_directories_that_have_changed_places() -> None:
    tree = Tree("/d", "/d/a", "/d/a/b", "/d/a/b/kept", "/d/a/kept")
    rows = [tree.ns.lookup(path) for path in ("/d/a/kept", "/d/a/b/kept")]
    tree.snapshot("/d")
    tree.move("/d/a/b", "/d/b")
    moved = tree.move("/d/a", "/d/b/a")
    tree.snapshot("/d")
    assert [containing(tree, row) for row in (*rows, moved)] == [[0, 1], [0, 1], [1]]


def test_a_refusal_names_a_directory_whose_later_parent_is_gone() -> None:
    """The copy of `secret` must follow its deleted row to the parent that the snapshot has."""
    tree = Tree("/d", "/d/a", "/d/a/secret")
    apply(tree.ns, ops.SetPermissionsOp("/d/a/secret", 0o700))
    tree.snapshot("/d")
    name = f"s{tree.now_ms - 1}"
    tree.delete("/d/a/secret")
    tree.move("/d/a", "/b")
    tree.delete("/b")
    with pytest.raises(AccessControl, match='inode="/d/a/secret"'):
        finished(query.content_summary(tree.ns, Principal("eve"), f"/d/.snapshot/{name}"))


@pytest.mark.parametrize("seed", range(4))
def test_many_rows_get_the_answers_of_single_rows(seed: int, set_sizes: SetSizes) -> None:
    set_sizes(shared_search_neighbours=1)
    set_sizes(shared_search_levels=seed)
    walk = Walk(seed)
    for _ in range(200):
        walk.step()
    ns = walk.ns
    rows = sorted({*ns.rows_by_id(), *ns.snapshots.versions}, reverse=True)
    for below in range(ns.snapshots.counter + 1):
        expected = [containing_snapshots.newest_snapshot(ns, row, below) for row in rows]
        assert containing_snapshots.newest_of_all(ns, rows, below) == expected

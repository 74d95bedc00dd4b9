"""ancestors: remembered searches follow the changes of the tree."""

from __future__ import annotations

from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.namespace.state.tables.storage_policy import HOT_ID
from tests.support.deep_trees import DeepTree

ALL_SSD = 12


def test_a_search_follows_a_rename() -> None:
    tree = DeepTree(50)
    top, file = tree.ns.lookup("/top"), tree.ns.lookup(f"{tree.path(50)}/f")
    search = tree.ns.search_for({top})
    assert (search.nearest(file), search.nearest(top), search.nearest(NO_ROW)) == (top, top, NO_ROW)
    tree.move(tree.path(3), "/away")
    assert not search.covers(file)


def test_the_policy_of_a_deep_file_follows_its_directories() -> None:
    tree = DeepTree(50)
    file = tree.ns.lookup(f"{tree.path(50)}/f")
    assert attributes.effective_policy(tree.ns, file) == HOT_ID
    apply(tree.ns, ops.SetStoragePolicyOp(tree.path(2), ALL_SSD))
    assert attributes.effective_policy(tree.ns, file) == ALL_SSD
    tree.move(tree.path(3), "/away")
    assert attributes.effective_policy(tree.ns, file) == 0


def test_a_long_path_is_forgotten_with_its_directory() -> None:
    tree = DeepTree(600)
    row = tree.ns.directory_row(tree.path(600))
    assert tree.ns.directory_row(f"{tree.path(600)}a") == NO_ROW
    tree.move(tree.path(590), "/away")
    assert tree.ns.directory_row(tree.path(600)) == NO_ROW
    assert tree.ns.directory_row("/away" + "/a" * 10) == row

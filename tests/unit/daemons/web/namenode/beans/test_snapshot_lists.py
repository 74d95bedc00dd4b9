"""The bean SnapshotInfo."""

from __future__ import annotations

from hdfsd.base.config.sizes import ORDINARY
from hdfsd.daemons.web.namenode.beans.snapshot_lists import attributes
from tests.support.snapshot_tree import Tree
from tests.support.steps import counted


def test_directories_and_snapshots() -> None:
    tree = Tree("/a", "/b")
    tree.snapshot("/a")
    found, steps = counted(attributes(tree.ns))
    (directory,) = found["SnapshottableDirectories"]
    assert (directory["path"], directory["permission"]) == ("/a", 755)
    assert (directory["owner"], directory["snapshotNumber"]) == ("alice", 1)
    (snapshot,) = found["Snapshots"]
    assert snapshot["snapshotDirectory"].startswith("/a/.snapshot/")
    assert (snapshot["status"], steps) == ("ACTIVE", 0)


def test_many_are_listed_in_steps() -> None:
    tree = Tree("/a")
    for _ in range(ORDINARY.listed_snapshots_step + 1):
        tree.snapshot("/a")
    found, steps = counted(attributes(tree.ns))
    assert (steps, len(found["Snapshots"])) == (1, ORDINARY.listed_snapshots_step + 1)

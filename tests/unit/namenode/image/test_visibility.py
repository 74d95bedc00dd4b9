"""Snapshots that show an inode twice, because Hadoop did not record a move into a directory."""

from __future__ import annotations

import random

import pytest

from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply
from tests.support.contradictions import Records, check_goes_on, loaded, saved, view_of
from tests.support.snapshot_tree import FIRST, Tree


@pytest.mark.parametrize(
    ("moved", "paths", "repair"),
    [
        ("/a/q", {b"", b"/p", b"/p/x", b"/q", b"/p/x/new"}, "the count is corrected"),
        ("/a/p", {b"", b"/p", b"/p/x", b"/q"}, "is inside itself in snapshot 1"),
    ],
)
def test_an_unrecorded_move(moved: str, paths: set[bytes], repair: str) -> None:
    made = Tree("/a", "/a/p", "/a/p/x", "/a/q")
    made.snapshot("/a")
    made.snapshot("/a")
    made.move("/a/p/x", "/x")
    made.move(moved, "/x/new")
    image, repairs = Records(saved(made.ns)), []
    image.diffs[FIRST + 2][0][1].remove(b"new")
    ns = loaded(image.encoded(), repairs)
    assert repair in repairs[-1]
    assert {path for snapshot_id, path in view_of(ns) if snapshot_id == 0} == paths
    # Both former places may end with the same snapshot now, which Hadoop's format forbids.
    apply(ns, ops.RenameOp("/x/new", "/last", 9, bytes([ops.RENAME_NONE])))
    check_goes_on(ns, random.Random(0))


@pytest.mark.parametrize("seed", range(6))
def test_deleted_directories_that_were_inside_each_other(seed: int) -> None:
    made = Tree("/a", "/a/z", "/a/z/y", "/a/z/y/w", "/a/z/y/w/x")
    made.snapshot("/a")
    made.move("/a/z/y/w", "/a/w")
    made.move("/a/z", "/a/w/x/z")
    made.snapshot("/a")
    made.delete("/a/w")
    for ns in loaded(saved(made.ns)), made.ns:
        check_goes_on(ns, random.Random(seed), changes=0)

"""Every spelling of a path in an edit leads to the inode that Hadoop has changed."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import InvariantBroken
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.edit_paths import plain
from tests.support.random_snapshots import Walk


@pytest.mark.parametrize(
    ("logged", "meant"),
    [
        ("//", "/"),
        ("//a///d/", "/a/d"),
        ("/.reserved/raw", "/"),
        ("//.reserved//raw/a/", "/a"),
        ("/.reserved/rawer", "/.reserved/rawer"),
        ("/a/.reserved/raw", "/a/.reserved/raw"),
        ("/.reserved/.inodes/16385", "/"),
        ("/.reserved/.inodes/16385/..", "/"),
        ("/.reserved/.inodes/16385/a", "/a"),
        ("/.reserved/.inodes/+016386/d/", "/a/d"),
        ("/.reserved/.inodes/16386/..d", "/a/..d"),
        ("/.reserved/.inodes/16389/../ignored", "/a"),
    ],
)
def test_spellings(logged: str, meant: str) -> None:
    walk = Walk(0)
    walk.mkdir("/a/d")
    assert plain(walk.ns, logged) == meant


def test_the_id_of_a_deleted_inode_means_its_last_path() -> None:
    walk = Walk(0)
    walk.mkdir("/a/d")
    walk.apply(ops.CreateSnapshotOp("/a", "s", 5))
    walk.apply(ops.DeleteOp("/a/d", 6))
    walk.apply(ops.DeleteSnapshotOp(f"/.reserved/.inodes/{walk.ids}/..", "s", 7))
    assert walk.ns.snapshots.count == 0


@pytest.mark.parametrize("number", ["0", "7", "99999", "9" * 19, "-1", "x"])
def test_an_unknown_id_does_not_fit(number: str) -> None:
    with pytest.raises(InvariantBroken, match="does not exist"):
        Walk(0).apply(ops.SetQuotaOp(f"/.reserved/.inodes/{number}", 5, 5))

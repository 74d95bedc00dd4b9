"""snapshot_copies: a copy keeps what the inode loses later; test_history walks through changes."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.journal.editlog.ops import XATTR_USER, PermissionStatus, SymlinkOp, XAttr
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.state import inode_records, snapshot_copies


@pytest.mark.parametrize("path", ["/d", "/d/f", "/d/link"])
def test_a_copy_has_all_attributes_and_is_not_found_by_id(world: Any, path: str) -> None:
    ns = world.ns
    world.write("/d/f", 10, 20)
    world.apply([SymlinkOp(20000, "/d/link", "/x", 1, 1, PermissionStatus("a", "b", 0o777))])
    world.do(mutate.set_quota, "/d", 100, 1 << 30)
    if path != "/d/link":
        world.do(mutate.set_xattr, path, XAttr(XATTR_USER, "k", b"v"), 1)
    row, before = ns.lookup(path), (ns.inode_count, ns.blocks.total)
    record, children = inode_records.record_of(ns, row), list(ns.children.rows.get(row, ()))
    copied = snapshot_copies.copy_inode(ns, row)
    assert (ns.inode_count, ns.blocks.total) == before
    assert ns.row_of(ns.ids[row]) == row
    world.do(mutate.delete, "/d", True)
    assert inode_records.record_of(ns, copied) == record
    assert list(ns.children.rows.get(copied, ())) == children
    snapshot_copies.free(ns, copied)
    assert (ns.inode_count, ns.extra_rows, ns.xattrs, ns.children.rows) == (1, 0, {}, {})

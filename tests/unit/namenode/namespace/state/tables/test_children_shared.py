"""Snapshots of a directory share its list of children while that stays the same."""

from __future__ import annotations

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace


def empty() -> Namespace:
    return Namespace(Limits(), Permission("u", "g", 0o755), 0)


@pytest.mark.parametrize("restarts", [False, True])
def test_a_rename_leaves_the_old_name_in_every_shared_list(restarts: bool) -> None:
    ns = empty()
    apply(ns, ops.AllowSnapshotOp("/"))
    for inode_id, name in enumerate("ab", 20_000):
        apply(ns, ops.MkdirOp(inode_id, f"/{name}", 0, 0, ops.PermissionStatus("u", "g", 0o755)))
        for number in range(3):
            apply(ns, ops.CreateSnapshotOp("/", f"{name}{number}", 0))
    if restarts:
        image, ns = b"".join(save(ns, ImageHeader(1, TxId(1)))), empty()
        load(image, ns, "image")
    apply(ns, ops.RenameOldOp("/a", "/c", 0))

    lists = [ns.children.rows[copy] for _, copy in ns.snapshots.versions[ns.lookup("/")]]
    assert [b"".join(ns.names[row] for row in rows) for rows in lists] == [b"a"] * 3 + [b"ab"] * 3
    assert len(set(map(id, lists))) == 2

"""Ordinary inodes from columns, with free rows for the others."""

from __future__ import annotations

import numpy as np

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.namenode.namespace.state import inode_records
from hdfsd.namenode.namespace.state.inode_columns import InodeColumns, indexed_rows, restore
from hdfsd.namenode.namespace.state.tables.inode import (
    DIRECTORY,
    FILE,
    FREE,
    ROOT,
    FileLayout,
    Permission,
    SymlinkRow,
)
from hdfsd.namenode.namespace.state.tree import Namespace

OWNER = Permission("ann", "staff", 0o750)
BLOCK = Block(BlockId(1 << 30), 9, GenStamp(1001))


def columns(ns: Namespace, ids: list[int]) -> InodeColumns:
    """A file with a block, an inode that follows by itself, and a directory."""
    owner, layout = ns.intern_permission(*OWNER), ns.intern_layout(FileLayout(3, 128, 0, 0))
    return InodeColumns(
        kinds=np.array([FILE, FREE, DIRECTORY], np.uint8),
        names=[b"file", b"", b"directory"],
        ids=np.array(ids, np.int64),
        permissions=np.array([owner, 0, owner], np.uint32),
        layouts=np.array([layout, 0, 0], np.uint32),
        mtimes=np.array([5, 0, 7], np.int64),
        atimes=np.array([6, 0, 0], np.int64),
        block_counts=np.array([1, 0, 0]),
        blocks=np.array([[BLOCK.block_id, BLOCK.gen_stamp, BLOCK.num_bytes]]),
    )


def fresh() -> Namespace:
    return Namespace(Limits(), Permission("root", "root", 0o755), 1)


def test_every_attribute_is_there() -> None:
    ns = fresh()
    assert restore(ns, columns(ns, [16399, 0, 16386]))
    link = SymlinkRow(InodeId(16388), b"link", 0, 1, 2, b"/file")
    inode_records.restore_symlink(ns, link)
    inode_records.restore_children(ns, InodeId(16385), [InodeId(n) for n in (16386, 16399, 16388)])
    inode_records.check_restored(ns)
    _, directory, found, file = inode_records.all_records(ns)
    assert found == link
    assert (directory.name, directory.mtime_ms) == (b"directory", 7)
    assert (file.name, file.mtime_ms, ns.permissions[file.permission]) == (b"file", 5, OWNER)
    assert ns.blocks_of(InodeId(16399)) == (BLOCK,)
    assert (ns.inode_count, ns.blocks.total) == (4, 1)
    assert ns.row_of(16388) == ns.row_of(16399) + 1


def test_an_id_that_occurs_twice_changes_nothing() -> None:
    for ids in ([16399, 0, 16399], [16385, 0, 16386]):
        ns = fresh()
        assert not restore(ns, columns(ns, ids))
        assert (len(ns.ids), ns.inode_count, ns.row_of(16385)) == (1, 1, ROOT)


def test_batches_of_rows_are_in_the_order_of_ids() -> None:
    ns = fresh()
    for row in range(1, 3 * ORDINARY.batch_rows):
        ns.index.add(1_000_000 - 3 * row, row)
    batches = list(indexed_rows(ns))
    assert len(batches) == 3
    assert np.concatenate(batches).tolist() == list(ns.index.rows())

"""Core. Large images whose inode and block ids are a given distance apart."""

from __future__ import annotations

import numpy as np

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import ROOT_INODE_ID, TxId
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state import inode_columns, inode_records
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, Permission
from hdfsd.namenode.namespace.state.tree import Namespace

FIRST_ID = 5_000_000_000
GROUP = 1000


def spaced_image(inodes: int, step: int) -> bytes:
    """Returns an image in which a directory and 999 files alternate. Each file has one block, with
    the file's own id."""
    ns = Namespace(Limits(), Permission("hdfs", "supergroup", 0o755), 0)
    ids = FIRST_ID + step * np.arange(inodes)
    is_file, ones = np.arange(inodes) % GROUP > 0, np.ones(inodes, np.int64)
    columns = inode_columns.InodeColumns(
        kinds=np.where(is_file, FILE, DIRECTORY).astype(np.uint8),
        names=[b"part-%08d" % number for number in range(inodes)],
        ids=ids,
        permissions=np.zeros(inodes, np.uint32),
        layouts=np.full(inodes, ns.intern_plain_layout(3, 1 << 27), np.uint32),
        mtimes=ones,
        atimes=ones,
        block_counts=ones * is_file,
        blocks=np.column_stack((ids, ones, ones))[is_file],
    )
    assert inode_columns.restore(ns, columns)
    inode_records.restore_children(ns, ROOT_INODE_ID, ids[::GROUP].tolist())
    for at in range(0, inodes, GROUP):
        inode_records.restore_children(ns, int(ids[at]), ids[at + 1 : at + GROUP].tolist())
    ns.last_inode_id = ns.last_block_id = int(ids[-1])
    return b"".join(save(ns, ImageHeader(77, TxId(0))))

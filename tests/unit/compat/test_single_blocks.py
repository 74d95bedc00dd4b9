"""The columns of inodes still take and show the fields of release bbabd438."""

from __future__ import annotations

import numpy as np

from hdfsd.base.ids import InodeId
from hdfsd.compat.members import resolve
from hdfsd.namespace.state.inode_columns import restore
from tests.unit.namespace.state.test_inode_columns import BLOCK, columns, fresh

FIELDS = {"block_ids": BLOCK.block_id, "stamps": BLOCK.gen_stamp, "lengths": BLOCK.num_bytes}
FORMER = {name: np.array([value, 0, 0]) for name, value in FIELDS.items()}


def test_inode_columns() -> None:
    kind, ns = resolve("hdfsd.namespace.state.inode_columns:InodeColumns"), fresh()
    new = columns(ns, [16399, 0, 16386])
    head = new.kinds, new.names, new.ids, new.permissions, new.layouts, new.mtimes, new.atimes
    by_name, by_position = kind(*head, **FORMER), kind(*head, *FORMER.values())
    for one in (by_name, by_position, kind(*head, new.block_counts, new.blocks)):
        assert all((getattr(one, name) == column).all() for name, column in FORMER.items())
    assert restore(ns, by_name)
    assert ns.blocks_of(InodeId(16399)) == (BLOCK,)


def test_plain_inodes() -> None:
    kind = resolve("hdfsd.image.columns.plain_inodes:PlainInodes")
    found = kind(*(np.full(3, number) for number in range(12)), **FORMER)
    assert (found.ids[0], found.policies[0]) == (1, 11)
    assert all((getattr(found, name) == column).all() for name, column in FORMER.items())

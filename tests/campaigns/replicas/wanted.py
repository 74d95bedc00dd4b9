"""Lists the blocks that the files of a namespace need, each with its replication.

The campaign's checks compare the block map and the disks with this list. It is therefore computed
from the namespace alone, so that a fault in the block map can't change the expected result.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from hdfsd.base.ids import Block, BlockId
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state import snapshot_history as history
from hdfsd.namenode.namespace.state.tables.inode import FILE
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.erasure.layout import Layout


class Wanted(NamedTuple):
    """A replicated block, or a unit of a group that has data."""

    block: Block
    replication: int
    whole: Block
    """The block itself, or the unit's group."""
    layout: Layout | None

    def units(self) -> list[Block]:
        if self.layout is None:
            return [self.block]
        indices = self.layout.stored_indices(self.whole.num_bytes)
        return [self.layout.unit(self.whole, index) for index in indices]

    def is_readable(self, exists: Callable[[Block], object]) -> bool:
        """Returns whether the whole block or group can be read from the parts that exist."""
        needed = self.layout.used_data_units(self.whole.num_bytes) if self.layout else 1
        return sum(bool(exists(unit)) for unit in self.units()) >= needed


def wanted_in(ns: Namespace, *, with_snapshots: bool) -> dict[BlockId, Wanted]:
    """Returns the finished blocks with data. Count snapshots only while no cleanup is waiting."""
    rows = [row for row in ns.rows_by_id() if ns.is_current(row)]
    found = {}
    for row in {*rows, *ns.snapshots.versions} if with_snapshots else rows:
        if ns.kinds[row] != FILE:
            continue
        blocks, replication = list(ns.blocks.of(row)), ns.layouts[ns.layout_of[row]].replication
        if row in ns.open_files and ns.open_files[row].last_open:
            del blocks[-1:]
        if with_snapshots:
            held, own = history.snapshot_blocks(ns, row), ns.blocks.of(row)
            blocks += [held[one] for one in held.keys() - {block.block_id for block in own}]
            replication = history.replication(ns, row)
        layout = attributes.striping(ns, row)
        for block in blocks:
            if block.num_bytes and block.block_id not in ns.snapshots.unfinished_blocks:
                whole = Wanted(block, 1 if layout else replication, block, layout)
                found |= {unit.block_id: whole._replace(block=unit) for unit in whole.units()}
    return found

"""Core. Adds the complete blocks of a large image to the block map at once."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.containers.id_index import IdIndex
from hdfsd.base.containers.id_pages import set_rows
from hdfsd.base.errors import ensure
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.namenode.blocks.blockmap import GROUP_KEY_MASK, PAGE_BITS, STORED
from hdfsd.namenode.blocks.columns.table import unit_lengths
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.protocol.erasure.layout import UNITS_MAX, Layout


@dataclass(slots=True)
class BlockColumns:
    """The columns of complete block groups, or of complete blocks with sequential ids."""

    ids: NDArray[np.int64]
    stamps: NDArray[np.int64]
    lengths: NDArray[np.int64]
    inodes: NDArray[np.int64]
    replications: NDArray[np.int16]


def add(manager: BlockManager, columns: BlockColumns) -> None:
    """Adds blocks without replicas; call it before DataNodes report. Raises InvariantBroken when an
    id is already there."""
    blocks = manager.blocks
    rows = blocks.add_rows(
        columns.ids.tobytes(),
        columns.stamps.tobytes(),
        columns.lengths.tobytes(),
        columns.inodes.tobytes(),
        columns.replications.tobytes(),
    )
    _index(blocks.sequential, columns.ids, rows)
    _note_newest(manager, columns)


def add_groups(manager: BlockManager, columns: BlockColumns, layout: Layout) -> None:
    """Works like `add` for block groups of one layout, and ignores their replications."""
    ids, blocks = columns.ids, manager.blocks
    target = blocks.columns()
    ensure("B1", not (ids % UNITS_MAX).any(), "a block group has the id of a unit")
    is_new = not target.random_ids or target.random_ids.keys().isdisjoint(ids.tolist())
    ensure("B1", is_new, "a block group has the id of a block")
    rows = blocks.add_empty_groups(layout, len(ids))
    values, own = target.values, slice(len(target.values.ids) - len(ids), None)
    np.asarray(values.ids)[own] = ids
    np.asarray(values.lengths)[own] = columns.lengths
    np.asarray(values.inodes)[own] = columns.inodes
    np.asarray(values.stamps)[own] = columns.stamps
    for index in range(layout.units):
        is_stored = unit_lengths(layout, columns.lengths, index) > 0
        np.asarray(target.states)[rows.start + 1 + index :: rows.step][is_stored] |= STORED
        np.asarray(values.replications)[own] += is_stored
    _index(blocks.groups, ids >> 4 & GROUP_KEY_MASK, rows)
    for at in np.flatnonzero(columns.lengths <= 0).tolist():
        blocks.set_block(rows[at], blocks.block(rows[at]))  # An empty group is safe at once.
    manager.reconciler.group_id_seen = int(ids.max(initial=manager.reconciler.group_id_seen))
    _note_newest(manager, columns)


def _index(index: IdIndex, keys: NDArray[np.int64], rows: range) -> None:
    values = np.arange(rows.start + 1, rows.stop + 1, rows.step, dtype=np.int32)
    added = set_rows(
        keys, values, PAGE_BITS, index.pages.get, index.extended_page, 0, scattered=index.scattered
    )
    ensure("B1", added, "a block is in the map already, or belongs to two files")


def _note_newest(manager: BlockManager, columns: BlockColumns) -> None:
    newest = (
        BlockId(int(columns.ids.max(initial=0))),
        0,
        GenStamp(int(columns.stamps.max(initial=0))),
    )
    manager.edits.note_block(Block(*newest))

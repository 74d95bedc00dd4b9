"""Core. Adds the complete blocks of a large image to the block map at once. It imports numpy."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.containers.id_pages import set_rows
from hdfsd.base.errors import ensure
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.blocks.blockmap import PAGE_BITS
from hdfsd.blocks.manager import BlockManager


@dataclass(slots=True)
class BlockColumns:
    """The columns of complete blocks with sequential ids, which begin at FIRST_BLOCK_ID."""

    ids: NDArray[np.int64]
    stamps: NDArray[np.int64]
    lengths: NDArray[np.int64]
    inodes: NDArray[np.int64]
    replications: NDArray[np.int16]


def add(manager: BlockManager, columns: BlockColumns) -> None:
    """Adds blocks without replicas; call it before DataNodes report. Raises InvariantBroken when an
    id is already there."""
    if not len(columns.ids):
        return
    blocks = manager.blocks
    rows = blocks.add_rows(
        columns.ids.tobytes(),
        columns.stamps.tobytes(),
        columns.lengths.tobytes(),
        columns.inodes.tobytes(),
        columns.replications.tobytes(),
    )
    # The pages contain row + 1.
    numbers = np.arange(rows.start + 1, rows.stop + 1, dtype=np.int32)
    added = set_rows(
        columns.ids,
        numbers,
        PAGE_BITS,
        blocks.sequential.pages.get,
        blocks.extended_page,
        0,
        scattered=blocks.sequential.scattered,
    )
    ensure("B1", added, "a block is in the map already, or belongs to two files")
    newest = BlockId(int(columns.ids.max())), 0, GenStamp(int(columns.stamps.max()))
    manager.edits.note_block(Block(*newest))

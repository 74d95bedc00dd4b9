"""Core. Queues a misplaced block for repair, at the request of `fsck -replicate`."""

from __future__ import annotations

from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.blockmap import NO_ROW
from hdfsd.namenode.blocks.manager import BlockManager


def copy_to_another_rack(manager: BlockManager, block_id: BlockId) -> bool:
    """Checks the block again, so that the next round orders the copies that it needs. Returns False
    if it is not misplaced, or if this NameNode sends no commands now."""
    row = manager.blocks.row(block_id)
    if row == NO_ROW or not manager.lifecycle.sends_commands:
        return False
    manager.redundancy.evaluate(row)
    return manager.blocks.has_minimum(row, 1) and manager.redundancy.is_misplaced(row)

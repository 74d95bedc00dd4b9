"""Core. Blocks that were being written when their file was deleted, and that snapshots still hold.

Their replicas are unfinished, and unreadable after a restart of their DataNodes, so they need a
block recovery although no lease covers them (invariant S4). Hadoop's edits address blocks by path,
and these blocks have none. So hdfsd logs the result by setting and removing a hidden xattr of the
root. In an image the deleted file is still under construction, as in Hadoop's images.

Hadoop replays the recovery of such a block without updating the block, so hdfsd repeats that
recovery.
"""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.journal.editlog.ops import XATTR_SYSTEM, EditOp, RemoveXAttrOp, SetXAttrOp, XAttr
from hdfsd.namenode.namespace.snapshot_losses import shorten_block
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.effects import BlockGivenUp, BlocksRemoved, BlockUpdated, Effect
from hdfsd.namenode.namespace.state.growing_copies import complete_block
from hdfsd.namenode.namespace.state.tree import Namespace

XATTR_NAME = "hdfsd.snapshot.recovered.block"
"""The xattr's name. Its value is the block's id, and then its length and generation stamp unless
the block is lost."""


def ops_to_finish(block_id: BlockId, recovered: Block | None) -> list[EditOp]:
    """Returns the ops that record the result of a recovery, which is None if it found no data."""
    numbers = (recovered.num_bytes, recovered.gen_stamp) if recovered else ()
    value = b" ".join(b"%d" % number for number in (block_id, *numbers))
    return [
        SetXAttrOp("/", (XAttr(XATTR_SYSTEM, XATTR_NAME, value),)),
        RemoveXAttrOp("/", (XAttr(XATTR_SYSTEM, XATTR_NAME, None),)),
    ]


def result_in(xattrs: Sequence[XAttr]) -> tuple[BlockId, Block | None] | None:
    """Returns the arguments of `ops_to_finish` if these are the xattrs of its first op."""
    if len(xattrs) != 1 or (xattrs[0].namespace, xattrs[0].name) != (XATTR_SYSTEM, XATTR_NAME):
        return None
    number, *rest = map(int, (xattrs[0].value or b"").split())
    block_id = BlockId(number)
    return block_id, Block(block_id, rest[0], GenStamp(rest[1])) if rest else None


def finish(ns: Namespace, block_id: BlockId, recovered: Block | None) -> Sequence[Effect]:
    """Applies the result of a recovery, unless the block's last snapshot has been deleted."""
    unfinished = ns.snapshots.unfinished_blocks.get(block_id)
    if unfinished is None:
        return ()
    row = ns.newest_row(unfinished.inode_id)
    with usage.recounting(ns, [row]):
        del ns.snapshots.unfinished_blocks[block_id]
        if not unfinished.block.num_bytes and not (recovered and recovered.num_bytes):
            complete_block(ns, row, unfinished.block)
            ns.blocks.total -= 1
            return (BlocksRemoved((block_id,)),)
        if recovered is None:
            # The active NameNode may have a length from the writer that no edit has recorded.
            logged = unfinished.block
            return BlockUpdated(unfinished.inode_id, logged, logged, False), BlockGivenUp(block_id)
        ns.snapshots.grown_blocks[block_id] = recovered
        complete_block(ns, row, recovered)
        shorten_block(ns, row, block_id, recovered.num_bytes)
    return (BlockUpdated(unfinished.inode_id, unfinished.block, recovered, True),)

"""Core. Lets the extension replay runs of ordinary edits (D19, docs/contributors/native.md).
Enforces P4."""

from __future__ import annotations

from hdfsd.base import native
from hdfsd.base.errors import ensure
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId, TxId
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namespace.apply import is_settled
from hdfsd.standby.replay import Edits


def replay_run(state: NameNodeState, edits: Edits, now_ms: int) -> tuple[int, int]:
    """Replays the first edits, with the same effect as `state.replay` on each
    (standby.replay.ApplyRun)."""
    namespace, blocks = state.namespace, state.blocks
    if not native.AVAILABLE or blocks.lifecycle.active or not is_settled(namespace):
        return edits.offset, 0
    ensure("P4", edits.first_txid == state.applied_txid + 1, edits.first_txid, state.applied_txid)
    replayed = native.extension.replay(edits, namespace, blocks.edits.rules(), state.retry, now_ms)
    if replayed is None:
        return edits.offset, 0
    offset, count, (complete, being_written, completed, steps, removed) = replayed
    blocks.edits.add_complete_blocks(*complete)
    for inode_id, values, replication in being_written:
        blocks.edits.add_block(InodeId(inode_id), _block(*values), replication, True)
    for inode_id, values in completed:
        block = _block(*values)
        blocks.edits.update_block(InodeId(inode_id), block, block, True)
    for gen_stamp, inode_id, values, new_replication, is_complete in steps:
        block = _block(*values)
        blocks.edits.update_gen_stamp(GenStamp(gen_stamp))
        if new_replication is None:
            blocks.edits.update_block(InodeId(inode_id), block, block, is_complete)
        else:
            blocks.edits.add_block(InodeId(inode_id), block, new_replication, not is_complete)
    blocks.edits.remove_blocks(removed)
    blocks.edits.update_gen_stamp(namespace.gen_stamp)
    state.applied_txid = TxId(state.applied_txid + count)
    state.replayed_ms = now_ms
    return offset, count


def _block(block_id: int, length: int, gen_stamp: int) -> Block:
    return Block(BlockId(block_id), length, GenStamp(gen_stamp))

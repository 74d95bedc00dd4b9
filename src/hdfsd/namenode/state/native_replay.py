"""Core. Lets the extension replay runs of ordinary edits (D19, docs/contributors/native.md).
Enforces P4."""

from __future__ import annotations

from hdfsd.base import native
from hdfsd.base.errors import ensure
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId, TxId
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.namespace.apply import is_settled, set_times
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.standby.replay import Edits
from hdfsd.namenode.state import native_changes
from hdfsd.namenode.state.native_settings import may_use_extension
from hdfsd.namenode.state.state import NameNodeState

_Step = tuple[int, int, tuple[int, int, int], tuple[int, int] | None, bool]
"""One change of a block (`Step` in native/src/namenode/block_changes.rs)."""


def replay_run(state: NameNodeState, edits: Edits, now_ms: int) -> tuple[int, int]:
    """Replays the first edits, with the same effect as `state.replay` on each
    (standby.replay.ApplyRun)."""
    namespace, blocks = state.namespace, state.blocks
    if blocks.lifecycle.active or not (
        may_use_extension(namespace.limits) and is_settled(namespace)
    ):
        return edits.offset, 0
    if state.replayed_calls.awaited_txid == edits.first_txid:
        return edits.offset, 0  # The extension knows only the receipts that it has read itself.
    ensure("P4", edits.first_txid == state.applied_txid + 1, edits.first_txid, state.applied_txid)
    replayed = native.extension.replay(
        edits, namespace, native_changes, blocks.edits.rules(), state.retry, now_ms
    )
    if replayed is None:
        return edits.offset, 0
    offset, count, (complete, being_written, completed, steps, removed), times = replayed
    set_times(namespace, times)
    blocks.edits.add_complete_blocks(*complete)
    for inode_id, values, replication in being_written:
        blocks.edits.add_block(InodeId(inode_id), _block(*values), replication, True)
    for inode_id, values in completed:
        block = _block(*values)
        blocks.edits.update_block(InodeId(inode_id), block, block, True)
    _apply_steps(namespace, blocks, steps)
    blocks.edits.remove_blocks(removed)
    blocks.edits.update_gen_stamp(namespace.gen_stamp)
    state.applied_txid = TxId(state.applied_txid + count)
    state.replayed_ms = now_ms
    return offset, count


def _apply_steps(ns: Namespace, blocks: BlockManager, steps: list[_Step]) -> None:
    """Applies changes of groups, and of blocks that DataNodes may have reported already. If the
    reports agree with a new block's later completion, the block is added as complete. A group must
    have no reports for that, because the lengths of its units are checked at its completion."""
    edits, queued = blocks.edits, blocks.reconciler.queued_messages
    completed = {step[2][0]: _block(*step[2]) for step in steps if step[3] is None}
    for gen_stamp, inode_id, values, new, is_complete in steps:
        edits.update_gen_stamp(GenStamp(gen_stamp))
        final = completed.get(values[0])
        if new is None:
            if final is not None:
                edits.update_block(InodeId(inode_id), final, final, is_complete)
            continue
        (replication, policy_id), block = new, _block(*values)
        layout = ns.retained.ec_policy(policy_id).layout if policy_id else None
        units = range(values[0], values[0] + layout.units) if layout and queued.count else ()
        is_reported = any(unit in queued.block_ids for unit in units)
        if final is not None and not is_reported and queued.agree_with(final):
            block, is_complete = completed.pop(values[0]), True
        edits.add_block(InodeId(inode_id), block, replication, not is_complete, layout=layout)


def _block(block_id: int, length: int, gen_stamp: int) -> Block:
    return Block(BlockId(block_id), length, GenStamp(gen_stamp))

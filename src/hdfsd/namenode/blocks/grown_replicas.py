"""Core. Cuts replicas back to their block's length after a restore has discarded appends.

Readers can use such a replica as it is, but an append can't. Each DataNode cuts its own replica in
a block recovery, and the block then takes the stamp of that recovery. The stamp is in the same gap
as the replica's former one, so a second restore from the same backup trusts the replica too.
"""

from __future__ import annotations

from dataclasses import replace

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.located import BlockRecovery
from hdfsd.namenode.blocks.queued_messages import QueuedMessages
from hdfsd.protocol.wire.replica_state import ReplicaState


class GrownReplicas(QueuedMessages):
    """The last reports of the replicas that extend their blocks, and the running cuts."""

    def __init__(self) -> None:
        super().__init__()
        self._cuts: dict[BlockId, tuple[GenStamp, int]] = {}
        """The stamp and the deadline of each block's last cut."""

    def advance(self, block: Block, now_ms: int, timeout_ms: int) -> Block | None:
        """Returns the block with the stamp that it must take, once its replicas have the right
        length. Until then, it orders cuts. A replica that misses the deadline becomes outdated."""
        reports = self.of_block(block.block_id)
        newest = replace(block, gen_stamp=max(one.block.gen_stamp for one in reports))
        fits = [one.block == newest and one.state == ReplicaState.FINALIZED for one in reports]
        stamp, until_ms = self._cuts.get(block.block_id, (GenStamp(0), 0))
        is_due = now_ms >= until_ms
        if newest.gen_stamp >= stamp and (all(fits) or (any(fits) and stamp and is_due)):
            self._cuts.pop(block.block_id, None)
            return newest
        if is_due:
            stamp = GenStamp(max(stamp, newest.gen_stamp) + 1)
            self._cuts[block.block_id] = stamp, now_ms + timeout_ms
            for one in reports:
                one.storage.node.recoveries[block.block_id] = None
        return None

    def commands(self, node: DataNode, block: Block) -> list[BlockRecovery]:
        """Returns the cut that `advance` has ordered on this DataNode, if it is still needed."""
        cut = self._cuts.get(block.block_id)
        return [
            BlockRecovery(block, cut[0], [one.storage], block.num_bytes, block.block_id)
            for one in self.of_block(block.block_id)
            if cut is not None and one.storage.node is node
        ]

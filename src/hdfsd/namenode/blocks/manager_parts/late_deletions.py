"""Core. Finds the surplus replicas whose deletion is overdue, because its command may be lost.

Behaviour: Hadoop's BlockManager.processTimedOutExcessBlocks.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator

from hdfsd.base.config.fields import number_of
from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.blocks.datanodes import Storage
from hdfsd.namenode.blocks.repair.redundancy import Redundancy


class LateDeletions:
    """The surplus replicas in the order of their choice. It is idle unless a key is set."""

    def __init__(self, settings: BlockSettings, blocks: BlockMap, redundancy: Redundancy) -> None:
        self._blocks = blocks
        self._redundancy = redundancy
        self._timeout_ms = number_of(settings, "excess_timeout_ms")
        self._checks_max = number_of(settings, "excess_checks_max")
        self._chosen: deque[tuple[int, BlockId, Storage]] = deque()
        if (settings.excess_timeout_ms, settings.excess_checks_max) != (None, None):
            redundancy.excess.on_added = self._chosen.append

    def order_again(self, now_ms: int) -> Iterator[None]:
        """Queues the overdue deletions again, in steps."""
        seen, left = 0, self._checks_max
        while left and self._chosen and self._chosen[0][0] + self._timeout_ms <= now_ms:
            _, block_id, first = self._chosen.popleft()
            # The replica may have moved to another volume of its DataNode.
            surplus = (self._blocks.storages[i] for i in self._redundancy.excess_storages(block_id))
            if storage := next((one for one in surplus if one.node is first.node), None):
                left -= 1
                self._chosen.append((now_ms, block_id, storage))
                if not storage.contents_stale:
                    block = self._blocks.block(self._blocks.replica_row(block_id))
                    self._redundancy.removals.invalidate(storage.node, block)
            seen += 1
            if seen % self._blocks.sizes.evaluated_blocks_step == 0:
                yield

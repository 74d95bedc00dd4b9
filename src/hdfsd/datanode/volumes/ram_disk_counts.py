"""Adapter. Counts what happens to the replicas of RAM_DISK volumes.

The names are those of Hadoop's bean DataNodeActivity.
"""

from __future__ import annotations

import time
from dataclasses import dataclass

from hdfsd.base.ids import BlockId
from hdfsd.datanode.replicas.activity import Activity
from hdfsd.datanode.replicas.replica import Replica


@dataclass(slots=True)
class _History:
    finalized_ns: int
    was_read: bool = False
    was_saved: bool = False


class RamDiskCounts:
    """The counts of one DataNode. Callers must hold the lock of the replicas."""

    def __init__(self, activity: Activity) -> None:
        self._activity = activity
        self._histories: dict[BlockId, _History] = {}

    def arrived(self, block_id: BlockId) -> None:
        self._histories[block_id] = _History(time.monotonic_ns())

    def read(self, block_id: BlockId) -> None:
        self._histories[block_id].was_read = True
        self._activity.add(RamDiskBlocksReadHits=1)

    def saved(self, replica: Replica) -> None:
        if (history := self._histories.get(replica.block_id)) is not None:
            history.was_saved = True
            self._activity.add(RamDiskBlocksLazyPersisted=1)
            self._activity.add(RamDiskBytesLazyPersisted=replica.on_disk)
            self._add_age("RamDiskBlocksLazyPersistWindowMs", history)

    def evicted(self, block_id: BlockId) -> None:
        if (history := self._histories.pop(block_id, None)) is not None:
            self._activity.add(RamDiskBlocksEvicted=1)
            self._activity.add(RamDiskBlocksEvictedWithoutRead=int(not history.was_read))
            self._add_age("RamDiskBlocksEvictionWindowMs", history)

    def removed(self, block_id: BlockId, *, is_from_memory: bool) -> None:
        history = self._histories.pop(block_id, None)
        if is_from_memory and history is not None and not history.was_saved:
            self._activity.add(RamDiskBlocksDeletedBeforeLazyPersisted=1)

    def _add_age(self, name: str, history: _History) -> None:
        self._activity.add_duration(name, time.monotonic_ns() - history.finalized_ns)

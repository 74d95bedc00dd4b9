"""Driver. Passes events from the transfer threads to the event loop, in order.

hdfsd reports an unfinished replica after 20 ms and a finished one at once, so a small file needs
one report. A DataNode with four or more data connections collects the changes for a standby for 50
ms, as long as it is connected to the active NameNode.
"""

from __future__ import annotations

import asyncio
from collections import deque

from hdfsd.base.ids import Block
from hdfsd.base.ports.clock import Clock
from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.replicas.block_change import RECEIVING_DELAY_MS, BlockChange, BlockStatus
from hdfsd.datanode.replicas.volume_health import VolumeFailure
from hdfsd.protocol.wire.messages import hdfs


class EventLoopListener:
    """A `dataset.ReplicaListener` that any thread may call. Create it in the event loop, and set
    `nameservice` before any transfer thread starts."""

    def __init__(self, clock: Clock | None = None) -> None:
        """Creates a listener. Without a clock, every change wakes the event loop."""
        self._now_ms = clock.now_ms if clock else int
        self._defers = clock is not None
        self._loop = asyncio.get_running_loop()
        self.nameservice: Nameservice | None = None
        self._changes: deque[tuple[BlockChange, int]] = deque()
        self._timer: asyncio.TimerHandle | None = None
        """A timer that runs for RECEIVING_DELAY_MS after a replica was finished or deleted. New and
        deleted replicas do not wake the event loop meanwhile: their reports may wait that long."""

    def replica_changed(self, change: BlockChange) -> None:
        self._changes.append((change, self._now_ms()))
        is_new = change.status is BlockStatus.RECEIVING and not change.block.num_bytes
        if not (self._timer and (is_new or change.status is BlockStatus.DELETED)):
            self._loop.call_soon_threadsafe(self._pass_changes)

    def replica_corrupt(self, block: Block, storage_id: str, reason: str) -> None:
        self._loop.call_soon_threadsafe(self._corrupt, block, storage_id, reason)

    def remote_replica_corrupt(self, block: Block, node: hdfs.DatanodeInfoProto) -> None:
        assert self.nameservice is not None
        self._loop.call_soon_threadsafe(self.nameservice.remote_replica_corrupt, block, node)

    def volume_failed(self, failure: VolumeFailure) -> None:
        self._loop.call_soon_threadsafe(self._volume_failed, failure)

    def _pass_changes(self) -> None:
        assert self.nameservice is not None
        if self._changes and self._changes[-1][0].status != BlockStatus.RECEIVING and self._defers:
            if self._timer is not None:
                self._timer.cancel()
            self._timer = self._loop.call_later(RECEIVING_DELAY_MS / 1000, self._end_deferring)
        for _ in range(len(self._changes)):
            change, time_ms = self._changes.popleft()
            self.nameservice.replica_changed(change, self._now_ms() - time_ms)

    def _end_deferring(self) -> None:
        self._timer = None  # This comes first, so that every later change wakes the event loop.
        self._pass_changes()

    def _corrupt(self, block: Block, storage_id: str, reason: str) -> None:
        assert self.nameservice is not None
        self._pass_changes()
        self.nameservice.replica_corrupt(block, storage_id, reason)

    def _volume_failed(self, failure: VolumeFailure) -> None:
        assert self.nameservice is not None
        self._pass_changes()
        self.nameservice.volume_failed(failure)

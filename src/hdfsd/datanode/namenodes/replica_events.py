"""Driver. Passes events from the transfer threads to the event loop, in order."""

from __future__ import annotations

import asyncio

from hdfsd.base.ids import Block
from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.replicas.block_change import BlockChange
from hdfsd.datanode.replicas.volume_health import VolumeFailure
from hdfsd.wire.messages import hdfs


class EventLoopListener:
    """A `dataset.ReplicaListener` that any thread may call. Create it in the event loop, and set
    `nameservice` before any transfer thread starts."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self.nameservice: Nameservice | None = None

    def replica_changed(self, change: BlockChange) -> None:
        self._loop.call_soon_threadsafe(self._changed, change)

    def replica_corrupt(self, block: Block, storage_id: str, reason: str) -> None:
        self._loop.call_soon_threadsafe(self._corrupt, block, storage_id, reason)

    def remote_replica_corrupt(self, block: Block, node: hdfs.DatanodeInfoProto) -> None:
        assert self.nameservice is not None
        self._loop.call_soon_threadsafe(self.nameservice.remote_replica_corrupt, block, node)

    def volume_failed(self, failure: VolumeFailure) -> None:
        self._loop.call_soon_threadsafe(self._volume_failed, failure)

    def _changed(self, change: BlockChange) -> None:
        assert self.nameservice is not None
        self.nameservice.replica_changed(change)

    def _corrupt(self, block: Block, storage_id: str, reason: str) -> None:
        assert self.nameservice is not None
        self.nameservice.replica_corrupt(block, storage_id, reason)

    def _volume_failed(self, failure: VolumeFailure) -> None:
        assert self.nameservice is not None
        self.nameservice.volume_failed(failure)

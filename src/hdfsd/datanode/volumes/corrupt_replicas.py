"""Adapter. Replicas that are corrupt: they are not served, and read again from time to time."""

from __future__ import annotations

import logging

from hdfsd.base.ids import BlockId
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.dataset import ReplicaListener
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.volumes.replica_map import ReplicaMap
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)


class CorruptReplicas:
    """Marks corrupt replicas in the `ReplicaMap`, and checks them again."""

    def __init__(self, replicas: ReplicaMap, listener: ReplicaListener) -> None:
        self._replicas = replicas
        self._listener = listener

    def mark(self, replica: Replica, reason: str) -> bool:
        """Stops serving the replica and notifies the listener; returns False if the replica has
        changed since it was read."""
        with self._replicas.lock:
            return self._replicas.mark_corrupt(replica, reason)

    def mark_unreadable(self, volume: Volume, block_id: BlockId, reason: str) -> None:
        """Marks a replica that can't be read, although its volume passed the check."""
        with self._replicas.lock:
            replica = self._replicas.get(block_id)
            if (
                replica is not None
                and replica.storage_id == volume.storage_id
                and replica.base_state is ReplicaState.FINALIZED
                and not replica.corrupt
            ):
                self._replicas.mark_corrupt(replica, reason)

    def due(self, volume: Volume) -> list[BlockId]:
        """Returns the corrupt replicas of a volume that should be read again now."""
        with self._replicas.lock:
            now_ms = self._replicas.now_ms()
            due = self._replicas.rereads.due(now_ms)
            return [one for one in due if self._replicas.volume_needed_for(one) is volume]

    def read_again(self, block_id: BlockId) -> bool:
        """Reads a corrupt replica again if it is due, and uses it again if all of it is good."""
        if block_id not in self._replicas.rereads:
            return False
        with self._replicas.lock:
            replica = self._replicas.get(block_id)
            if replica is None or replica.state not in (ReplicaState.FINALIZED, ReplicaState.RWR):
                return False
            if not self._replicas.rereads.begin(block_id, self._replicas.now_ms()):
                return False
            volume = self._replicas.volume_of(replica)
        found = volume.read_again(replica)
        if found.corrupt:
            log.warning(
                "%s was read again and is still corrupt: %s", found.describe(), found.corrupt
            )
            return False
        with self._replicas.lock:
            if self._replicas.get(block_id) is not replica:
                return False
            self._replicas.set(found)
        log.info("%s was read again and is good", found.describe())
        if found.state is ReplicaState.FINALIZED:
            change = BlockChange.of(found, BlockStatus.RECEIVED, was_corrupt=True)
            self._listener.replica_changed(change)
        return True

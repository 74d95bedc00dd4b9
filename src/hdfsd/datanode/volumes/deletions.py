"""Adapter. Deletes the replicas that a NameNode has given up, with one thread for each volume.

An order may wait long for a slow disk. Its replica is doomed meanwhile, and full reports leave it
out: a NameNode that counted it might delete the only other copy (P5).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence
from contextlib import suppress

from hdfsd.base.errors import IOFault
from hdfsd.base.futures import shielded
from hdfsd.base.ids import Block, BlockId
from hdfsd.datanode.disk.disk_calls import DiskHangs
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.dataset import ReplicaListener
from hdfsd.datanode.volumes.open_replicas import OpenReplicas
from hdfsd.datanode.volumes.replica_map import ReplicaMap

log = logging.getLogger(__name__)


class Deletions:
    """The ordered deletions of one block pool. Each replica has at most one."""

    def __init__(
        self, replicas: ReplicaMap, open_replicas: OpenReplicas, listener: ReplicaListener
    ) -> None:
        self._replicas = replicas
        self._open = open_replicas
        self._listener = listener

    async def order(self, blocks: Sequence[Block]) -> None:
        """Marks the replicas before the first `await`, so that no later full report lists them.
        Then waits for their deletion, except on volumes that hang. The deletions continue if the
        caller is cancelled."""
        shares: dict[Volume, list[Block]] = {}
        replicas, loop = self._replicas, asyncio.get_running_loop()
        with replicas.lock:
            new = [(block, replicas.doom(block)) for block in blocks if not self._is_queued(block)]
        for block, volume in new:
            if volume is None:
                log.warning("can't delete %s: there is no replica of this generation", block)
            else:
                shares.setdefault(volume, []).append(block)
        works = [loop.run_in_executor(one.deleter, self._run, shares[one]) for one in shares]
        for volume, work in zip(shares, works, strict=True):
            with suppress(DiskHangs):
                await volume.calls.unless_hanging(shielded(work))

    def hasten(self, block_id: BlockId) -> None:
        """Deletes a replica in this thread if it is doomed, to make room for a new one (P25)."""
        if (replica := self._replicas.doomed.get(block_id)) is not None:
            self._run([replica.block])

    def cancel(self) -> None:
        """Drops all waiting orders. The NameNode repeats them after the next full report."""
        with self._replicas.lock:
            self._replicas.doomed.clear()

    def _is_queued(self, block: Block) -> bool:
        order = self._replicas.doomed.get(block.block_id)
        return order is not None and order.gen_stamp == block.gen_stamp

    def _run(self, blocks: Sequence[Block]) -> None:
        for block in filter(self._is_queued, blocks):
            try:
                self._delete(block)
            except (OSError, IOFault) as error:
                log.error("can't delete %s: %s", block, error)
                with self._replicas.lock:
                    self._replicas.doomed.pop(block.block_id, None)

    def _delete(self, block: Block) -> None:
        replicas = self._replicas
        self._open.stop_writer(block.block_id, only_if=lambda: self._is_queued(block))
        with replicas.lock:
            current = replicas.get(block.block_id)
            if current is None or not self._is_queued(block):
                return
            replicas.remove(current, trash=True)
            for copy in replicas.duplicates.get(block.block_id, ()):
                # A newer copy stays. It becomes the replica, and the NameNode decides about it.
                if copy.gen_stamp <= block.gen_stamp:
                    replicas.forget_duplicate(copy)
                    replicas.remove_copy(copy)
            self._listener.replica_changed(BlockChange.of(current, BlockStatus.DELETED))
        self._open.drop_waiting(block.block_id)

"""Core. Removes dead DataNodes, and the replicas of lost storages from the block map."""

from __future__ import annotations

from array import array
from collections.abc import Iterator
from functools import partial

import numpy as np

from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.namenode.blocks.events import NODE_DEAD
from hdfsd.namenode.blocks.leases import ReportLeases
from hdfsd.namenode.blocks.reconcile import Reconciler
from hdfsd.namenode.blocks.repair.redundancy import Redundancy
from hdfsd.namenode.blocks.rowset import RowSet


class Losses:
    """The DataNodes and storages that the cluster has lost."""

    def __init__(
        self,
        *,
        datanodes: DataNodeRegistry,
        redundancy: Redundancy,
        reconciler: Reconciler,
        leases: ReportLeases,
    ) -> None:
        self._datanodes = datanodes
        self._redundancy = redundancy
        self._reconciler = reconciler
        self._leases = leases
        self.storages: list[Storage] = []
        """Failed storages and those of dead nodes, whose replicas must be removed from the map."""
        self._first_pass: list[tuple[list[Storage], Iterator[array[int]]]] = []
        self._second_pass: list[tuple[list[Storage], Iterator[array[int]]]] = []
        """The storages whose removal has begun, with their remaining batches of rows."""

    def remove_dead_nodes(self, now_ms: int) -> bool:
        """Removes some of the nodes that have died. Returns True if no such node is left."""
        cost = 0
        for node in self._datanodes.newly_dead(now_ms):
            if cost >= self._datanodes.sizes.cancelled_copies_step:
                return False
            cost += 1 + self._redundancy.pending.count_of(node)
            self._datanodes.expired_count += 1
            reason = f"no heartbeat for {(now_ms - node.last_update_ms) // 1000} s"
            self.remove_node(node, reason, keeps_replicas=node.in_maintenance)
        return True

    def remove_node(self, node: DataNode, reason: str, *, keeps_replicas: bool = False) -> None:
        if node.alive:
            self._datanodes.events.add(NODE_DEAD, node, reason, node.num_blocks)
        node.alive = False
        node.info = None
        self._datanodes.node_changed(node)
        self._leases.release(node.uuid)
        self._reconciler.queued_messages.forget(node)
        self._reconciler.grown.forget(node)
        self._redundancy.node_died(node)
        for storage in node.storages.values():
            storage.clear_statistics()
            if not keeps_replicas:
                self.storages.append(storage)

    def remove_lost_replicas(self) -> Iterator[None]:
        """Removes the replicas of lost storages. A quick first pass over all of them, also over
        those that are lost meanwhile, takes the blocks that one more loss would destroy."""
        table, sizes = self._redundancy.table, self._datanodes.sizes
        while self.storages or self._second_pass:
            while self.storages:
                lost = _still_lost(self.storages[-sizes.lost_storages :])
                del self.storages[-sizes.lost_storages :]
                for storage in lost:
                    storage.deleted_replicas.clear()
                    self._datanodes.lost_storage_count += bool(storage.rows.count)
                for each in (self._first_pass, self._second_pass):
                    batches = RowSet.merged(partial(_lost_rows, lost), sizes.replica_batch, sizes)
                    each.append((lost, batches))
            current = self._first_pass or self._second_pass
            if (batch := next(current[-1][1], None)) is None:
                current.pop()
                continue
            rows = np.array(batch, np.int64)
            lost = [storage for some, _ in self._second_pass for storage in _still_lost(some)]
            kept = table.slots_except(lost)
            if current is self._first_pass:
                rows = table.endangered(rows, kept)
            if len(rows):
                yield from self._redundancy.keep_replicas(rows, kept)
            yield


def _still_lost(storages: list[Storage]) -> list[Storage]:
    """Leaves out the storages that are back, which will send a full report."""
    return [storage for storage in storages if storage.is_lost]


def _lost_rows(storages: list[Storage]) -> list[RowSet]:
    return [storage.rows for storage in _still_lost(storages)]

"""Core. Removes dead DataNodes, and the replicas of lost storages from the block map."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.blocks.events import NODE_DEAD
from hdfsd.blocks.leases import ReportLeases
from hdfsd.blocks.reconcile import Reconciler
from hdfsd.blocks.repair.redundancy import Redundancy

STEP_LOST = 1_000
"""The number of replicas of a dead node or failed storage that are removed per step."""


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

    def remove_dead_nodes(self, now_ms: int) -> bool:
        """Removes some of the nodes that have died. Returns True if no such node is left."""
        cost = 0
        for node in self._datanodes.newly_dead(now_ms):
            if cost >= STEP_LOST:
                return False
            cost += 1 + self._redundancy.pending.count  # Each node's copies are searched for.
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
        removed = 0
        while self.storages:
            storage = self.storages.pop()
            if storage.failed or not storage.node.alive:
                storage.deleted_replicas.clear()
            for row in storage.rows:
                if storage.node.alive and not storage.failed:
                    break  # The storage is back, and will send a full report.
                self._reconciler.remove_replica(row, storage)
                removed += 1
                if removed % STEP_LOST == 0:
                    yield

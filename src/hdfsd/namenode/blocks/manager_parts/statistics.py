"""Core. Builds the replies about capacity, block counts and DataNodes for administrators."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from hdfsd.namenode.blocks import located
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry
from hdfsd.namenode.blocks.decommission import Decommission
from hdfsd.namenode.blocks.reconcile import Reconciler
from hdfsd.namenode.blocks.repair.redundancy import Redundancy
from hdfsd.namenode.blocks.striped.census import Urgency
from hdfsd.protocol.wire.integers import saturated
from hdfsd.protocol.wire.messages import client_namenode, hdfs

_STATE_OF_REPORT: Mapping[int, hdfs.DatanodeInfoProto.AdminState] = {
    client_namenode.DECOMMISSIONING: hdfs.DatanodeInfoProto.DECOMMISSION_INPROGRESS,
    client_namenode.ENTERING_MAINTENANCE: hdfs.DatanodeInfoProto.ENTERING_MAINTENANCE,
    client_namenode.IN_MAINTENANCE: hdfs.DatanodeInfoProto.IN_MAINTENANCE,
}


class BlockCounts(NamedTuple):
    """The figures of either the replicated blocks or the block groups."""

    total: int
    low_redundancy: int
    """The number of those that need a repair. As in Hadoop, missing ones are left out."""
    corrupt: int
    """The number of those that have a corrupt replica."""
    missing: int
    highest_priority: int
    bytes_in_future: int
    pending_deletion: int
    misplaced: int = 0
    """The number of those that are in too few racks or upgrade domains."""


class ClusterStatistics:
    """The figures of getFsStats and of the DataNode reports."""

    def __init__(
        self,
        *,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        redundancy: Redundancy,
        reconciler: Reconciler,
        decommission: Decommission,
    ) -> None:
        self._blocks = blocks
        self._datanodes = datanodes
        self._redundancy = redundancy
        self._reconciler = reconciler
        self._decommission = decommission

    def fs_stats(self) -> client_namenode.GetFsStatsResponseProto:
        infos = [located.node_info(node) for node in self._datanodes.live() if node.in_service]
        return client_namenode.GetFsStatsResponseProto(
            capacity=saturated(sum(info.capacity for info in infos)),
            used=saturated(sum(info.dfsUsed for info in infos)),
            remaining=saturated(sum(info.remaining for info in infos)),
            under_replicated=self._redundancy.needed.count,
            corrupt_blocks=self._blocks.corrupt_count,
            missing_blocks=self._redundancy.needed.missing_count,
            missing_repl_one_blocks=self._redundancy.needed.missing_single_count,
            blocks_in_future=saturated(self._reconciler.bytes_in_future),
            pending_deletion_blocks=self._redundancy.removals.deletion_count,
        )

    def striped(self) -> BlockCounts:
        groups, reconciler = self._redundancy.groups, self._reconciler
        return BlockCounts(
            total=len(self._blocks.layouts),
            low_redundancy=groups.queued_count - len(groups.queues[Urgency.LOST]),
            corrupt=self._blocks.corrupt_group_count,
            missing=len(groups.queues[Urgency.LOST]),
            highest_priority=len(groups.queues[Urgency.HIGHEST]),
            bytes_in_future=0 if reconciler.standby else reconciler.queued_messages.unit_bytes,
            pending_deletion=sum(node.invalidate.unit_count for node in self._datanodes.nodes()),
            misplaced=len(groups.queues[Urgency.MISPLACED]),
        )

    def replicated(self) -> BlockCounts:
        striped, redundancy = self.striped(), self._redundancy
        repairable = redundancy.needed.count - redundancy.needed.missing_count
        return BlockCounts(
            total=len(self._blocks) - striped.total,
            low_redundancy=repairable - striped.low_redundancy,
            corrupt=self._blocks.corrupt_count - striped.corrupt,
            missing=redundancy.needed.missing_count - striped.missing,
            highest_priority=redundancy.needed.highest_priority_count,
            bytes_in_future=self._reconciler.bytes_in_future - striped.bytes_in_future,
            pending_deletion=redundancy.removals.deletion_count - striped.pending_deletion,
            misplaced=redundancy.needed.misplaced_count - striped.misplaced,
        )

    def datanode_report(self, kind: int, now_ms: int) -> list[hdfs.DatanodeInfoProto]:
        """Describes the DataNodes of one kind, which is a DatanodeReportTypeProto."""
        found = [self._described(node) for node in self._nodes_of(kind, now_ms)]
        if kind in (client_namenode.ALL, client_namenode.DEAD):
            found += self._decommission.unheard()
        return found

    def _described(self, node: DataNode) -> hdfs.DatanodeInfoProto:
        info, leaving = hdfs.DatanodeInfoProto(), self._decommission.leaving.get(node)
        info.CopyFrom(located.node_info(node))
        info.softwareVersion = node.software_version  # Located blocks are shorter without it.
        return leaving.progress.added_to(info) if leaving and leaving.blocks else info

    def datanode_storage_report(
        self, kind: int, now_ms: int
    ) -> list[client_namenode.DatanodeStorageReportProto]:
        return [located.storage_report(node) for node in self._nodes_of(kind, now_ms)]

    def _nodes_of(self, kind: int, now_ms: int) -> list[DataNode]:
        nodes = sorted(
            (node for node in self._datanodes.nodes() if not node.disallowed),
            key=lambda node: node.xfer_address,
        )
        if kind in _STATE_OF_REPORT:
            return [node for node in nodes if node.admin_state == _STATE_OF_REPORT[kind]]
        if kind == client_namenode.ALL:
            return nodes
        if kind in (client_namenode.LIVE, client_namenode.DEAD):
            dead = kind == client_namenode.DEAD
            return [node for node in nodes if self._datanodes.is_dead(node, now_ms) == dead]
        return []

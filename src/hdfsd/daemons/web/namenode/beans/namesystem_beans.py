"""Driver. The beans with the numbers of a file system, such as FSNamesystem, with Hadoop's
attributes.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Generator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

from hdfsd.base.ports.clock import Clock
from hdfsd.daemons.web.metrics.beans import Attributes, Bean, Once, Work
from hdfsd.daemons.web.namenode.beans.checkpoint_metrics import CheckpointPages
from hdfsd.namenode.blocks.manager_parts.statistics import BlockCounts
from hdfsd.namenode.blocks.summaries.datanode_totals import DataNodeTotals
from hdfsd.namenode.namespace.checks.zones import current_zones
from hdfsd.namenode.namespace.state.former_paths import last_path
from hdfsd.namenode.state import ec_policies
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.call_counts import STEP_COUNTS, CallCounts
from hdfsd.protocol.rpc.policy import Counted
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.services import declared_methods

NAME = "Hadoop:service=NameNode,name="
SYSTEM = "org.apache.hadoop.hdfs.server.namenode.FSNamesystem"
FILES_SHOWN_MAX = 10
GIGABYTE = 1 << 30
_States = hdfs.DatanodeInfoProto


class NamesystemBeans:
    """A source of the file system's beans. Calling it returns them."""

    def __init__(
        self,
        state: NameNodeState,
        checkpoints: CheckpointPages,
        clock: Clock,
        servers: Sequence[Counted],
    ) -> None:
        self._state = state
        self._checkpoints = checkpoints
        self._clock = clock
        self._servers = servers
        deletes_from_ms = state.blocks.lifecycle.deletes_from_ms or clock.now_ms()
        self._deletes_from_wall_ms = clock.wall_ms() + deletes_from_ms - clock.now_ms()

    def __call__(self, totals: Once[DataNodeTotals]) -> list[Bean]:
        return [
            Bean(
                f"{NAME}FSNamesystem",
                lambda: self._system(totals),
                record="FSNamesystem",
                counters=frozenset({"ExpiredHeartbeats"}),
            ),
            Bean(f"{NAME}FSNamesystemState", lambda: self._system_state(totals)),
            Bean(f"{NAME}ReplicatedBlocksState", self._blocks_state),
            Bean(f"{NAME}ECBlockGroupsState", self._groups_state),
            Bean(f"{NAME}BlockStats", lambda: _block_stats(totals)),
            Bean("hdfsd:service=NameNode,name=OpenFiles", lambda: self._open_files(totals)),
        ]

    def _open_files(self, totals: Once[DataNodeTotals]) -> Work:
        inode_ids = (yield from totals.get()).open_damaged
        paths = (last_path(self._state.namespace, one) for one in inode_ids[:FILES_SHOWN_MAX])
        return {"DamagedBlocks": len(inode_ids), "DamagedFiles": list(filter(None, paths))}

    def _system(self, totals: Once[DataNodeTotals]) -> Work:
        state, redundancy = self._state, self._state.blocks.redundancy
        found = yield from totals.get()
        space, log, groups = found.space, state.log, state.blocks.statistics.striped()
        return {
            "modelerType": "FSNamesystem",
            "tag.Context": "dfs",
            "tag.EnabledEcPolicies": ", ".join(ec_policies.enabled(state)),
            "tag.HAState": state.ha_state.value,
            **self._counts(found),
            "StaleDataNodes": found.stale,
            "CapacityTotalGB": float(round(space.capacity / GIGABYTE)),
            "CapacityUsedGB": float(round(space.used / GIGABYTE)),
            "CapacityRemainingGB": float(round(space.remaining / GIGABYTE)),
            "CapacityUsedNonDFS": space.non_dfs_used,
            "Snapshots": state.namespace.snapshots.count,
            "SnapshottableDirectories": len(state.namespace.snapshots.snapshottable()),
            "NumFilesUnderConstruction": len(state.namespace.leases),
            "NumActiveClients": state.namespace.leases.holder_count,
            "CorruptBlocks": state.blocks.blocks.corrupt_count,
            "MissingBlocks": redundancy.needed.missing_count,
            "MissingReplOneBlocks": redundancy.needed.missing_single_count,
            "BadlyDistributedBlocks": redundancy.needed.misplaced_count,
            "OpenBlocksWithOneReplica": found.open_on_one_node,
            "NumRacks": state.blocks.datanodes.index.rack_count,
            "NumUnresolvedHosts": len(state.blocks.datanodes.racks.unresolved),
            "ExcessBlocks": redundancy.excess.count,
            "PostponedMisreplicatedBlocks": redundancy.removals.postponed_count,
            "NumTimedOutPendingReconstructions": redundancy.pending.timed_out_count,
            "PendingDataNodeMessageCount": state.blocks.reconciler.queued_messages.count,
            "ExpiredHeartbeats": state.blocks.datanodes.expired_count,
            **self._replicated_blocks(),
            **_block_groups(groups),
            "HighestPriorityLowRedundancyReplicatedBlocks": (
                redundancy.needed.highest_priority_count
            ),
            "HighestPriorityLowRedundancyECBlocks": groups.highest_priority,
            "LastWrittenTransactionId": state.applied_txid,
            "TransactionsSinceLastLogRoll": (
                log.last_txid - log.segment_first_txid + 1
                if log is not None and log.segment_first_txid
                else 0
            ),
            "MillisSinceLastLoadedEdits": self._since_last_edits_ms(),
            **self._checkpoints.of_hadoop(),
        }

    def _system_state(self, totals: Once[DataNodeTotals]) -> Work:
        found = yield from totals.get()
        now_ms, wall_ms = self._clock.now_ms(), self._clock.wall_ms()
        users = yield from top_users([one.counts for one in self._servers], now_ms, wall_ms)
        snapshots = self._state.namespace.snapshots
        return {
            "modelerType": SYSTEM,
            "FSState": "safeMode" if self._state.blocks.safe_mode.active else "Operational",
            **self._counts(found),
            "NumStaleDataNodes": found.stale,
            "TopUserOpCounts": users,
            "MaxObjects": self._state.namespace.limits.inodes_max,
            "BlockDeletionStartTime": self._deletes_from_wall_ms,
            "SnapshotStats": json.dumps(
                {
                    "SnapshottableDirectories": len(snapshots.snapshottable()),
                    "Snapshots": snapshots.count,
                }
            ),
        }

    def _counts(self, found: DataNodeTotals) -> dict[str, int]:
        """Returns the attributes that FSNamesystem and FSNamesystemState share."""
        state, redundancy, space = self._state, self._state.blocks.redundancy, found.space
        return {
            "CapacityTotal": space.capacity,
            "CapacityUsed": space.used,
            "CapacityRemaining": space.remaining,
            "ProvidedCapacityTotal": 0,
            "TotalLoad": found.load,
            "FilesTotal": state.namespace.inode_count,
            "BlocksTotal": state.namespace.blocks.total,
            "UnderReplicatedBlocks": redundancy.needed.count,
            "LowRedundancyBlocks": redundancy.needed.count,
            "PendingReplicationBlocks": redundancy.pending.count,
            "PendingReconstructionBlocks": redundancy.pending.count,
            "ScheduledReplicationBlocks": redundancy.copies.scheduled_count,
            "PendingDeletionBlocks": found.deletions,
            "CurrentTokensCount": len(state.namespace.retained.delegation_tokens),
            "NumEncryptionZones": len(current_zones(state.namespace)),
            "PendingSPSPaths": len(state.namespace.satisfier_queue),
            "TotalSyncCount": state.edit_counts.syncs,
            "NumLiveDataNodes": found.live,
            "NumDeadDataNodes": found.dead,
            "NumStaleStorages": found.stale_storages,
            "VolumeFailuresTotal": found.volume_failures,
            "EstimatedCapacityLostTotal": found.capacity_lost,
            **_by_state(found),
        }

    def _since_last_edits_ms(self) -> int:
        """Returns the time since edits were last loaded; 0 on the active NameNode, which loads
        none."""
        follows = self._state.ha_state in (HAState.STANDBY, HAState.OBSERVER)
        return self._clock.now_ms() - self._state.replayed_ms if follows else 0

    def _blocks_state(self) -> Attributes:
        return {"modelerType": SYSTEM, **self._replicated_blocks()}

    def _groups_state(self) -> Attributes:
        return {
            "modelerType": SYSTEM,
            **_block_groups(self._state.blocks.statistics.striped()),
            "EnabledEcPolicies": ", ".join(ec_policies.enabled(self._state)),
            "UsedEcPolicies": ", ".join(ec_policies.used(self._state)),
        }

    def _replicated_blocks(self) -> Attributes:
        counts = self._state.blocks.statistics.replicated()
        return {
            "LowRedundancyReplicatedBlocks": counts.low_redundancy,
            "CorruptReplicatedBlocks": counts.corrupt,
            "MissingReplicatedBlocks": counts.missing,
            "MissingReplicationOneBlocks": (
                self._state.blocks.redundancy.needed.missing_single_count
            ),
            "BytesInFutureReplicatedBlocks": counts.bytes_in_future,
            "PendingDeletionReplicatedBlocks": counts.pending_deletion,
            "TotalReplicatedBlocks": counts.total,
        }


def _block_groups(counts: BlockCounts) -> Attributes:
    return {
        "LowRedundancyECBlockGroups": counts.low_redundancy,
        "CorruptECBlockGroups": counts.corrupt,
        "MissingECBlockGroups": counts.missing,
        "BytesInFutureECBlockGroups": counts.bytes_in_future,
        "PendingDeletionECBlocks": counts.pending_deletion,
        "TotalECBlockGroups": counts.total,
    }


def _by_state(found: DataNodeTotals) -> dict[str, int]:
    """Counts the DataNodes in each state of service, decommission and maintenance."""
    count = found.state
    return {
        "NumInServiceLiveDataNodes": found.in_service,
        "NumDecommissioningDataNodes": count(_States.DECOMMISSION_INPROGRESS),
        "NumDecomLiveDataNodes": count(_States.DECOMMISSIONED, live=True),
        "NumDecomDeadDataNodes": count(_States.DECOMMISSIONED, live=False),
        "NumEnteringMaintenanceDataNodes": count(_States.ENTERING_MAINTENANCE),
        "NumInMaintenanceLiveDataNodes": count(_States.IN_MAINTENANCE, live=True),
        "NumInMaintenanceDeadDataNodes": count(_States.IN_MAINTENANCE, live=False),
    }


def _block_stats(totals: Once[DataNodeTotals]) -> Work:
    """Returns the space of each storage type, like BlockManager.getStorageTypeStats."""
    found = yield from totals.get()
    return {
        "modelerType": "org.apache.hadoop.hdfs.server.blockmanagement.BlockManager",
        "StorageTypeStats": [
            {
                "key": hdfs.StorageTypeProto.Name(kind),
                "value": {
                    "blockPoolUsed": space.block_pool_used,
                    "capacityNonDfsUsed": space.non_dfs_used,
                    "capacityRemaining": space.remaining,
                    "capacityTotal": space.capacity,
                    "capacityUsed": space.used,
                    "nodesInService": space.nodes,
                    "nodesInServiceXceiverCount": space.load,
                },
            }
            for kind, space in sorted(found.by_type.items())
        ],
    }


# --- TopUserOpCounts: who calls a NameNode most (Hadoop's TopMetrics) ---

WINDOWS_MS = (60_000, 300_000, 1_500_000)
"""The default of dfs.namenode.top.windows.minutes."""
USERS_MAX = 10
"""The default of dfs.namenode.top.num.users."""
ANY_OP = "*"
OP_TYPES: Mapping[str, str] = {
    method.name: method.operation
    for method in declared_methods()
    if method.facts.audit is not None and method.facts.audit.is_ranked
}
"""The ranked methods, each with its name in the audit log."""


def top_users(
    servers: Sequence[CallCounts], now_ms: int, wall_ms: int
) -> Generator[None, None, str]:
    """Summarises the calls of the last minutes as JSON, working in steps."""
    windows = []
    for window_ms in WINDOWS_MS:
        ops: dict[str, Counter[str]] = {ANY_OP: Counter()}
        for counts in servers:
            recent = yield from counts.recent(now_ms, window_ms)
            for number, ((user, method), count) in enumerate(recent.items(), 1):
                if method in OP_TYPES:
                    ops[ANY_OP][user] += count
                    ops.setdefault(OP_TYPES[method], Counter())[user] += count
                if number % STEP_COUNTS == 0:
                    yield
            yield
        rows = [_row(op, users) for op, users in ops.items() if users]
        windows.append({"windowLenMs": window_ms, "ops": rows})
    moment = datetime.fromtimestamp(wall_ms / 1000, UTC).strftime("%Y-%m-%dT%H:%M:%S%z")
    return json.dumps({"timestamp": moment, "windows": windows}, separators=(",", ":"))


def _row(op: str, users: Counter[str]) -> dict[str, Any]:
    top = [{"user": user, "count": count} for user, count in users.most_common(USERS_MAX)]
    return {"opType": op, "totalCount": users.total(), "topUsers": top}

"""Driver. The beans that describe a NameNode and list its DataNodes, with Hadoop's attributes."""

from __future__ import annotations

import json
from collections.abc import Generator, Iterable, Sequence
from itertools import chain
from typing import Any

from hdfsd.base.config.nameservices import JournalAddress, SharedEdits
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.java.formats import percentage
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.journal import JournalHealth
from hdfsd.daemons.web.metrics.beans import VERSIONS, Attributes, Bean, Once, Work
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.namenode.beans import datanode_lists, snapshot_lists
from hdfsd.daemons.web.namenode.beans.checkpoint_metrics import CheckpointPages
from hdfsd.daemons.web.namenode.beans.namesystem_beans import NAME, SYSTEM, NamesystemBeans
from hdfsd.journal.editlog import files
from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.summaries.datanode_totals import DataNodeTotals, totals_of
from hdfsd.namenode.fsck.corrupt_files import first_corrupt_blocks
from hdfsd.namenode.page_sources import Watched
from hdfsd.namenode.state import ec_policies
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.upgrade.rolling import RollingUpgrade
from hdfsd.protocol.wire.messages import hdfs

_States = hdfs.DatanodeInfoProto


class NameNodeBeans:
    """A source of the beans that describe a NameNode. Calling it returns them."""

    def __init__(
        self,
        *,
        settings: NameNodeSettings,
        state: NameNodeState,
        storage: NameStorage,
        lifecycle: Watched,
        checkpoints: CheckpointPages,
        clock: Clock,
        rolling_upgrade: RollingUpgrade | None,
        common: CommonBeans | None,
    ) -> None:
        self._settings = settings
        self._state = state
        self._storage = storage
        self._lifecycle = lifecycle
        self._clock = clock
        self._rolling_upgrade = rolling_upgrade
        self._started_wall_ms = clock.wall_ms()
        self._common = common
        servers = common.servers if common is not None else ()
        self._namesystem = NamesystemBeans(state, checkpoints, clock, servers)

    def __call__(self) -> list[Bean]:
        totals = Once(lambda: totals_of(self._state.blocks, self._clock.now_ms()))
        return [
            Bean(f"{NAME}NameNodeStatus", self._status),
            Bean(f"{NAME}NameNodeInfo", lambda: self._info(totals)),
            *self._namesystem(totals),
            Bean(f"{NAME}NameNode", self._ha_state, record="NameNode"),
            *(_channel(health) for health in self._journal_health() if self._has_journalnodes),
            Bean(f"{NAME}SnapshotInfo", lambda: snapshot_lists.attributes(self._state.namespace)),
        ]

    # --- NameNode ---

    def _status(self) -> Attributes:
        slow, now_ms = self._state.blocks.slow, self._clock.now_ms()
        return {
            "modelerType": "org.apache.hadoop.hdfs.server.namenode.NameNode",
            "State": self._state.ha_state.value,
            "NNRole": self._lifecycle.role,
            "HostAndPort": str(self._settings.addresses.rpc),
            "SecurityEnabled": self._common is not None and self._common.is_secure,
            "LastHATransitionTime": self._lifecycle.last_transition_wall_ms,
            "BytesWithFutureGenerationStamps": self._state.blocks.reconciler.bytes_in_future,
            "SlowPeersReport": _json_or_none(slow.peers_report(now_ms)),
            "SlowDisksReport": _json_or_none(slow.disks_report(now_ms)),
        }

    def _ha_state(self) -> Attributes:
        """Returns the HA state as a number (HAServiceState.ordinal)."""
        order = (HAState.INITIALIZING, HAState.ACTIVE, HAState.STANDBY, HAState.OBSERVER)
        return {
            "modelerType": "NameNode",
            "tag.Context": "dfs",
            "NameNodeState": order.index(self._state.ha_state),
        }

    # --- NameNodeInfo ---

    def _info(self, totals: Once[DataNodeTotals]) -> Work:
        state, info = self._state, self._state.info
        found = yield from totals.get()
        space, redundancy = found.space, state.blocks.redundancy
        groups = state.blocks.statistics.striped()
        nodes = yield from self._nodes()
        yield
        usage = datanode_lists.usage_text(found.usages)
        yield
        corrupt = [str(block) for block in first_corrupt_blocks(state.namespace, state.blocks)]
        return {
            "modelerType": SYSTEM,
            **VERSIONS,
            "ClusterId": info.storage.cluster_id,
            "BlockPoolId": info.block_pool_id,
            "UpgradeFinalized": state.upgrade_finalized,
            **({"Threads": self._common.threads} if self._common is not None else {}),
            "RollingUpgradeStatus": self._rolling_upgrade_status(),
            "NNStartedTimeInMillis": self._started_wall_ms,
            "Safemode": self._safe_mode_text(),
            "Total": space.capacity,
            "Used": space.used,
            "Free": space.remaining,
            "ProvidedCapacity": 0,
            "NonDfsUsedSpace": space.non_dfs_used,
            "BlockPoolUsedSpace": space.block_pool_used,
            "PercentUsed": percentage(space.used, space.capacity, empty=100.0),
            "PercentRemaining": percentage(space.remaining, space.capacity, empty=0.0),
            "PercentBlockPoolUsed": percentage(space.block_pool_used, space.capacity, empty=100.0),
            "CacheCapacity": found.cache_capacity,
            "CacheUsed": found.cache_used,
            "TotalBlocks": state.namespace.blocks.total,
            "NumberOfMissingBlocks": redundancy.needed.missing_count,
            "NumberOfMissingBlocksWithReplicationFactorOne": redundancy.needed.missing_single_count,
            "HighestPriorityLowRedundancyReplicatedBlocks": (
                redundancy.needed.highest_priority_count
            ),
            "HighestPriorityLowRedundancyECBlocks": groups.highest_priority,
            "VerifyECWithTopologyResult": self._topology_verdict(),
            **nodes,
            "NodeUsage": _json({"nodeUsage": usage}),
            "DistinctVersionCount": len(found.versions),
            "DistinctVersions": [
                {"key": version, "value": count} for version, count in found.versions.items()
            ],
            "NumberOfSnapshottableDirs": len(state.namespace.snapshots.snapshottable()),
            "CorruptFiles": _json(corrupt),
            "CorruptFilesCount": len(corrupt),
            "NameDirStatuses": self._name_directories(),
            "NameJournalStatus": _json(self._journals()),
            "JournalTransactionInfo": _json(
                {
                    "MostRecentCheckpointTxId": str(self._storage.newest_image_txid() or 0),
                    "LastAppliedOrWrittenTxId": str(state.applied_txid),
                }
            ),
        }

    def _topology_verdict(self) -> str:
        result = ec_policies.verdict(self._state, ec_policies.enabled(self._state))
        supported = str(result.isSupported).lower()
        return _json({"isSupported": supported, "resultMessage": result.resultMessage})

    def _nodes(self) -> Generator[None, None, dict[str, str]]:
        """Returns the attributes that list the live, dead and leaving DataNodes."""
        lists, decommission = datanode_lists, self._state.blocks.decommission
        now_ms, name_of = self._clock.now_ms(), datanode_lists.name_of
        nodes = [node for node in self._state.blocks.datanodes.nodes() if not node.disallowed]
        live = [node for node in nodes if node.alive]
        dead = [node for node in nodes if not node.alive]
        leaving = list(decommission.leaving.items())

        def in_state(state: _States.AdminState) -> list[tuple[DataNode, Any]]:
            return [(node, why) for node, why in leaving if node.admin_state == state]

        shown: dict[str, Iterable[tuple[str, datanode_lists.Row]]] = {
            "LiveNodes": ((name_of(n), lists.live_row(n, now_ms)) for n in live),
            "DeadNodes": chain(
                ((name_of(n), lists.dead_row(n, now_ms)) for n in dead),
                (lists.unheard_row(info, now_ms) for info in decommission.unheard()),
            ),
            "DecomNodes": (
                (name_of(n), lists.decommissioning_row(n, why, now_ms))
                for n, why in in_state(_States.DECOMMISSION_INPROGRESS)
            ),
            "EnteringMaintenanceNodes": (
                (name_of(n), lists.maintenance_row(n, why))
                for n, why in in_state(_States.ENTERING_MAINTENANCE)
            ),
        }
        found, step = {}, self._state.namespace.sizes.listed_nodes_step
        for attribute, rows in shown.items():
            found[attribute] = yield from lists.json_of_nodes(rows, step)
        return found

    def _name_directories(self) -> str:
        """Lists the directories in use with their kinds, and the failed ones, like
        FSNamesystem.getNameDirStatuses."""
        storage = self._storage
        kinds = {
            path: "IMAGE_AND_EDITS"
            if path in storage.image_dirs and path in storage.edits_dirs
            else ("IMAGE" if path in storage.image_dirs else "EDITS")
            for path in storage.all_dirs
        }
        return _json({"active": kinds, "failed": dict.fromkeys(storage.failed_dirs, "UNDEFINED")})

    @property
    def _has_journalnodes(self) -> bool:
        return isinstance(self._settings.journal, JournalAddress)

    def _journal_health(self) -> Sequence[JournalHealth]:
        writer = self._lifecycle.writer if self._state.is_active else None
        return writer.health() if writer is not None else ()

    def _journals(self) -> list[dict[str, str]]:
        log = self._state.log
        return journal_rows(
            self._settings.journal,
            self._storage.edits_dirs,
            self._storage.failed_dirs,
            first_txid=log.segment_first_txid if log is not None else None,
            health=self._journal_health(),
        )

    def _rolling_upgrade_status(self) -> dict[str, Any] | None:
        """Returns the attributes of RollingUpgradeInfo.Bean, or None if no upgrade is in
        progress."""
        info = self._rolling_upgrade.info() if self._rolling_upgrade is not None else None
        if info is None:
            return None
        return {
            "blockPoolId": info.status.blockPoolId,
            "createdRollbackImages": info.createdRollbackImages,
            "finalizeTime": info.finalizeTime,
            "startTime": info.startTime,
        }

    def _safe_mode_text(self) -> str:
        safe_mode = self._state.blocks.safe_mode
        if not safe_mode.active:
            return ""
        return f"Safe mode is ON. {safe_mode.message(self._clock.now_ms())}"


def _channel(health: JournalHealth) -> Bean:
    """Returns the bean of the connection to a JournalNode (IPCLoggerChannelMetrics)."""
    name = f"IPCLoggerChannel-{str(health.journal).replace(':', '-')}"
    return Bean(
        f"{NAME}{name}",
        lambda: {
            "modelerType": name,
            "tag.Context": "dfs",
            "tag.IsOutOfSync": str(not health.in_sync).lower(),
            "QueuedEditsSize": health.queued_bytes,
            "LagTimeMillis": health.lag_ms,
            "CurrentLagTxns": health.lag_txns,
        },
        record="NameNode",
    )


def _json(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"))


def _json_or_none(report: object) -> str | None:
    return None if report is None else json.dumps(report)


# --- NameJournalStatus: where the edits go, and how far each journal has got ---
#
# The texts are those of Hadoop's QuorumOutputStream, IPCLoggerChannel and EditLogFileOutputStream.

CLOSED = "open for read"
Row = dict[str, str]


def journal_rows(
    shared: SharedEdits | None,
    directories: Sequence[str],
    failed: Iterable[str],
    *,
    first_txid: int | None,
    health: Sequence[JournalHealth],
) -> list[Row]:
    """Returns a row for each journal.

    `first_txid` is that of the open segment, or None on a standby, which only reads. `directories`
    are the edits directories in use. `health` describes each member of the shared journal.
    """
    rows = []
    if shared is not None:
        stream = CLOSED if first_txid is None else shared_stream(first_txid, health)
        rows.append(_row(shared.describe(), stream, required=True))
        if first_txid is None:
            return rows
    for directory in directories:
        stream = CLOSED
        if first_txid is not None:
            path = f"{directory}/current/{files.inprogress_name(first_txid)}"
            stream = f"EditLogFileOutputStream({path})"
        rows.append(_row(_manager(directory), stream))
    rows += [_row(_manager(directory), "Failed", disabled=True) for directory in failed]
    return rows


def shared_stream(first_txid: int, health: Sequence[JournalHealth]) -> str:
    places = ", ".join(f"{one.journal} ({_progress(one)})" for one in health)
    return f"Writing segment beginning at txid {first_txid}. \n{places}"


def _progress(health: JournalHealth) -> str:
    text = f"Written txid {health.acked_txid}"
    if health.lag_txns > 0:
        behind = f"{health.lag_txns} txns/{health.lag_ms}ms behind"
        text += f" ({behind})" if health.acked_txid else " (never written"
    # As in Hadoop, a JournalNode that is out of sync is left out until the next segment begins.
    return text if health.in_sync else f"{text} (will try to re-sync on next segment)"


def _manager(directory: str) -> str:
    return f"FileJournalManager(root={directory})"


def _row(manager: str, stream: str, *, required: bool = False, disabled: bool = False) -> Row:
    return {
        "manager": manager,
        "stream": stream,
        "disabled": str(disabled).lower(),
        "required": str(required).lower(),
    }

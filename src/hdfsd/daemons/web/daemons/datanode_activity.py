"""Driver. What a DataNode has done, and for which NameNodes: DataNodeActivity, and parts of
DataNodeInfo."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from prometheus_client.core import CounterMetricFamily, Metric

from hdfsd.base.ports.clock import Clock
from hdfsd.daemons.web.metrics.beans import Attributes, Bean
from hdfsd.daemons.web.metrics.interval_means import IntervalMeans
from hdfsd.datanode.data_port.xceiver import OPERATIONS
from hdfsd.datanode.namenodes.actor import CALLS, Actor
from hdfsd.datanode.namenodes.lifeline import METRIC as LIFELINES
from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.replicas.activity import Activity
from hdfsd.datanode.replicas.dataset import ScanCounts

SECOND_MS = 1_000
TIMED = (
    *dict.fromkeys(OPERATIONS.values()),
    *CALLS.values(),
    LIFELINES,
    "RamDiskBlocksEvictionWindowMs",
    "RamDiskBlocksLazyPersistWindowMs",
)
COUNTED = (
    "BytesRead",
    "BytesWritten",
    "BlocksRead",
    "BlocksWritten",
    "BlocksReplicated",
    "BlocksRemoved",
    "BlocksGetLocalPathInfo",
    "ReadsFromLocalClient",
    "ReadsFromRemoteClient",
    "WritesFromLocalClient",
    "WritesFromRemoteClient",
    "RemoteBytesRead",
    "RemoteBytesWritten",
    "EcReconstructionTasks",
    "EcFailedReconstructionTasks",
    "EcInvalidReconstructionTasks",
    "EcDecodingTimeNanos",
    "EcReconstructionBytesRead",
    "EcReconstructionRemoteBytesRead",
    "EcReconstructionBytesWritten",
    "EcReconstructionReadTimeMillis",
    "EcReconstructionDecodingTimeMillis",
    "EcReconstructionValidateTimeMillis",
    "EcReconstructionWriteTimeMillis",
    "RamDiskBlocksWrite",
    "RamDiskBlocksWriteFallback",
    "RamDiskBytesWrite",
    "RamDiskBlocksReadHits",
    "RamDiskBlocksEvicted",
    "RamDiskBlocksEvictedWithoutRead",
    "RamDiskBlocksLazyPersisted",
    "RamDiskBlocksDeletedBeforeLazyPersisted",
    "RamDiskBytesLazyPersisted",
)
COUNTERS = frozenset({*COUNTED, "BlocksVerified", "BlockVerificationFailures", "VolumeFailures"})
METRICS: Mapping[str, tuple[str, str]] = {
    "BytesRead": ("read_bytes", "Bytes sent to readers"),
    "BytesWritten": ("written_bytes", "Bytes received from clients and other DataNodes"),
    "BlocksReplicated": ("blocks_replicated", "Blocks copied to other DataNodes"),
    "BlocksRemoved": ("blocks_removed", "Replicas that a NameNode had deleted"),
    "BlocksGetLocalPathInfo": ("short_circuit_opens", "Replicas passed to local clients"),
    "EcReconstructionTasks": ("reconstructions", "Reconstructions of units that have ended"),
    "EcFailedReconstructionTasks": ("reconstructions_failed", "Reconstructions that have failed"),
    "EcInvalidReconstructionTasks": (
        "reconstructions_invalid",
        "Reconstructions that have failed because the units of their group do not agree",
    ),
}


class DataNodeActivity:
    def __init__(self, nameservice: Nameservice, clock: Clock) -> None:
        self._nameservice = nameservice
        self._clock = clock
        self._means = IntervalMeans()
        self._started_wall_ms = clock.wall_ms()

    @property
    def _activity(self) -> Activity:
        return self._nameservice.activity

    def bean(self, scans: ScanCounts, failed_volumes: int) -> Bean:
        addresses = self._nameservice.addresses
        name = f"DataNodeActivity-{addresses.host_name}-{addresses.data}"

        def attributes() -> Attributes:
            return {
                "modelerType": name,
                "tag.SessionId": None,
                "tag.Context": "dfs",
                **{key: self._activity.count(key) for key in COUNTED},
                **self._timed(),
                "BlocksVerified": scans.verified,
                "BlockVerificationFailures": scans.failures,
                "VolumeFailures": failed_volumes,
                # Heartbeats also count the thread that accepts connections; this does not.
                "DataNodeActiveXceiversCount": self._nameservice.transfers_running - 1,
            }

        return Bean(f"Hadoop:service=DataNode,name={name}", attributes, "datanode", COUNTERS)

    def _timed(self) -> dict[str, int | float]:
        nanos, now_ms = self._activity.nanos(), self._clock.now_ms()
        found: dict[str, int | float] = {}
        for name in TIMED:
            count = self._activity.count(name)
            found[f"{name}NumOps"] = count
            total_ms = nanos.get(name, 0) / 1e6
            found[f"{name}AvgTime"] = self._means.mean(name, count, total_ms, now_ms)
        return found

    def info(self, block_pool_id: str) -> dict[str, Any]:
        """Returns `info_of` for a DataNode with one block pool."""
        return self.info_of([(block_pool_id, self._nameservice)])

    def info_of(self, pools: Sequence[tuple[str, Nameservice]]) -> dict[str, Any]:
        """Returns the attributes of DataNodeInfo that describe the DataNode's activity. Each block
        pool is given as its id and its nameservice."""
        rows = [(a, pool_id, service) for pool_id, service in pools for a in service.actors]
        return {
            "DNStartedTimeInMillis": self._started_wall_ms,
            "XceiverCount": self._nameservice.transfers_running,
            "XmitsInProgress": self._nameservice.copies_running,
            "ActiveTransferThreadCount": self._nameservice.copies_running,
            "NamenodeAddresses": json.dumps({a.address.host: pool_id for a, pool_id, _ in rows}),
            "BPServiceActorInfo": json.dumps([self._row(*row) for row in rows]),
        }

    def _row(self, actor: Actor, block_pool_id: str, nameservice: Nameservice) -> dict[str, str]:
        """Describes the connection to one NameNode, like BPServiceActor.getActorInfoMap. Times are
        seconds, as text."""
        contact, active = actor.contact, nameservice.active_namenode.node
        return {
            "NamenodeAddress": str(actor.address),
            "NamenodeHaState": "active" if actor.node == active else "standby",
            "BlockPoolID": block_pool_id,
            "ActorState": "CONNECTING" if contact.failure or not contact.answered_ms else "RUNNING",
            "LastHeartbeat": self._seconds_since(contact.answered_ms),
            "LastHeartbeatResponseTime": self._seconds_since(contact.answered_ms),
            "LastBlockReport": self._seconds_since(contact.reported_ms),
            "isSlownode": str(actor.is_slow).lower(),
        }

    def _seconds_since(self, wall_ms: int) -> str:
        return str(max(0, self._clock.wall_ms() - wall_ms) // SECOND_MS)

    def collect(self) -> Iterator[Metric]:
        """Yields the metrics for Prometheus."""
        for key, (name, text) in METRICS.items():
            value = self._activity.count(key)
            yield CounterMetricFamily(f"hdfsd_datanode_{name}", text, value=value)

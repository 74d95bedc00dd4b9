"""Core. Slow DataNodes and disks, as other DataNodes report them in heartbeats.

Source: Hadoop's SlowPeerTracker and SlowDiskTracker.
"""

from __future__ import annotations

from typing import Any

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry
from hdfsd.protocol.wire.messages import datanode

INTERVALS_VALID = 3
"""A report counts for this many of the intervals at which DataNodes report."""
_LATENCIES = (
    ("METADATA", "meanMetadataOpLatency"),
    ("READ", "meanReadIoLatency"),
    ("WRITE", "meanWriteIoLatency"),
)


class SlowDataNodes:
    def __init__(self, settings: BlockSettings, datanodes: DataNodeRegistry) -> None:
        self._settings = settings
        self._datanodes = datanodes
        self._peers: dict[str, dict[str, tuple[int, datanode.SlowPeerReportProto]]] = {}
        """Slow DataNodes by their HTTP address, then by the RPC address of the reporting
        DataNode."""
        self._disks: dict[str, tuple[int, datanode.SlowDiskReportProto]] = {}
        self._next_collection_ms = 0

    def heartbeat(self, request: datanode.HeartbeatRequestProto, now_ms: int) -> None:
        identity = request.registration.datanodeID
        reporter = f"{identity.ipAddr}:{identity.ipcPort}"
        if self._settings.outliers.finds_slow_nodes:
            for peer in request.slowPeers:
                self._peers.setdefault(peer.dataNodeId, {})[reporter] = now_ms, peer
        if self._settings.outliers.disk_percentage > 0:
            for disk in request.slowDisks:
                self._disks[f"{reporter}:{disk.basePath}"] = now_ms, disk

    def nodes(self, now_ms: int) -> list[DataNode]:
        """Returns the slow DataNodes, ordered by the number of other DataNodes that report them."""
        found = (self._node(name) for name in self._reported(now_ms))
        return list(dict.fromkeys(node for node in found if node is not None))

    def collect(self, now_ms: int) -> None:
        """Updates the set of nodes that writers and readers may avoid, once per interval."""
        rules = self._settings.placement
        if now_ms >= self._next_collection_ms:
            self._next_collection_ms = now_ms + rules.slow_nodes_interval_ms
            self._forget_old_disks(now_ms)
            found = self.nodes(now_ms) if self._settings.outliers.finds_slow_nodes else []
            self._datanodes.slow_nodes = frozenset(found[: rules.slow_nodes_max])

    def _forget_old_disks(self, now_ms: int) -> None:
        oldest_ms = now_ms - INTERVALS_VALID * self._settings.outliers.report_ms
        self._disks = {name: d for name, d in self._disks.items() if d[0] >= oldest_ms}

    def _node(self, name: str) -> DataNode | None:
        host, _, port = name.rpartition(":")
        there = self._datanodes.at_host(host)
        ports = ((str(node.info_port), str(node.info_secure_port)) for node in there)
        exact = [node for node, own in zip(there, ports, strict=True) if port in own]
        return next(iter(exact or there), None)

    def _reported(self, now_ms: int) -> dict[str, dict[str, datanode.SlowPeerReportProto]]:
        oldest_ms = now_ms - INTERVALS_VALID * self._settings.outliers.report_ms
        for name, reports in list(self._peers.items()):
            for reporter in [r for r, (at_ms, _) in reports.items() if at_ms < oldest_ms]:
                del reports[reporter]
            if not reports:
                del self._peers[name]
        ordered = sorted(self._peers.items(), key=lambda item: -len(item[1]))
        return {name: {r: peer for r, (_, peer) in found.items()} for name, found in ordered}

    def peers_report(self, now_ms: int) -> list[dict[str, Any]] | None:
        """Returns the report of slow DataNodes for the beans, or None if their detection is
        disabled."""
        if not self._settings.outliers.finds_slow_nodes:
            return None
        reported = list(self._reported(now_ms).items())[: self._settings.slow_reported_max]
        return [
            {
                "SlowNode": name,
                "SlowPeerLatencyWithReportingNodes": [
                    {
                        "ReportingNode": reporter,
                        "ReportedLatency": peer.aggregateLatency,
                        "MedianLatency": peer.median,
                        "MadLatency": peer.mad,
                        "UpperLimitLatency": peer.upperLimitLatency,
                    }
                    for reporter, peer in sorted(reports.items())
                ],
            }
            for name, reports in reported
        ]

    def disks_report(self, now_ms: int) -> list[dict[str, Any]] | None:
        """Returns the report of slow disks for the beans, the slowest first, or None if their
        detection is disabled."""
        if self._settings.outliers.disk_percentage <= 0:
            return None
        self._forget_old_disks(now_ms)
        found: list[dict[str, Any]] = [
            {
                "SlowDiskID": name,
                "Latencies": {
                    kind: getattr(disk, field) for kind, field in _LATENCIES if disk.HasField(field)
                },
            }
            for name, (_, disk) in self._disks.items()
        ]
        found.sort(key=lambda disk: -max(disk["Latencies"].values(), default=0))
        return found[: self._settings.slow_reported_max]

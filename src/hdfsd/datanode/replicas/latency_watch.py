"""Adapter. Times sends to other DataNodes and disk accesses; reports what is slow.

Transfer threads add their measurements. Source: Hadoop's DataNodePeerMetrics and
DataNodeDiskMetrics.
"""

from __future__ import annotations

import random
import threading
import time
from collections.abc import Callable

from hdfsd.base.config.replicas.outliers import OutlierSettings
from hdfsd.datanode.replicas.outliers import Averages, find_outliers
from hdfsd.protocol.wire.messages import datanode, hdfs

METADATA, READ, WRITE = "meanMetadataOpLatency", "meanReadIoLatency", "meanWriteIoLatency"
"""The fields of a report."""
KINDS = {
    "names": METADATA,  # These operations create, open and rename files.
    "truncate": METADATA,
    "read": READ,
    "crcs": READ,
    "write": WRITE,
    "sync": WRITE,
}
"""The field of a report for each kind of disk access. Sending data to a reader is left out, because
that time depends on the network too."""


class LatencyWatch:
    def __init__(self, settings: OutlierSettings) -> None:
        self.settings = settings
        self._lock = threading.Lock()
        self._peers = Averages()
        self._disks = {kind: Averages() for kind in (METADATA, READ, WRITE)}

    # --- measurements ---

    def timer_to(self, target: hdfs.DatanodeIDProto) -> Callable[[float], None] | None:
        """Returns a function that records how many seconds a send to this DataNode took, or None if
        peers are not measured."""
        if not self.settings.finds_slow_nodes:
            return None
        name = f"{target.ipAddr}:{target.infoSecurePort or target.infoPort}"

        def add(duration_s: float) -> None:
            with self._lock:
                self._peers.add(name, duration_s * 1000, _now_ms())

        return add

    def timer_of(self, volume: str) -> Callable[[str, float], None] | None:
        """Returns a function that records the disk accesses of one replica, or None if the replica
        is not in the measured sample."""
        if random.random() * 100 >= self.settings.disk_percentage:
            return None

        def add(method: str, duration_s: float) -> None:
            kind = KINDS.get(method)
            if kind is not None:
                with self._lock:
                    self._disks[kind].add(volume, duration_s * 1000, _now_ms())

        return add

    # --- results ---

    def sending_ms(self) -> dict[str, float]:
        """Returns the average send times, by the HTTP address of the other DataNode."""
        with self._lock:
            return self._peers.by_name(_now_ms(), samples_min=self.settings.samples_min)

    def slow_peers(self) -> list[datanode.SlowPeerReportProto]:
        found = find_outliers(
            self.sending_ms(), fast_ms=self.settings.peer_fast_ms, least=self.settings.peers_min
        )
        return [
            datanode.SlowPeerReportProto(
                dataNodeId=name,
                aggregateLatency=outlier.latency_ms,
                median=outlier.median_ms,
                mad=outlier.deviation_ms,
                upperLimitLatency=outlier.limit_ms,
            )
            for name, outlier in found.items()
        ]

    def slow_disks(self) -> list[datanode.SlowDiskReportProto]:
        """Returns one report for each disk, with the kinds of accesses that are slow."""
        reports: dict[str, datanode.SlowDiskReportProto] = {}
        for kind, averages in self._disks.items():
            with self._lock:
                latencies = averages.by_name(_now_ms())
            found = find_outliers(
                latencies, fast_ms=self.settings.disk_fast_ms, least=self.settings.disks_min
            )
            for volume, outlier in found.items():
                report = reports.setdefault(volume, datanode.SlowDiskReportProto(basePath=volume))
                setattr(report, kind, outlier.latency_ms)
        return list(reports.values())


class OutlierReports:
    """Adds the slow peers and disks to the heartbeats for one NameNode, from time to time."""

    def __init__(self, watch: LatencyWatch) -> None:
        self._watch = watch
        self._sent_ms: int | None = None

    def add_to(self, request: datanode.HeartbeatRequestProto, now_ms: int) -> None:
        interval_ms = self._watch.settings.report_ms
        if self._sent_ms is None or now_ms - self._sent_ms >= interval_ms:
            self._sent_ms = now_ms
            request.slowPeers.extend(self._watch.slow_peers())
            request.slowDisks.extend(self._watch.slow_disks())

    def failed(self) -> None:
        """Records that a heartbeat failed, so that the next one repeats the report."""
        self._sent_ms = None


def _now_ms() -> int:
    return time.monotonic_ns() // 1_000_000

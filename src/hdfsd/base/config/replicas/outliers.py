"""Data. How DataNodes find slow DataNodes and disks, and how NameNodes collect their reports."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting


@dataclass(frozen=True, slots=True, kw_only=True)
class OutlierSettings:
    finds_slow_nodes: bool = setting("dfs.datanode.peer.stats.enabled")
    """Whether the time to send packets to other DataNodes is measured."""
    disk_percentage: int = setting("dfs.datanode.fileio.profiling.sampling.percentage")
    """The percentage of replica files whose accesses are measured."""
    report_ms: int = setting("dfs.datanode.outliers.report.interval")
    peers_min: int = setting("dfs.datanode.min.outlier.detection.nodes")
    """With fewer DataNodes than this, none counts as slow."""
    disks_min: int = setting("dfs.datanode.min.outlier.detection.disks")
    samples_min: int = setting("dfs.datanode.peer.metrics.min.outlier.detection.samples")
    peer_fast_ms: int = setting("dfs.datanode.slowpeer.low.threshold.ms")
    """A DataNode that is faster than this never counts as slow."""
    disk_fast_ms: int = setting("dfs.datanode.slowdisk.low.threshold.ms")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> OutlierSettings:
        return cls(**keyed_values(cls, conf))

"""Data. How a DataNode checks its volumes: disk checks and the scanners."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting
from hdfsd.base.config.silence import disk_hang_ms

SECOND_MS = 1_000


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeSettings:
    disk_check_gap_ms: int = setting("dfs.datanode.disk.check.min.gap")
    disk_check_timeout_ms: int = setting("dfs.datanode.disk.check.timeout")
    directory_scan_threads: int
    directory_scan_ms_per_s: int
    """How many milliseconds of every second a thread of the directory scanner may work."""
    block_scan_bytes_per_s: int
    """The speed of the block scanner on each volume. With 0, the scanner is off."""
    block_scan_skips_recent: bool = setting("dfs.block.scanner.skip.recent.accessed")
    """Whether the scanner skips block files that were accessed within the scan period."""
    block_scan_join_ms: int = setting("dfs.block.scanner.volume.join.timeout.ms")
    """How long a DataNode waits for the scanner to save its cursors when it stops."""
    saved_list_expiry_ms: int = setting("dfs.datanode.replica.cache.expiry.time")
    hang_ms: int = 0
    """The duration of a check from which its volume hangs. With 0, no volume does."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> VolumeSettings:
        return cls(
            hang_ms=disk_hang_ms(conf),
            directory_scan_threads=conf.get_int("dfs.datanode.directoryscan.threads"),
            directory_scan_ms_per_s=_throttle(
                conf.get_int("dfs.datanode.directoryscan.throttle.limit.ms.per.sec")
            ),
            block_scan_bytes_per_s=conf.get_int("dfs.block.scanner.volume.bytes.per.second"),
            **keyed_values(cls, conf),
        )


def failures_tolerated(conf: Configuration, directories: int) -> int:
    """Returns how many of its `directories` a DataNode may lose. With -1, it stops only when the
    last one has failed. Source: FsDatasetImpl's constructor."""
    key = "dfs.datanode.failed.volumes.tolerated"
    tolerated = conf.get_int(key)
    if not -1 <= tolerated < directories:
        raise conf.bad_value(
            key, f"-1, or less than the number of configured volumes ({directories})"
        )
    return tolerated


def _throttle(ms_per_s: int) -> int:
    # As in DirectoryScanner, a value out of range means no limit.
    return min(ms_per_s, SECOND_MS)


@dataclass(frozen=True, slots=True, kw_only=True)
class MemorySettings:
    """The use of RAM_DISK volumes."""

    retry_ms: int = setting("dfs.datanode.lazywriter.interval.sec")
    """The time after which a failed copy to a disk is repeated. With 0, no replica is written to
    memory."""
    limit_bytes: int = setting("dfs.datanode.max.locked.memory")
    """The most that all RAM_DISK volumes may hold together. With 0, only their size limits it."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> MemorySettings:
        return cls(**keyed_values(cls, conf))


@dataclass(frozen=True, slots=True, kw_only=True)
class DiskBalancerSettings:
    """The disk balancer of a DataNode. A plan may have its own bandwidth, errors and tolerance."""

    enabled: bool = setting("dfs.disk.balancer.enabled")
    valid_ms: int = setting("dfs.disk.balancer.plan.valid.interval")
    valid_text: str = "1d"
    """The age limit of plans as it was configured, for the refusal of an older one."""
    megabytes_per_s: int = setting("dfs.disk.balancer.max.disk.throughputInMBperSec")
    errors_max: int = setting("dfs.disk.balancer.max.disk.errors")
    tolerance_percent: int = setting("dfs.disk.balancer.block.tolerance.percent")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> DiskBalancerSettings:
        age = conf.get("dfs.disk.balancer.plan.valid.interval") or ""
        return cls(valid_text=f"{age}ms" if age.isdigit() else age, **keyed_values(cls, conf))

"""Data. Centralised caching: the settings of NameNodes and of DataNodes."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import default_of, keyed_values, setting


@dataclass(frozen=True, slots=True, kw_only=True)
class CachingSettings:
    """How a NameNode manages the caches of its DataNodes."""

    enabled: bool = setting("dfs.namenode.caching.enabled")
    """If this is False, directives are kept and listed, but nothing is cached."""
    scan_interval_ms: int = setting("dfs.namenode.path.based.cache.refresh.interval.ms")
    retry_interval_ms: int = setting("dfs.namenode.path.based.cache.retry.interval.ms")
    """After this time, a DataNode is asked again for what it has not done."""
    directives_per_reply: int = setting("dfs.namenode.list.cache.directives.num.responses")
    pools_per_reply: int = setting("dfs.namenode.list.cache.pools.num.responses")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> CachingSettings:
        return cls(**keyed_values(cls, conf))


@dataclass(frozen=True, slots=True, kw_only=True)
class BlockCacheSettings:
    """The blocks that a DataNode keeps locked in memory."""

    capacity_bytes: int = setting("dfs.datanode.max.locked.memory")
    """The memory that the DataNode may lock. With 0, it caches nothing."""
    report_interval_ms: int = setting("dfs.cachereport.intervalMsec")
    threads_per_volume: int = setting("dfs.datanode.fsdatasetcache.max.threads.per.volume")
    revocation_ms: int = setting("dfs.datanode.cache.revocation.timeout.ms")
    """How long an uncached block stays locked for clients that have anchored it."""
    revocation_poll_ms: int = default_of("dfs.datanode.cache.revocation.polling.ms")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> BlockCacheSettings:
        return cls(
            revocation_poll_ms=conf.value("dfs.datanode.cache.revocation.polling.ms"),
            **keyed_values(cls, conf),
        )

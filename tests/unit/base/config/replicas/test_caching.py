from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.caching import BlockCacheSettings, CachingSettings
from hdfsd.base.errors import ConfigError


def test_the_defaults_are_hadoops() -> None:
    conf = Configuration.defaults()
    namenode, datanode = (
        CachingSettings.from_configuration(conf),
        BlockCacheSettings.from_configuration(conf),
    )
    assert namenode.enabled
    assert (namenode.scan_interval_ms, namenode.retry_interval_ms) == (30_000, 30_000)
    assert (namenode.directives_per_reply, namenode.pools_per_reply) == (100, 100)
    assert (datanode.capacity_bytes, datanode.report_interval_ms) == (0, 10_000)


def test_a_page_has_at_least_one_entry() -> None:
    key = "dfs.namenode.list.cache.pools.num.responses"
    with pytest.raises(ConfigError, match=key):
        CachingSettings.from_configuration(Configuration.parse([], {key: "0"}))

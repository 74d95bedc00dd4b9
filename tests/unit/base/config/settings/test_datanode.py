"""Settings that a DataNode reads from the configuration."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.space import PlacementSettings, Reserve
from hdfsd.base.config.settings.datanode import DataDirectory, DataNodeSettings
from hdfsd.base.errors import NotBuilt
from tests.support.ha_settings import parse


def test_a_datanode() -> None:
    settings = DataNodeSettings.from_configuration(
        parse(
            {
                "dfs.datanode.data.dir": "[SSD]file:///s, /d ,[archive]/a",
                "dfs.datanode.du.reserved": "1g",
                "dfs.heartbeat.interval": "2s",
                "dfs.datanode.scan.period.hours": "-1",
            }
        )
    )
    reserve = Reserve(1 << 30)
    assert settings.directories == (
        DataDirectory("/s", "SSD", reserve),
        DataDirectory("/d", "DISK", reserve),
        DataDirectory("/a", "ARCHIVE", reserve),
    )
    assert settings.placement == PlacementSettings(spare_bytes=1 << 30, block_bytes=128 << 20)
    assert settings.balance_bandwidth == 100 << 20
    assert settings.actor.heartbeat_interval_ms == 2000
    assert settings.scan_period_ms == 0
    assert [node.rpc.host for node in settings.nameservices["ns"]] == ["h1", "h2", "h3"]


def test_a_datanode_joins_its_internal_nameservices_only() -> None:
    conf = parse({"dfs.nameservices": "ns,far", "dfs.internal.nameservices": "ns"})
    assert list(DataNodeSettings.from_configuration(conf).nameservices) == ["ns"]


def test_provided_storage_is_refused_by_name() -> None:
    conf = Configuration.defaults().with_overrides({"dfs.datanode.data.dir": "[PROVIDED]/remote"})
    with pytest.raises(NotBuilt, match="PROVIDED is not implemented"):
        DataNodeSettings.from_configuration(conf)

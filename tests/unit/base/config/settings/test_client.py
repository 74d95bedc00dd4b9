"""Settings that commands and clients read from the configuration."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import DAY_MS
from hdfsd.base.config.settings.client import ClientSettings
from tests.support.ha_settings import parse


def test_a_client() -> None:
    settings = ClientSettings.from_configuration(parse({"dfs.blocksize": "1m"}))
    assert settings.default_fs == "hdfs://ns"
    assert settings.block_size == 1 << 20
    assert [node.node_id for node in settings.nameservices["ns"]] == ["nn1", "nn2", "nn3"]
    plain = ClientSettings.from_configuration(Configuration.parse([]))
    assert (plain.default_fs, plain.nameservices) == ("file:///", {})


def test_a_timeout_of_0_waits_for_a_day() -> None:
    settings = ClientSettings.from_configuration(parse({"dfs.client.socket-timeout": "0"}))
    assert settings.data.socket_timeout_ms == DAY_MS
    settings = ClientSettings.from_configuration(parse({"ipc.client.rpc-timeout.ms": "0"}))
    assert settings.rpc_timeout_ms == DAY_MS

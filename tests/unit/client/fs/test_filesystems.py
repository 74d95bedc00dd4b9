"""How `hdfsd dfs` finds the NameNodes of a file system."""

from __future__ import annotations

import socket

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.proxy_providers import KEY, Search
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import ConfigError, ConnectFailed, NotBuilt
from hdfsd.base.ids import Address
from hdfsd.client.fs.filesystems import HdfsFileSystem

HA = {
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "nn1,nn2",
    "dfs.namenode.rpc-address.ns.nn1": "h1:8020",
    "dfs.namenode.rpc-address.ns.nn2": "h2:8020",
}


def file_system(authority: str, **values: str) -> HdfsFileSystem:
    conf = Configuration.parse([], {**HA, **values})
    return HdfsFileSystem(conf, ClientSettings.from_configuration(conf), authority)


def test_a_nameservice_has_all_its_namenodes_an_address_itself() -> None:
    both = [Address("h1", 8020), Address("h2", 8020)]
    assert file_system("ns").namenodes == both
    moved = {f"{KEY}.ns": Search.BY_ADDRESS.value}
    assert file_system("ns", **moved).namenodes == [Address("ns", 8020)]
    assert file_system("h9:9000").namenodes == [Address("h9", 9000)]
    with pytest.raises(ConfigError, match="hdfs://h9:port"):
        _ = file_system("h9:port").namenodes


def test_an_unknown_provider_is_refused_before_anything_is_asked() -> None:
    unknown = file_system("ns", **{f"{KEY}.ns": "org.example.Provider"})
    with pytest.raises(NotBuilt, match=r"org\.example\.Provider"):
        unknown.status("/f")
    unknown.close()


def test_a_namenode_without_ha_is_tried_for_seconds_not_minutes(
    caplog: pytest.LogCaptureFixture,
) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        retries = {
            "ipc.client.connect.max.retries": "5",
            "ipc.client.connect.retry.interval": "1",
            "dfs.client.failover.sleep.base.millis": "3600000",
        }
        filesystem = file_system(address, **retries)
        with pytest.raises(ConnectFailed, match=f"^{address}: Connection refused$"):
            filesystem.status("/f")
        filesystem.close()
    assert [record.getMessage() for record in caplog.records if record.levelname == "WARNING"] == [
        f"{address}: Connection refused; trying again, at most 5 times"
    ]

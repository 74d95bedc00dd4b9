"""Which NameNode a SecondaryNameNode serves, and its directories."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.secondary import SecondarySettings
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

ONE = {"fs.defaultFS": "hdfs://nn:8020", "hadoop.tmp.dir": "/t"}


def settings(keys: dict[str, str], local: str = "") -> SecondarySettings:
    conf = Configuration.parse([], keys)
    return SecondarySettings.from_configuration(conf, lambda host: host == local)


def test_the_defaults_are_hadoops() -> None:
    found = settings(ONE)
    assert found.http == Address("0.0.0.0", 9868)
    assert found.image_dirs == found.edits_dirs == ("/t/dfs/namesecondary",)
    assert found.namenode.for_servers == Address("nn", 8020)
    assert found.namenode.http == Address("nn", 9870)
    assert found.merge_failures_max == 3


def test_the_old_names_of_keys_work() -> None:
    found = settings(
        ONE
        | {
            "dfs.secondary.http.address": "snn:50090",
            "fs.checkpoint.dir": "/a,/b",
            "fs.checkpoint.edits.dir": "/c",
            "fs.checkpoint.period": "60",
        }
    )
    assert found.http == Address("snn", 50090)
    assert (found.image_dirs, found.edits_dirs) == (("/a", "/b"), ("/c",))
    assert found.checkpoint.period_ms == 60_000


def test_the_service_address_is_preferred() -> None:
    found = settings(ONE | {"dfs.namenode.servicerpc-address": "nn:8040"})
    assert found.namenode.for_servers == Address("nn", 8040)


def test_with_ha_it_does_not_start() -> None:
    keys = {"dfs.nameservices": "ns", "dfs.ha.namenodes.ns": "nn1,nn2"}
    with pytest.raises(ConfigError, match=r"Cannot use SecondaryNameNode in an HA cluster\. The"):
        settings(keys)


FEDERATED = {
    "dfs.nameservices": "a,b",
    "dfs.namenode.rpc-address.a": "nna:8020",
    "dfs.namenode.rpc-address.b": "nnb:8020",
    "dfs.namenode.secondary.http-address.a": "sa:9868",
    "dfs.namenode.secondary.http-address.b": "sb:9868",
    "dfs.namenode.checkpoint.dir.b": "/b",
}


def test_one_of_several_nameservices_is_found_by_its_address() -> None:
    found = settings(FEDERATED, local="sb")
    assert found.namenode.rpc == Address("nnb", 8020)
    assert (found.http, found.image_dirs) == (Address("sb", 9868), ("/b",))
    assert settings(FEDERATED | {"dfs.nameservice.id": "a"}).http == Address("sa", 9868)
    with pytest.raises(ConfigError, match="no nameservice matches this machine"):
        settings(FEDERATED)

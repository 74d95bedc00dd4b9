"""The addresses of a CheckpointNode or BackupNode, and the nameservice that it copies."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.backup import BackupSettings, backup_nameservice, has_standbys
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

SINGLE = {
    "fs.defaultFS": "hdfs://nn:8020",
    "dfs.namenode.http-address": "nn:9870",
    "dfs.namenode.name.dir": "/name",
}


def conf(**keys: str) -> Configuration:
    return Configuration.parse([], SINGLE | {k.replace("__", "."): v for k, v in keys.items()})


def test_a_wildcard_address_is_reached_by_the_name_of_the_machine() -> None:
    found = BackupSettings.from_configuration(conf(), "", "here")
    assert (found.rpc_bind, found.http_bind) == (
        Address("0.0.0.0", 50100),
        Address("0.0.0.0", 50105),
    )
    own = found.own.addresses
    assert (own.rpc, own.http, own.service_rpc) == (
        Address("here", 50100),
        Address("here", 50105),
        None,
    )
    assert found.namenode.rpc == Address("nn", 8020)
    assert found.own.blocks.safemode.threshold > 1


def test_the_old_key_and_the_address_for_daemons() -> None:
    keys = {"dfs.backup.address": "bn:1", "dfs.namenode.backup.dnrpc-address": "bn:2"}
    found = BackupSettings.from_configuration(Configuration.parse([], SINGLE | keys), "", "here")
    assert (found.rpc_bind, found.service_rpc_bind) == (Address("bn", 1), Address("bn", 2))
    assert found.own.addresses.for_servers == Address("bn", 2)


def test_the_nameservice() -> None:
    def chosen(**keys: str) -> str:
        return backup_nameservice(conf(**keys), lambda host: host == "here")

    two = {
        "dfs__nameservices": "a,b",
        "dfs__namenode__backup__address__a": "there:1",
        "dfs__namenode__backup__address__b": "here:1",
    }
    assert chosen() == ""
    assert chosen(dfs__nameservices="a") == "a"
    assert chosen(**two) == "b"
    assert chosen(**two, dfs__nameservice__id="a") == "a"
    with pytest.raises(ConfigError, match=r"set dfs\.nameservice\.id"):
        chosen(dfs__nameservices="a,b")


def test_standbys() -> None:
    assert not has_standbys(conf(dfs__nameservices="a"), "a")
    assert has_standbys(conf(dfs__nameservices="a", dfs__ha__namenodes__a="nn1,nn2"), "a")

"""Settings that a NameNode reads from the configuration."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import ConfigError, NotBuilt
from hdfsd.base.ids import Address
from tests.support.ha_settings import HA, nowhere, parse


def namenode(**more: str) -> NameNodeSettings:
    values = {key.replace("__", "."): value for key, value in more.items()}
    return NameNodeSettings.from_configuration(Configuration.parse([], HA | values), nowhere)


def test_a_namenode_knows_itself_and_its_peers() -> None:
    settings = namenode()
    assert (settings.nameservice, settings.node_id, settings.ha) == ("ns", "nn2", True)
    assert settings.addresses.rpc == settings.rpc_bind == Address("h2", 8020)
    assert [peer.node_id for peer in settings.peers] == ["nn1", "nn3"]
    assert settings.journal is not None
    assert settings.journal.journal_id == "ns"
    assert settings.name_dirs == settings.edits_dirs == ("/tmp/hadoop-hdfs/dfs/name",)


def test_a_namenode_with_hadoops_defaults() -> None:
    settings = namenode()
    assert settings.blocks.dead_after_ms == 630_000
    assert settings.checkpoint.period_ms == 3_600_000
    assert settings.blocks.safemode.threshold == pytest.approx(0.999)
    assert settings.blocks.safemode.replication_min == 1
    assert settings.limits.block_size_min == 1 << 20
    assert settings.server_defaults.block_size == 128 << 20
    assert settings.quorum.write_ms == 20_000
    assert settings.quorum.operations_ms == 60_000
    assert settings.retry_cache_expiry_ms == 1_200_000
    assert settings.limits.lease.hard_limit_ms == 1_200_000
    assert settings.umask == 0o022


def test_own_keys_come_with_suffixes_and_bind_hosts_apart() -> None:
    conf = parse(
        {
            "dfs.namenode.name.dir.ns.nn2": "file:///d1, /d%202,file:///d%203",
            "dfs.namenode.edits.dir": "/e",
            "dfs.namenode.rpc-bind-host.ns.nn2": "0.0.0.0",
            "dfs.namenode.http-address.ns.nn2": "0.0.0.0:99",
            "dfs.namenode.servicerpc-address.ns.nn2": "h2:8021",
            "dfs.namenode.servicerpc-bind-host": "::",
        }
    )
    settings = NameNodeSettings.from_configuration(conf, nowhere)
    assert settings.name_dirs == ("/d1", "/d%202", "/d 3")
    assert settings.edits_dirs == ("/e",)
    assert settings.rpc_bind == Address("0.0.0.0", 8020)
    assert settings.service_rpc_bind == Address("::", 8021)
    assert (settings.http_bind, settings.addresses.http) == (
        Address("0.0.0.0", 99),
        Address("h2", 99),
    )


def test_in_progress_tailing_is_on_unless_turned_off() -> None:
    assert namenode().tail.period_ms == 250
    off = parse({"dfs.ha.tail-edits.in-progress": "false"})
    assert NameNodeSettings.from_configuration(off, nowhere).tail.period_ms == 60_000
    slow = parse({"dfs.ha.tail-edits.period": "5"})
    assert NameNodeSettings.from_configuration(slow, nowhere).tail.period_ms == 5000


def test_how_images_are_compressed() -> None:
    gzip = "org.apache.hadoop.io.compress.GzipCodec"
    codec = "dfs.image.compression.codec"
    for values, found in (
        ({}, ""),
        ({codec: "org.example.Codec"}, ""),
        ({"dfs.image.compress": "true"}, "org.apache.hadoop.io.compress.DefaultCodec"),
        ({"dfs.image.compress": "true", codec: gzip}, gzip),
    ):
        made = NameNodeSettings.from_configuration(parse(values), nowhere)
        assert made.checkpoint.codec == found
    with pytest.raises(NotBuilt, match=f"{codec}=org.example.Codec"):
        NameNodeSettings.from_configuration(
            parse({"dfs.image.compress": "true", codec: "org.example.Codec"}), nowhere
        )


def test_deletions_go_on_by_some_inodes() -> None:
    assert Limits.from_configuration(parse({})).deletion_step == 1000, "as Hadoop's"
    key = "dfs.namenode.block.deletion.increment"
    assert Limits.from_configuration(parse({key: "7"})).deletion_step == 7
    with pytest.raises(ConfigError, match=f"{key}.*at least 1"):
        Limits.from_configuration(parse({key: "0"}))

"""Zero and negative values mean what the table of keys declares."""

from __future__ import annotations

import pytest

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import KEYS, PORT_NUMBER
from hdfsd.base.config.numbers import DAY_MS, Meaning
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings, ServerDefaults
from hdfsd.base.errors import ConfigError


def site(keys: dict[str, str]) -> Configuration:
    return Configuration.parse([], {"fs.defaultFS": "hdfs://localhost:8020", **keys})


@pytest.mark.parametrize(
    ("key", "of_zero", "of_negative"),
    [
        ("dfs.ls.limit", 1000, 1000),
        ("dfs.namenode.reconstruction.pending.timeout-sec", 300_000, 300_000),
        ("dfs.content-summary.limit", 0, 0),
        # With 0, operators hold up deletions and repairs, and forbid extended attributes.
        ("dfs.block.invalidate.limit", 0, 1000),
        ("dfs.namenode.replication.work.multiplier.per.iteration", 0, 2),
        ("dfs.namenode.fs-limits.max-xattr-size", 0, 16384),
        ("dfs.image.transfer.timeout", DAY_MS, DAY_MS),
        ("ipc.maximum.response.length", 2**31 - 1, 2**31 - 1),
        ("dfs.namenode.num.checkpoints.retained", 1, 1),
        ("dfs.datanode.scan.period.hours", 504, -1),
        ("dfs.namenode.safemode.threshold-pct", 0.0, 0.0),
        ("dfs.datanode.failed.volumes.tolerated", 0, -5),
        # Hadoop's code gives these values a meaning.
        ("dfs.blockreport.intervalMsec", 1, 1),
        ("dfs.block.scanner.volume.join.timeout.ms", 0, 0),
        ("dfs.client.ec.write.failed.blocks.tolerated", 0, -1),
        ("dfs.client.max.block.acquire.failures", 1, 1),
        ("dfs.datanode.ec.reconstruction.stripedread.timeout.millis", 0, 0),
        ("dfs.datanode.max.locked.memory", 0, 0),
        ("dfs.namenode.ec.policies.max.cellsize", 0, 0),
        ("dfs.namenode.path.based.cache.retry.interval.ms", 0, 0),
        ("dfs.namenode.startup.delay.block.deletion.sec", 0, 0),
        ("dfs.pipeline.congestion.ratio", 1.5, 1.5),
        ("dfs.storage.policy.satisfier.recheck.timeout.millis", 0, 60_000),
        ("dfs.storage.policy.satisfier.retry.max.attempts", 0, 0),
        ("hadoop.security.group.mapping.ldap.directory.search.timeout", 0, 0),
        # Hadoop runs with these values, but its literal reading of them helps nobody.
        ("dfs.client.block.write.locateFollowingBlock.retries", 0, 5),
        ("dfs.datanode.du.reserved", 0, 0),
        ("dfs.datanode.du.reserved.pct", 0, 0),
        ("dfs.datanode.ec.reconstruction.stripedread.buffer.size", 65536, 65536),
        ("dfs.datanode.outliers.report.interval", 1_800_000, 1_800_000),
        ("dfs.namenode.path.based.cache.refresh.interval.ms", 30_000, 30_000),
        ("hadoop.security.groups.cache.background.reload.threads", 3, 3),
        ("httpfs.hadoop.filesystem.cache.purge.frequency", 60_000, 60_000),
    ],
)
def test_each_meaning(key: str, of_zero: float, of_negative: float) -> None:
    found = [site({key: text}).value(key) for text in ("0", "-5")]
    assert repr(found) == repr([of_zero, of_negative])


@pytest.mark.parametrize(
    ("key", "accepted", "value", "refused"),
    [
        ("dfs.client.write.max-packets-in-flight", "0", 1, "-1"),
        ("hadoop.http.max.threads", "-1", 1000, "0"),
    ],
)
def test_only_one_sign_works_in_hadoop(key: str, accepted: str, value: int, refused: str) -> None:
    assert site({key: accepted}).value(key) == value
    with pytest.raises(ConfigError, match=f"{key}=.*at least 1"):
        site({key: refused}).value(key)


@pytest.mark.parametrize("text", ["0", "-1"])
def test_daemons_start_with_the_limits_with_which_they_have_served(text: str) -> None:
    """Hadoop's daemons refuse these values or can't serve with them, but hdfsd's releases did."""
    keys = (
        "dfs.bytes-per-checksum",
        "dfs.datanode.max.transfer.threads",
        "dfs.namenode.fs-limits.max-directory-items",
        "dfs.replication.max",
        "ipc.maximum.data.length",
    )
    conf = site(dict.fromkeys(keys, text))
    namenode = NameNodeSettings.of_namenode(conf, "", "")
    datanode = DataNodeSettings.from_configuration(conf)
    assert (namenode.limits.directory_items_max, namenode.limits.replication_max) == (0, 0)
    assert datanode.transfer.transfers_max == 0
    assert namenode.rpc_frame_bytes_max == datanode.rpc_frame_bytes_max == 128 << 20
    assert ServerDefaults.from_configuration(conf).bytes_per_checksum == 512


def test_a_key_with_a_suffix_or_a_port_has_the_same_meanings() -> None:
    assert site({"dfs.ls.limit.ns.a": "-1"}).scoped("ns", "a").value("dfs.ls.limit") == 1000
    key = "ipc.8020.weighted-cost.lockshared"
    with pytest.raises(ConfigError, match=f"{key}='-1' .*at least 0"):
        site({key: "-1"}).get_int(key)


@pytest.mark.parametrize("text", ["0", "-1"])
def test_the_daemons_accept_every_value_that_has_a_meaning(text: str) -> None:
    meanings = {name: key.zero if text == "0" else key.negative for name, key in KEYS.items()}
    unusable = (None, Meaning.REFUSED, Meaning.OUTSIDE, Meaning.SPECIAL)
    conf = site({name: text for name, meaning in meanings.items() if meaning not in unusable})
    assert NameNodeSettings.of_namenode(conf, "", "").limits.list_limit == 1000
    assert DataNodeSettings.from_configuration(conf).actor.heartbeat_interval_ms == 1
    assert ClientSettings.from_configuration(conf).rpc_connect_ms == DAY_MS
    for name in (name for name, meaning in meanings.items() if meaning is Meaning.REFUSED):
        if PORT_NUMBER not in name:
            with pytest.raises(ConfigError, match=name):
                site({name: text}).value(name)


def test_a_daemon_says_which_numbers_it_replaces() -> None:
    keys = {"dfs.ls.limit": "-1", "dfs.heartbeat.interval": "0s", "dfs.content-summary.limit": "0"}
    assert review(site(keys), Daemon.NAMENODE).warnings == (
        "dfs.heartbeat.interval=0s (-D) stands for 1 ms",
        "dfs.ls.limit=-1 (-D) stands for the default",
    )

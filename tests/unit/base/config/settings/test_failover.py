"""Settings that a failover controller reads from the configuration."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.failover import FailoverSettings, configured_hosts
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from tests.support.ha_settings import nowhere, parse


def test_the_pages_are_at_the_controllers_own_address_unless_they_are_configured() -> None:
    usual = FailoverSettings.from_configuration(parse({}), nowhere)
    assert (usual.http, usual.http_is_configured) == (Address(usual.bind.host, 8018), False)
    keys = {"hdfsd.ha.zkfc.http-address": "0.0.0.0:8018"}
    chosen = FailoverSettings.from_configuration(parse(keys), nowhere)
    assert (chosen.http, chosen.http_is_configured) == (Address("0.0.0.0", 8018), True)


def test_the_keys_that_give_a_port_to_a_daemon() -> None:
    keys = {
        "dfs.namenode.rpc-address.ns.nn1": "one:8020",
        "dfs.ha.zkfc.port.ns.nn1": "8018",
        "dfs.journalnode.http-address": "[::1]:8018",
        "httpfs.http.port": "8018",
        "dfs.datanode.address": "one:18018",
        "dfs.blockreport.intervalMsec": "8018",
    }
    assert dict(configured_hosts(parse(keys), 8018)) == {
        "dfs.ha.zkfc.port.ns.nn1": "one",
        "dfs.journalnode.http-address": "::1",
        "httpfs.http.port": "0.0.0.0",
    }


def test_who_lets_others_go_first_and_who_is_never_elected() -> None:
    usual = FailoverSettings.from_configuration(parse({}), nowhere)
    assert (usual.election_yield_ms, usual.election_eligible) == (0, True), "as Hadoop's"
    keys = {
        "hdfsd.ha.election.yield.ns.nn2": "5s",
        "hdfsd.ha.election.yield.ns.nn1": "9s",
        "hdfsd.ha.election.eligible.ns.nn2": "false",
    }
    settings = FailoverSettings.from_configuration(parse(keys), nowhere)
    assert (settings.election_yield_ms, settings.election_eligible) == (5000, False)
    for wrong in ("61s", "-1"):
        with pytest.raises(ConfigError, match=r"hdfsd.ha.election.yield: .*0 to 60s|0 to 60s"):
            FailoverSettings.from_configuration(parse({"hdfsd.ha.election.yield": wrong}), nowhere)


@pytest.mark.parametrize(
    ("written", "quorum"),
    [
        ("z1:2181,z2:2181,", "z1:2181,z2:2181"),
        ("\n z1:1 ,\n z2\n", "z1:1,z2:2181"),
        ("z1:1,/hadoop/a/", "z1:1/hadoop/a"),
        ("[::1]:1/", "[::1]:1"),
        (",", None),
        ("z1:1;z2:1", None),
        ("/hadoop", None),
        ("${zk}:2181", None),
    ],
)
def test_lists_of_zookeeper_servers(written: str, quorum: str | None) -> None:
    conf = parse({"ha.zookeeper.quorum": written})
    if quorum is None:
        with pytest.raises(ConfigError, match=r"ha\.zookeeper\.quorum='.*HOST:PORT,HOST:PORT"):
            FailoverSettings.from_configuration(conf, nowhere)
    else:
        found = FailoverSettings.from_configuration(conf, nowhere).zookeeper
        assert found is not None
        assert found.quorum == quorum


def test_a_failover_controller() -> None:
    settings = FailoverSettings.from_configuration(
        parse(
            {
                "ha.zookeeper.quorum": "z1:2181,z2:2181",
                "dfs.ha.fencing.methods": "sshfence(hdfs:22)\n  shell(/bin/true)\n\n# none\n",
                "dfs.ha.zkfc.port.ns.nn2": "8119",
                "dfs.ha.automatic-failover.enabled.ns": "true",
                "hdfsd.ha.lock.dir": "file:///run/lock",
            }
        ),
        nowhere,
    )
    assert settings.bind == Address("h2", 8119)
    assert settings.automatic_failover
    assert settings.zookeeper is not None
    assert settings.zookeeper.quorum == "z1:2181,z2:2181"
    assert settings.zookeeper.parent_znode == "/hadoop-ha"
    assert settings.lock_dir == "/run/lock"
    assert settings.fencing_methods == ("sshfence(hdfs:22)", "shell(/bin/true)")
    assert [peer.zkfc.port for peer in settings.peers] == [8019, 8019]
    assert settings.environment["dfs.ha.namenode.id"] == "nn2"
    assert settings.graceful_fence_timeout_ms == 5000


def test_scripts_see_the_values_of_the_namenode_that_is_fenced() -> None:
    """Hadoop 3.4.1 passes the same values to the commands of `dfs.ha.fencing.methods`."""
    conf = Configuration.parse(
        [],
        {
            "fs.defaultFS": "hdfs://ns",
            "dfs.nameservices": "ns",
            "dfs.ha.namenodes.ns": "nn1,nn2",
            "dfs.ha.namenode.id": "nn1",
            "dfs.namenode.rpc-address.ns.nn1": "127.0.0.1:8020",
            "dfs.namenode.rpc-address.ns.nn2": "localhost:8021",
            "dfs.namenode.servicerpc-address.ns.nn2": "localhost:8022",
            "dfs.namenode.name.dir.ns.nn2": "/two",
            "dfs.ha.automatic-failover.enabled": "true",
            "ha.zookeeper.quorum": "z1:2181",
        },
    )
    settings = FailoverSettings.from_configuration(conf, nowhere)
    assert settings.environments["nn1"]["dfs.namenode.rpc-address"] == "127.0.0.1:8020"
    seen = settings.environments["nn2"]
    expected = {
        "dfs.ha.namenode.id": "nn2",
        "dfs.nameservice.id": "ns",
        "dfs.namenode.name.dir": "/two",
        "dfs.namenode.name.dir.ns.nn2": "/two",
        "dfs.namenode.rpc-address": "localhost:8021",
        "dfs.namenode.rpc-address.ns.nn1": "127.0.0.1:8020",
        "dfs.namenode.servicerpc-address": "localhost:8022",
        "fs.defaultFS": "hdfs://localhost:8021",
    }
    assert {key: seen.get(key) for key in expected} == expected


HADOOPS, OURS = "ha.health-monitor.rpc-timeout.ms", "hdfsd.ha.heartbeat.timeout"


@pytest.mark.parametrize(
    ("keys", "heartbeat_ms"),
    [
        ({}, 3000),
        ({HADOOPS: "45000"}, 0),
        ({HADOOPS: "45000", OURS: "5s"}, 5000),
        ({OURS: "0"}, 0),
    ],
)
def test_hadoops_own_key_for_a_freeze_is_obeyed_alone_when_it_is_set(
    keys: dict[str, str], heartbeat_ms: int
) -> None:
    settings = FailoverSettings.from_configuration(parse(keys), nowhere)
    assert settings.health.heartbeat_ms == heartbeat_ms
    assert settings.health.rpc_timeout_ms == 45_000

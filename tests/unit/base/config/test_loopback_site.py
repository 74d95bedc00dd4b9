"""The default addresses of a site that names only loopback addresses."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import KEYS, Effect
from hdfsd.base.config.loopback_site import loopback_defaults

TUTORIAL = {"fs.defaultFS": "hdfs://localhost:9000"}
HA = {
    "fs.defaultFS": "hdfs://ns",
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "a,b",
    "dfs.namenode.rpc-address.ns.a": "127.0.0.2:8020",
    "dfs.namenode.http-address.ns.a": "127.0.0.2:9880",
    "dfs.namenode.rpc-address.ns.b": "127.0.0.3:8020",
    "dfs.namenode.shared.edits.dir": "qjournal://127.0.0.4:8495;127.0.0.5:8485;localhost:8505/ns",
    "ha.zookeeper.quorum": "localhost:2181, [::1]:2182/chroot",
}


def site(values: dict[str, str]) -> Configuration:
    conf = Configuration.defaults().with_overrides(values)
    return conf.with_defaults(loopback_defaults(conf))


@pytest.mark.parametrize(
    "more",
    [
        {},
        {"dfs.namenode.shared.edits.dir": "file:/mnt/edits"},
        {"hadoop.security.key.provider.path": "kms://http@localhost:9600/kms"},
        {"hdfsd.ha.etcd.endpoints": "http://localhost:2379,http://127.0.0.1:2380"},
        {"dfs.namenode.rpc-bind-host": "127.0.0.1", "dfs.datanode.address": "localhost:0"},
        HA,
    ],
)
def test_no_port_of_a_local_site_has_a_wildcard(more: dict[str, str]) -> None:
    values = site(TUTORIAL | more).set_values()
    wildcards = {key: text for key, text in values if text.startswith("0.0.0.0")}
    # The addresses with port 0 only name the host of a principal.
    assert {text for key, text in wildcards.items() if KEYS[key].effect is Effect.OBEYED} == {
        "0.0.0.0:0"
    }


@pytest.mark.parametrize(
    "more",
    [
        {"fs.defaultFS": "hdfs://node1:9000"},
        {"fs.defaultFS": "hdfs://127.example.com:9000"},
        {"fs.defaultFS": "hdfs://0.0.0.0:9000"},
        {"fs.defaultFS": "file:///"},
        {"dfs.namenode.rpc-bind-host": "0.0.0.0"},
        {"dfs.namenode.http-address": "0.0.0.0:9870"},
        {"dfs.datanode.hostname": "node1"},
        {"dfs.datanode.dns.interface": "eth0"},
        {"httpfs.http.hostname": "0.0.0.0"},
        {"hadoop.security.key.provider.path": "kms://http@localhost;kms2:9600/kms"},
        HA | {"dfs.namenode.rpc-address.ns.b": "node2:8020"},
        HA | {"dfs.namenode.shared.edits.dir": "qjournal://localhost:8485;jn2:8485/ns"},
        HA | {"ha.zookeeper.quorum": "zk1"},
        {"dfs.datanode.address": "no:port"},
    ],
)
def test_any_other_site_keeps_the_defaults_of_hadoop(more: dict[str, str]) -> None:
    assert loopback_defaults(Configuration.defaults().with_overrides(TUTORIAL | more)) == {}


def test_each_port_is_where_its_peers_look_for_it() -> None:
    conf = site(HA)
    assert conf.scoped("ns", "a").get("dfs.namenode.http-address") == "127.0.0.2:9880"
    assert conf.scoped("ns", "b").get("dfs.namenode.http-address") == "127.0.0.3:9870"
    assert conf.get("dfs.journalnode.rpc-address") == "127.0.0.5:8485"
    assert conf.get("dfs.journalnode.http-address") == "127.0.0.5:8480"
    assert conf.get("dfs.datanode.address") == "127.0.0.1:9866"
    assert conf.get("dfs.datanode.hostname") == "127.0.0.1"
    moved = site(HA | {"dfs.journalnode.rpc-address": "127.0.0.4:8495"})
    assert moved.get("dfs.journalnode.http-address") == "127.0.0.4:8480"
    assert site({"fs.defaultFS": "hdfs://[::1]:9000"}).get("dfs.datanode.address") == "[::1]:9866"

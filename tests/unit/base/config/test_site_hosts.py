from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.site_hosts import takeover_hosts


def test_the_hosts_of_namenodes_journals_and_lock_services() -> None:
    keys = {
        "domain": "example",
        "fs.defaultFS": "hdfs://ns",
        "dfs.datanode.address": "datanode:9866",
        "dfs.namenode.rpc-address.ns.a": "a.${domain}:8020",
        "dfs.namenode.rpc-address.ns.b": "hdfs://b:8020/",
        "dfs.namenode.rpc-address.ns.c": "c:no-port",
        "dfs.namenode.http-address.ns.a": "0.0.0.0:9870",
        "dfs.namenode.servicerpc-address.ns.a": "[2001:db8::1]:8021",
        "dfs.namenode.shared.edits.dir": "qjournal://j1:8485;j2;b:8485/ns",
        "dfs.namenode.shared.edits.dir.other": "file:///mnt/shared",
        "ha.zookeeper.quorum": "z1:2181,\n z2/chroot",
        "hdfsd.ha.etcd.endpoints": "https://e1:2379,https://e2",
    }
    expected = {"a.example", "b", "2001:db8::1", "j1", "j2", "z1", "z2", "e1", "e2"}
    assert sorted(takeover_hosts(Configuration.parse([], keys))) == sorted(expected)

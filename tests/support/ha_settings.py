"""The configuration of one NameNode of three, for tests of settings."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration

HA = {
    "fs.defaultFS": "hdfs://ns",
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "nn1,nn2,nn3",
    "dfs.ha.namenode.id": "nn2",
    "dfs.namenode.rpc-address.ns.nn1": "h1:8020",
    "dfs.namenode.rpc-address.ns.nn2": "h2:8020",
    "dfs.namenode.rpc-address.ns.nn3": "h3:8020",
    "dfs.namenode.shared.edits.dir": "qjournal://j1:8485;j2:8485;j3:8485/ns",
}


def nowhere(host: str) -> bool:
    return False


def parse(values: dict[str, str]) -> Configuration:
    return Configuration.parse([], HA | values)

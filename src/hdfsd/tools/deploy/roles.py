"""Core. The daemons that a configuration gives a host."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import (
    JournalAddress,
    LocalHost,
    journal_of,
    namenodes,
    nameservice_ids,
)

JOURNALNODE, NAMENODE, ZKFC, DATANODE = "journalnode", "namenode", "zkfc", "datanode"
ROLES = (JOURNALNODE, NAMENODE, ZKFC, DATANODE)
"""The roles in the order in which they are prepared and started."""
WORKERS = "workers"
"""The file of the configuration directory that lists the hosts of DataNodes, as in Hadoop."""


def workers_in(text: str) -> tuple[str, ...]:
    return tuple(host for line in text.splitlines() for host in line.partition("#")[0].split())


def roles_of(conf: Configuration, workers: Sequence[str], is_local: LocalHost) -> tuple[str, ...]:
    """Returns this host's roles. Without `workers`, every host whose configuration names data
    directories has a DataNode. Raises ConfigError."""
    found = set()
    for nameservice in nameservice_ids(conf):
        for node in namenodes(conf, nameservice):
            if is_local(node.rpc.host):
                found.add(NAMENODE)
                scoped = conf.scoped(nameservice, node.node_id)
                if scoped.get_bool("dfs.ha.automatic-failover.enabled"):
                    found.add(ZKFC)
            journal = journal_of(conf, nameservice, node.node_id)
            if isinstance(journal, JournalAddress) and any(is_local(n.host) for n in journal.nodes):
                found.add(JOURNALNODE)
    if any(map(is_local, workers)) if workers else is_set(conf, "dfs.datanode.data.dir"):
        found.add(DATANODE)
    return tuple(role for role in ROLES if role in found)


def is_set(conf: Configuration, key: str) -> bool:
    return any(name == key for name, _ in conf.set_keys())

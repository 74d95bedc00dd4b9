"""Data. Names that stand for several daemons, such as that of a headless Service in Kubernetes."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import NotBuilt
from hdfsd.base.ids import Address

SYSTEM_RESOLVER = "org.apache.hadoop.net.DNSDomainNameResolver"


@dataclass(frozen=True, slots=True)
class SharedName(Address):
    """An address whose host name stands for each host that it resolves to."""

    by_name: bool = True
    """Whether the hosts are called by their own names, which Kerberos needs."""


@dataclass(frozen=True, slots=True)
class FoundHost(Address):
    """The address of one host behind a shared name."""

    shared_name: str


def is_resolved(conf: Configuration, key: str, resolver_key: str) -> bool:
    """Returns whether `key` turns the look-up of shared names on. Raises NotBuilt if a Java class
    would look them up, because the system's resolver may know other hosts."""
    if not conf.get_bool(key, False):
        return False
    resolver = conf.get(resolver_key) or SYSTEM_RESOLVER
    if resolver != SYSTEM_RESOLVER:
        raise NotBuilt(
            f"{resolver_key}={resolver} ({conf.source(resolver_key)}): hdfsd can't load Java"
            f" classes: remove it to use the system's resolver, or list each host and remove {key}"
        )
    return True


def for_clients(conf: Configuration, nameservice: str, address: Address) -> Address:
    """Returns a NameNode's address as a SharedName if clients resolve the names of its nameservice
    (AbstractNNFailoverProxyProvider). Raises NotBuilt."""
    scoped = conf.scoped(nameservice, "")
    if not is_resolved(
        scoped, "dfs.client.failover.resolve-needed", "dfs.client.failover.resolver.impl"
    ):
        return address
    by_name = scoped.get_bool("dfs.client.failover.resolver.useFQDN")
    return SharedName(address.host, address.port, by_name)


def for_datanodes(conf: Configuration, nameservice: str, address: Address) -> Address:
    """Returns a NameNode's address as a SharedName if DataNodes resolve the names of its
    nameservice. Raises NotBuilt."""
    keys = "dfs.datanode.nameservices.resolution-enabled", "dfs.datanode.nameservices.resolver.impl"
    if not is_resolved(conf.scoped(nameservice, ""), *keys):
        return address
    return SharedName(address.host, address.port)

"""Data. How a client finds the NameNode to ask: Hadoop's proxy providers, by the names of their
classes (`dfs.client.failover.proxy.provider.<nameservice>`).
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import NotBuilt

PACKAGE = "org.apache.hadoop.hdfs.server.namenode.ha"
KEY = "dfs.client.failover.proxy.provider"
AUTO_MSYNC_KEY = "dfs.client.failover.observer.auto-msync-period"


class Search(Enum):
    """How the active NameNode is found."""

    IN_TURN = f"{PACKAGE}.ConfiguredFailoverProxyProvider"
    """The client tries the NameNodes one after another until one is active."""
    HEDGED = f"{PACKAGE}.RequestHedgingProxyProvider"
    """The client asks all NameNodes at once, and uses the first that answers until it fails."""
    READING_OBSERVERS = f"{PACKAGE}.ObserverReadProxyProvider"
    """Writes are sent as with IN_TURN, and reads go to an observer if there is one."""
    BY_ADDRESS = f"{PACKAGE}.IPFailoverProxyProvider"
    """The client uses one address, which other software moves from one NameNode to another."""


SEARCHES: Mapping[str, Search] = {search.value: search for search in Search}
NAMES = ", ".join(search.value.rpartition(".")[2] for search in Search)


@dataclass(frozen=True, slots=True)
class ProxyProvider:
    """The provider of one nameservice, and its limits for reading from observers."""

    search: Search = Search.IN_TURN
    auto_msync_ms: int = -1
    """How old the state that a read shows may be. With 0, each read asks the active NameNode first.
    With a negative value, the state only has to be as new as what this client has seen."""
    observer_probe_ms: int = 600_000
    """If no observer was found, the client does not look for one again before this time."""
    state_probe_timeout_ms: int = 0
    """The timeout for asking a NameNode for its state, or 0 for the timeout of any call."""
    random_order: bool = False
    """Whether each client starts with a random observer instead of the first one."""


def host_of(authority: str) -> str:
    """Returns the suffix of client keys: the nameservice, or the host without its port."""
    return authority.rpartition(":")[0] or authority


def provider_of(conf: Configuration, nameservice: str) -> ProxyProvider:
    """Returns the provider configured for a nameservice, or for a host that is used in its place.

    Raises NotBuilt for a class that hdfsd does not have.
    """
    key = f"{KEY}.{nameservice}"
    name = conf.get(key) or Search.IN_TURN.value
    search = SEARCHES.get(name)
    if search is None:
        raise NotBuilt(
            f"{key}={name!r} ({conf.source(key)}): not a proxy provider of hdfsd: write one of"
            f" {NAMES}, each with {PACKAGE}. in front"
        )
    return ProxyProvider(
        search=search,
        auto_msync_ms=conf.get_duration_ms(f"{AUTO_MSYNC_KEY}.{nameservice}", default=-1),
        observer_probe_ms=conf.get_duration_ms("dfs.client.failover.observer.probe.retry.period"),
        state_probe_timeout_ms=conf.get_duration_ms(
            "dfs.client.failover.namenode.ha-state.probe.timeout"
        ),
        random_order=conf.get_bool("dfs.client.failover.random.order"),
    )

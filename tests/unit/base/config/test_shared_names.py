"""The keys that make one name stand for several daemons."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import (
    JOURNAL_RESOLUTION,
    SHARED_EDITS,
    JournalAddress,
    journal_of,
)
from hdfsd.base.config.shared_names import SharedName, for_clients, for_datanodes
from hdfsd.base.errors import ConfigError, NotBuilt
from hdfsd.base.ids import Address

ADDRESS = Address("namenodes", 8020)
CLIENTS = {"dfs.client.failover.resolve-needed.ns": "true"}
DATANODES = {"dfs.datanode.nameservices.resolution-enabled.ns": "true"}
JOURNAL = {SHARED_EDITS: "qjournal://journal/ns", JOURNAL_RESOLUTION: "true"}


def site(keys: dict[str, str]) -> Configuration:
    return Configuration.parse([], keys)


def test_each_key_applies_to_its_own_users_and_nameservice() -> None:
    assert for_clients(site(CLIENTS), "ns", ADDRESS) == SharedName("namenodes", 8020)
    assert for_datanodes(site(DATANODES), "ns", ADDRESS) == SharedName("namenodes", 8020)
    assert for_clients(site(CLIENTS), "other", ADDRESS) == ADDRESS
    assert for_clients(site(DATANODES), "ns", ADDRESS) == ADDRESS
    assert for_datanodes(site(CLIENTS), "ns", ADDRESS) == ADDRESS
    by_address = site(CLIENTS | {"dfs.client.failover.resolver.useFQDN.ns": "false"})
    assert for_clients(by_address, "ns", ADDRESS) == SharedName("namenodes", 8020, by_name=False)


def test_the_size_of_a_journal_is_checked() -> None:
    expected = JournalAddress("ns", (Address("journal", 8485),), is_resolved=True, size=5)
    assert journal_of(site(JOURNAL | {"hdfsd.journal.size.ns": "5"}), "ns", "nn1") == expected
    with pytest.raises(ConfigError, match=r"hdfsd\.journal\.size"):
        journal_of(site(JOURNAL | {"hdfsd.journal.size": "-1"}), "ns", "nn1")


def test_a_foreign_resolver_is_refused_where_it_would_be_used() -> None:
    resolvers = {
        "dfs.client.failover.resolver.impl.ns": "com.example.Consul",
        "dfs.datanode.nameservices.resolver.impl.ns": "com.example.Consul",
        "dfs.namenode.edits.qjournals.resolver.impl": "com.example.Consul",
    }
    assert for_clients(site(resolvers), "ns", ADDRESS) == ADDRESS
    conf = site(resolvers | CLIENTS | DATANODES | JOURNAL)
    for read in (for_clients, for_datanodes):
        with pytest.raises(NotBuilt, match=r"resolver\.impl=com\.example\.Consul"):
            read(conf, "ns", ADDRESS)
    with pytest.raises(NotBuilt, match=r"qjournals\.resolver\.impl"):
        journal_of(conf, "ns", "nn1")

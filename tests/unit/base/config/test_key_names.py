from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.key_names import names_of_nodes, table_name


def test_only_the_ids_of_the_site_count_as_suffixes() -> None:
    site = {"dfs.nameservices": "one", "dfs.ha.namenodes.far.away": "a, b"}
    nodes = names_of_nodes(Configuration.parse([], site))
    assert nodes == {"one", "far.away", "a", "b"}
    assert table_name("dfs.namenode.rpc-address.far.away.b", nodes) == "dfs.namenode.rpc-address"
    assert table_name("dfs.namenode.rpc-address.other", nodes) is None
    assert table_name("ipc.8020.backoff.enable", nodes) == "ipc.[port_number].backoff.enable"

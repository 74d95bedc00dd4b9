"""The NameNodes that a DataNode keeps when the answers for their shared name change."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.datanode.namenodes.shared_names import present_namenodes
from hdfsd.io.network import TcpNetwork

KEYS = {
    "dfs.nameservices": "ns",
    "dfs.namenode.rpc-address.ns": "all:8020",
    "dfs.namenode.servicerpc-address.ns": "all:8021",
    "dfs.namenode.lifeline.rpc-address.ns": "all:8022",
    "dfs.datanode.nameservices.resolution-enabled.ns": "true",
}
IPS = {"nn1": "ip1", "nn2": "ip2"}


class Names(TcpNetwork):
    def __init__(self, listed: Sequence[str]) -> None:
        super().__init__()
        self._listed = listed

    async def hosts_of(self, name: str, *, by_name: bool = True) -> Sequence[str]:
        hosts = self._listed if name == "all" else [name]
        return hosts if by_name else [IPS.get(host, host) for host in hosts]


def after(*answers: Sequence[str], is_connected: bool = True) -> Sequence[NameNodeAddresses]:
    settings = DataNodeSettings.from_configuration(Configuration.parse([], KEYS))
    found: Sequence[NameNodeAddresses] = ()
    for listed in answers:
        connected = [node.for_servers for node in found if is_connected]
        search = present_namenodes(Names(listed), settings.nameservices["ns"], found, connected)
        found = asyncio.run(search)
    return found


def hosts(found: Sequence[NameNodeAddresses]) -> list[str]:
    return [node.for_servers.host for node in found]


def test_each_host_has_all_ports() -> None:
    _, second = after(["nn2", "nn1"])
    assert second.node_id == "ns-nn2-8021"
    assert (str(second.for_servers), str(second.lifeline_rpc)) == ("nn2:8021", "nn2:8022")


def test_a_short_answer_drops_only_namenodes_that_are_not_connected() -> None:
    assert hosts(after(["nn1", "nn2"], ["nn2"])) == ["nn1", "nn2"]
    assert hosts(after(["nn1", "nn2"], ["nn2"], is_connected=False)) == ["nn2"]
    assert hosts(after(["nn1", "nn2"], [], is_connected=False)) == ["nn1", "nn2"]


def test_a_namenode_that_gets_a_name_is_not_served_twice() -> None:
    assert hosts(after(["ip1", "nn2"], ["nn1", "nn2"])) == ["nn1", "nn2"]


def test_a_datanode_may_start_before_the_name_is_known() -> None:
    assert hosts(after([])) == ["all#1"]
    assert hosts(after([], ["nn1"], is_connected=False)) == ["nn1"]

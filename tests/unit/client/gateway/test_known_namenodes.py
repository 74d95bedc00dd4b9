"""Which NameNodes a redirect may name."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Mapping

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import namenodes
from hdfsd.base.errors import IllegalArgument
from hdfsd.base.ids import Address
from hdfsd.client.gateway.known_namenodes import KnownNameNodes

PAIR = {
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "a,b",
    "dfs.namenode.rpc-address.ns.a": "hosta:8020",
    "dfs.namenode.rpc-address.ns.b": "hostb:8020",
}


async def addresses_of(hosts: Collection[str]) -> Mapping[str, Collection[str]]:
    known = {"hosta": {"10.0.0.1"}, "alias": {"10.0.0.1"}, "elsewhere": {"10.0.0.9"}}
    return {host: known[host] for host in hosts if host in known}


def find(name: str) -> list[str]:
    conf = Configuration.parse([], PAIR)
    known = KnownNameNodes({"ns": namenodes(conf, "ns")}, addresses_of)
    return [str(address) for address in asyncio.run(known.find(name))]


def test_a_nameservice_means_all_its_namenodes() -> None:
    assert find("ns") == find("") == ["hosta:8020", "hostb:8020"]


def test_an_address_means_one() -> None:
    assert find("HOSTB:8020") == find("hostb") == ["hostb:8020"]
    assert find("alias:8020") == ["hosta:8020"]


@pytest.mark.parametrize("name", ["other", "elsewhere:8020", "hosta:22", "x:y"])
def test_others_are_not_called(name: str) -> None:
    with pytest.raises(IllegalArgument, match=r"none of the NameNodes.*hosta:8020"):
        find(name)


def test_a_router_is_followed_by_the_other_routers() -> None:
    routers = {f"dfs.namenode.rpc-address.fed.{name}": f"host{name}:8888" for name in "ab"}
    conf = Configuration.parse([], PAIR | routers | {"dfs.ha.namenodes.fed": "b,a"})
    own = {"ns": namenodes(conf, "ns")}
    known = KnownNameNodes(own, addresses_of, own | {"fed": namenodes(conf, "fed")})
    assert asyncio.run(known.find("alias:8888")) == [Address("hosta", 8888), Address("hostb", 8888)]
    assert asyncio.run(known.find("")) == [Address("hosta", 8020), Address("hostb", 8020)]
    with pytest.raises(IllegalArgument, match=r"Routers belong in dfs\.nameservices"):
        asyncio.run(known.find("elsewhere:8888"))


def test_the_only_namenode_without_ha() -> None:
    conf = Configuration.parse([], {"fs.defaultFS": "hdfs://one:9000"})
    known = KnownNameNodes({"": namenodes(conf, "")}, addresses_of)
    assert asyncio.run(known.find("")) == [Address("one", 9000)]

"""Driver. Finds the NameNodes that share a name (dfs.datanode.nameservices.resolution-enabled)."""

from __future__ import annotations

from collections.abc import Container, Sequence
from dataclasses import replace

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.shared_names import SharedName
from hdfsd.base.ids import Address
from hdfsd.base.ports.network import NO_HOST, Network


def has_shared_name(configured: Sequence[NameNodeAddresses]) -> bool:
    return any(isinstance(node.rpc, SharedName) for node in configured)


async def present_namenodes(
    network: Network,
    configured: Sequence[NameNodeAddresses],
    former: Sequence[NameNodeAddresses] = (),
    connected: Container[Address] = (),
) -> tuple[NameNodeAddresses, ...]:
    """Returns the NameNodes of one nameservice, with an entry for each host behind a shared name.

    A `former` NameNode that the name service has dropped stays while it is `connected`, so that an
    incomplete answer does not cut the DataNode off from the active NameNode.
    """
    if not has_shared_name(configured):
        return tuple(configured)
    found: dict[Address, NameNodeAddresses] = {}
    listed: set[Address] = set()
    for node in configured:
        for host in await network.hosts_of(node.for_servers.host):
            one = _on_host(node, host)
            found.setdefault(one.for_servers, one)
        listed |= await _ips(network, node.for_servers)
    if not found and former:
        return tuple(former)
    for node in former:
        address = node.for_servers
        if address in connected and address not in found:
            # A NameNode whose address is still listed has only got another name.
            if listed.isdisjoint(await _ips(network, address)):
                found[address] = node
    nowhere = _on_host(configured[0], f"{configured[0].for_servers.host}{NO_HOST}1")
    return tuple(found[address] for address in sorted(found)) or (nowhere,)


async def _ips(network: Network, address: Address) -> set[Address]:
    return {Address(ip, address.port) for ip in await network.hosts_of(address.host, by_name=False)}


def _on_host(node: NameNodeAddresses, host: str) -> NameNodeAddresses:
    """Returns the addresses of one host, with the id that Hadoop's DataNode gives it."""
    return replace(
        node,
        node_id=f"{node.nameservice}-{host}-{node.for_servers.port}",
        rpc=Address(host, node.rpc.port),
        service_rpc=node.service_rpc and Address(host, node.service_rpc.port),
        lifeline_rpc=node.lifeline_rpc and Address(host, node.lifeline_rpc.port),
    )

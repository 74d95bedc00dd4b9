"""Adapter. Finds the hosts that share a name, such as the pods of a headless Service
(DNSDomainNameResolver)."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial

from hdfsd.base.config.nameservices import JournalAddress
from hdfsd.base.config.shared_names import FoundHost, SharedName
from hdfsd.base.ids import Address
from hdfsd.io import resolver
from hdfsd.io.daemon_threads import in_daemon_thread


def hosts_of(name: str, *, by_name: bool = True) -> list[str]:
    """Returns the hosts behind a name (ports.network.Network.hosts_of).

    A host may have an address of each version of IP. So if there are IPv4 addresses, an IPv6
    address counts only under a name of its own, which shows whether it is another host.
    """
    addresses = _addresses(name)
    has_ipv4 = any(":" not in address for address in addresses)
    hosts = []
    for address in addresses:
        if by_name and (own := _own_name(address)) not in ("", name):
            hosts.append(own)
        elif ":" not in address or not has_ipv4:
            hosts.append(address)
    return list(dict.fromkeys(hosts))


def addresses_behind(addresses: Iterable[Address]) -> list[Address]:
    """Replaces each SharedName by its hosts. A name without any stays, so that a connection to it
    reports the cause."""
    found: list[Address] = []
    for one in addresses:
        hosts = hosts_of(one.host, by_name=one.by_name) if isinstance(one, SharedName) else []
        found += [FoundHost(host, one.port, one.host) for host in hosts] or [one]
    return list(dict.fromkeys(found))


def listed_nodes(journal: JournalAddress) -> list[Address]:
    """Returns the JournalNodes that the site file or the name service lists. They may be fewer than
    the journal has, so no quorum may be counted on them."""
    if not journal.is_resolved:
        return list(journal.nodes)
    return addresses_behind(SharedName(name.host, name.port) for name in journal.nodes)


async def look_up_shared_name(name: str, *, by_name: bool = True) -> list[str]:
    return await in_daemon_thread(partial(hosts_of, name, by_name=by_name))


def _own_name(address: str) -> str:
    """Returns the name of an address, or "" unless that name leads to no other host."""
    if not (names := resolver.names_of_address(address)):
        return ""
    name = names[0]
    alike = [one for one in _addresses(name) if (":" in one) == (":" in address)]
    return name if alike == [address] else ""


def _addresses(name: str) -> list[str]:
    try:
        return resolver.addresses(name, strict=True)
    except OSError:
        return []

"""Data. Lists of machines in the configuration: addresses, ranges, host names, or `*`.

Source: Hadoop MachineList.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from ipaddress import (
    IPv4Address,
    IPv4Network,
    IPv6Address,
    IPv6Network,
    ip_address,
    ip_network,
)

EVERYWHERE = "*"
IPAddress = IPv4Address | IPv6Address


@dataclass(frozen=True, slots=True)
class MachineList:
    networks: tuple[IPv4Network | IPv6Network, ...]
    everywhere: bool
    hosts: Mapping[str, frozenset[IPAddress]] = field(default_factory=dict)
    """Addresses of the hosts that are given by name, as they were when last looked up."""

    def includes(self, address: str) -> bool:
        """Returns whether the list includes this IP address."""
        if self.everywhere:
            return True
        try:
            parsed = ip_address(address.partition("%")[0])
        except ValueError:
            return False
        if isinstance(parsed, IPv6Address):
            # A dual-stack socket reports an IPv4 address in this form; Java converts it back too.
            parsed = parsed.ipv4_mapped or parsed
        return any(parsed in network for network in self.networks) or any(
            parsed in addresses for addresses in self.hosts.values()
        )

    def with_hosts(self, found: Mapping[str, Collection[str]]) -> MachineList:
        """Returns the list with the newly resolved addresses of its hosts. A host that was not
        found keeps its addresses, because the name service may be unavailable."""
        hosts = {
            host: _parsed(found.get(host, ())) or addresses
            for host, addresses in self.hosts.items()
        }
        return replace(self, hosts=hosts)


def parse_machines(
    entries: Sequence[str], addresses_of: Callable[[str], Collection[str]]
) -> MachineList:
    """Parses the entries of a list. `addresses_of` resolves a host name and returns () if it is
    unknown. Raises ValueError for a bad range."""
    if tuple(entries) == (EVERYWHERE,):
        return MachineList((), everywhere=True)
    networks: list[IPv4Network | IPv6Network] = []
    hosts: dict[str, frozenset[IPAddress]] = {}
    for entry in entries:
        try:
            networks.append(ip_network(entry, strict=False))
        except ValueError:
            if "/" in entry:
                raise
            hosts[entry] = _parsed(addresses_of(entry))
    return MachineList(tuple(networks), everywhere=False, hosts=hosts)


def _parsed(addresses: Collection[str]) -> frozenset[IPAddress]:
    return frozenset(ip_address(address.partition("%")[0]) for address in addresses)

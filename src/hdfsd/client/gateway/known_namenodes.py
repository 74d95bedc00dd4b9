"""Driver. Finds the NameNodes that a redirect to a DataNode names in `namenoderpcaddress`."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from hdfsd.base.config.nameservices import NAMENODE_RPC_PORT, NameNodeAddresses
from hdfsd.base.errors import IllegalArgument
from hdfsd.base.ids import Address
from hdfsd.protocol.rpc.access.impersonation import AddressesOf


async def known_as(
    wanted: Address, known: Iterable[Address], addresses_of: AddressesOf
) -> Address | None:
    """Returns the address in `known` with the port and the host of `wanted`, perhaps under another
    name."""
    on_port = [address for address in known if address.port == wanted.port]
    for address in on_port:
        if address.host.lower() == wanted.host.lower():
            return address
    if not on_port:
        return None
    found = await addresses_of({wanted.host, *(address.host for address in on_port)})
    sought = set(found.get(wanted.host, ()))
    return next((a for a in on_port if sought.intersection(found.get(a.host, ()))), None)


class KnownNameNodes:
    """The NameNodes and routers of the configuration. Only these are called, because a request must
    not make this machine connect to other addresses."""

    def __init__(
        self,
        nameservices: Mapping[str, Sequence[NameNodeAddresses]],
        addresses_of: AddressesOf,
        configured: Mapping[str, Sequence[NameNodeAddresses]] | None = None,
    ) -> None:
        """`nameservices` are those of this DataNode, and `configured` all of its site files, among
        which routers are listed like the NameNodes of one nameservice."""
        self._own = list(nameservices)
        self._services = {
            service: [node.rpc for node in nodes]
            for service, nodes in {**(configured or {}), **nameservices}.items()
        }
        self._addresses_of = addresses_of

    async def find(self, name: str) -> Sequence[Address]:
        """Returns all NameNodes of the nameservice `name`, or the NameNode with this address. The
        other routers follow a router, so that a transfer outlasts it. An empty `name` selects the
        DataNode's only nameservice. Raises IllegalArgument."""
        if name in self._services:
            return self._services[name]
        if not name and len(self._own) == 1:
            return self._services[self._own[0]]
        known = [address for group in self._services.values() for address in group]
        try:
            wanted = Address.parse(name, NAMENODE_RPC_PORT)
        except ValueError:
            raise self._unknown(name, known) from None
        found = await known_as(wanted, known, self._addresses_of)
        if found is None:
            raise self._unknown(name, known)
        service = next(service for service, group in self._services.items() if found in group)
        others = [] if service in self._own else self._services[service]
        return [found, *(address for address in others if address != found)]

    def _unknown(self, name: str, known: Sequence[Address]) -> IllegalArgument:
        names = [*filter(None, self._services), *map(str, known)]
        return IllegalArgument(
            f'Invalid value for webhdfs parameter "namenoderpcaddress": "{name}" is none of the'
            f" NameNodes in the site files of this DataNode: {', '.join(names)}. Routers belong"
            " in dfs.nameservices too: see docs/operators/routers.md"
        )

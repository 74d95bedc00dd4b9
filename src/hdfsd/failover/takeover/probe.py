"""Driver. Tests whether a machine is alive. Its kernel accepts or refuses a connection within a
round trip, whatever its processes and disks are doing."""

from __future__ import annotations

import asyncio

from hdfsd.base.errors import ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.failover.calls import reach
from hdfsd.failover.causes import is_from_running_machine
from hdfsd.ports.network import Network


class _Probe(asyncio.Protocol):
    """A connection that is closed as soon as it is open."""

    def __init__(self, network: Network, address: Address) -> None:
        self._network = network
        self.address = address

    async def connect(self, *, deadline_ms: int) -> None:
        await self._network.connect(self.address, lambda: self, deadline_ms=deadline_ms)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        if peer := transport.get_extra_info("peername"):
            self.address = Address(peer[0], self.address.port)
        transport.close()


async def probe(network: Network, address: Address, limit_ms: int) -> Address | None:
    """Returns the address that has answered, with its IP address if that is known. Returns None if
    the machine has not answered within `limit_ms`."""
    attempt = _Probe(network, address)
    try:
        await reach(attempt, limit_ms, 10 * limit_ms)
    except ConnectFailed as error:
        return address if is_from_running_machine(str(error)) else None
    return attempt.address

"""Data. Ordered byte streams between addresses, using asyncio's Protocol and Transport.

Bytes of one connection arrive in order or not at all. `connection_lost` reports a lost connection,
at the latest when a keep-alive or write fails. There is no order between two connections. Writes
are buffered; `pause_writing` and `resume_writing` control the flow.

If the protocol of an outgoing connection has a method `awaits_reply() -> bool`, a daemon's network
resets that connection when it is stuck although its peer is back (transfer.stuck_links).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from typing import Protocol

from hdfsd.base.ids import Address
from hdfsd.base.ports.login import Login

NO_HOST = "#"
"""The mark in the name of a host that stands for a missing address. A connection to it fails at
once."""


class Listener(Protocol):
    @property
    def address(self) -> Address:
        """Returns the listening address, with the actual port if port 0 was requested."""
        ...

    async def close(self) -> None:
        """Stops accepting and aborts all accepted connections."""
        ...


class Network(Protocol):
    @property
    def login(self) -> Login | None:
        """Returns the identity with which RPC servers and clients on this network authenticate.
        Without one, callers only name themselves."""
        ...

    async def listen(self, address: Address, factory: Callable[[], asyncio.Protocol]) -> Listener:
        """Listens on an address. Raises ConfigError, which names the address, when it is in use or
        does not belong to this machine."""
        ...

    async def connect[P: asyncio.BaseProtocol](
        self, address: Address, factory: Callable[[], P], *, deadline_ms: int
    ) -> P:
        """Connects and returns the protocol. Raises ConnectFailed (refused, unreachable, unknown
        name, deadline).

        A name is looked up again unless that was done in the last second. Its last good addresses
        are used if the name service is slow or fails.
        """
        ...

    async def hosts_of(self, name: str, *, by_name: bool = True) -> Sequence[str]:
        """Returns the hosts that share a name, or none if the name is unknown. A host appears under
        a name of its own if `by_name` is set and it has one, and otherwise under its address."""
        ...


async def look_up(network: Network, host: str) -> bool:
    """Waits for the first look-up of a host, so that a time limit which starts afterwards measures
    only the peer. Returns whether the name service has just confirmed the host's addresses. If it
    has not, they may belong to another machine by now. The method `look_up` is optional, and a
    network without it always confirms."""
    method = getattr(network, "look_up", None)
    return method is None or bool(await method(host))

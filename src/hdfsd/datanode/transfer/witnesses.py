"""Driver. Finds out whether this machine is cut off from the cluster's other servers.

The witnesses are the other machines with a NameNode or a JournalNode. A witness counts only once it
has accepted a connection, and is then known by its IP address. A firewall or a lost name server
therefore does not look like a cut.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress

from hdfsd.base.errors import ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.base.ports.network import Network
from hdfsd.protocol.transfer.probes import any_machine_answers

CONNECT_MS = 2_000
PAUSE_S, SURVEY_ROUNDS = 2, 30
"""A server that does not answer is tried after each pause, so that it is a witness soon after its
return. The others are visited once in so many rounds."""


class Witnesses:
    def __init__(self, servers: Callable[[], Sequence[Address]] = tuple) -> None:
        """`servers` returns the configured addresses of the NameNodes and JournalNodes."""
        self._servers = servers
        self._known: dict[Address, Address] = {}

    async def survey(self, network: Network) -> None:
        """Keeps the IP addresses of the witnesses up to date, until it is cancelled."""
        while True:
            reached: set[Address] = set()
            for _ in range(SURVEY_ROUNDS):
                servers = [one for one in self._servers() if not _is_loopback(one.host)]
                self._known = {one: at for one, at in self._known.items() if one in servers}
                for server in [one for one in servers if one not in reached]:
                    with suppress(ConnectFailed):
                        visit = await network.connect(server, _Visit, deadline_ms=CONNECT_MS)
                        reached.add(server)
                        if visit.remote_ip:
                            self._known[server] = Address(visit.remote_ip, server.port)
                await asyncio.sleep(PAUSE_S)

    async def is_cut_off(self, network: Network, silent: Address, within_ms: int) -> bool:
        """Returns whether neither the machine of a silent peer nor any witness answers. Without a
        witness on a third machine, the peer is assumed to be the one that has failed."""
        others = {one.host: one for one in self._known.values() if one.host != silent.host}
        machines = [silent, *others.values()]
        return bool(others) and not await any_machine_answers(network, machines, within_ms)


def _is_loopback(host: str) -> bool:
    return host == "localhost" or host.startswith("127.")


class _Visit(asyncio.Protocol):
    """A connection that is closed as soon as it is open."""

    remote_ip = ""
    """The peer's IP address, which stays empty if the peer is on this machine."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        own, peer = map(transport.get_extra_info, ("sockname", "peername"))
        if own and peer and own[0] != peer[0] and not _is_loopback(peer[0]):
            self.remote_ip = peer[0]
        transport.close()

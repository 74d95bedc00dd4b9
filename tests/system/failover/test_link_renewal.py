"""Real connections over a switch that drops all frames for a while."""

from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import Iterator
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path

import pytest
import uvloop

from hdfsd.base.errors import ConnectFailed, OutcomeUnknown
from hdfsd.base.ids import Address
from hdfsd.io.http.server_and_client import RealHttpClient
from hdfsd.io.network import TcpNetwork
from tests.system.switched_machines import SwitchedMachines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")

AWAY_S = 7.5
PATIENCE_MS = 60_000


class Caller(asyncio.Protocol):
    def __init__(self, awaits: bool) -> None:
        self.awaits_reply = lambda: awaits
        self.lost = asyncio.Event()

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        self.transport = transport

    def connection_lost(self, exc: Exception | None) -> None:
        self.lost.set()


@pytest.fixture
def machines(tmp_path: Path) -> Iterator[SwitchedMachines]:
    made = SwitchedMachines(tmp_path, "near", "away", "slow")
    try:
        made.make()
        yield made
    finally:
        made.stop()


def test_only_stuck_connections_are_reset_and_only_after_the_return(
    machines: SwitchedMachines,
) -> None:
    """The servers never read or reply, so only their kernels answer."""
    network, http = TcpNetwork(renews_links=True), RealHttpClient(renews_links=True)
    stack = AsyncExitStack()

    async def connect(name: str, *, awaits: bool = True) -> Caller:
        address, caller = Address(machines.hosts[name], 80), Caller(awaits)
        await network.connect(address, lambda: caller, deadline_ms=PATIENCE_MS)
        stack.callback(caller.transport.abort)
        return caller

    async def scenario() -> None:
        async with stack, asyncio.timeout(PATIENCE_MS / 1000):
            stack.push_async_callback(http.close)
            for name, port in (("slow", 80), ("away", 80), ("away", 81)):
                server = machines.call_on(name, partial(socket.create_server, ("", port)))
                stack.enter_context(server).settimeout(PATIENCE_MS / 1000)
            url = f"http://{machines.hosts['away']}:81/"
            page = asyncio.ensure_future(
                http.request("GET", url, connect_ms=PATIENCE_MS, read_ms=PATIENCE_MS)
            )
            stack.enter_context((await asyncio.to_thread(server.accept))[0])
            sender, waiter, slow, unread = [
                await connect(name) for name in ("away", "away", "slow", "slow")
            ]
            idle = await connect("away", awaits=False)
            unread.transport.write(bytes(1 << 23))
            machines.drop("away")
            sender.transport.write(b"request")
            opening = asyncio.ensure_future(connect("away"))
            await asyncio.sleep(AWAY_S)
            assert not any((sender.lost.is_set(), waiter.lost.is_set(), page.done()))
            machines.heal()
            fresh = await opening
            await sender.lost.wait()
            await waiter.lost.wait()
            server.close()  # aiohttp may repeat the request.
            with pytest.raises((ConnectFailed, OutcomeUnknown)):
                await page
            assert not any(caller.lost.is_set() for caller in (idle, slow, unread, fresh))

    machines.call_on("near", lambda: uvloop.run(scenario()))

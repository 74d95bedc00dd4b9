"""A DataNode knows a witness soon after that server returns."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any

from hdfsd.base.errors import ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.datanode.transfer.witnesses import PAUSE_S, Witnesses
from simulator.ports.world import SimWorld

SERVER, SILENT = Address("jn3", 8485), Address("10.0.0.2", 9866)


class OneServer:
    """A network in which nothing answers, except the server while it is up."""

    is_up = False

    async def connect(self, address: Address, *_: Any, **__: Any) -> Any:
        if address != SERVER or not self.is_up:
            raise ConnectFailed(f"{address}: timed out")
        return SimpleNamespace(remote_ip="10.0.0.3")


def test_a_server_that_was_away_at_the_start_soon_is_a_witness() -> None:
    async def story() -> None:
        network, witnesses = OneServer(), Witnesses(lambda: [SERVER])
        survey = asyncio.create_task(witnesses.survey(network))
        await asyncio.sleep(200)
        assert not await witnesses.is_cut_off(network, SILENT, 100)
        network.is_up = True
        await asyncio.sleep(PAUSE_S + 0.1)
        assert await witnesses.is_cut_off(network, SILENT, 100)
        survey.cancel()

    SimWorld("witnesses").run(story())

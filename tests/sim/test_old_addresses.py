"""Requests and fencing in a simulated cluster, at an address that has passed to another host."""

from __future__ import annotations

from dataclasses import replace
from typing import Any
from unittest.mock import AsyncMock

import pytest

from hdfsd.base.errors import ConnectFailed, WrongHost
from hdfsd.failover.calls import RequestSource, RpcClients
from hdfsd.failover.fence.fence_methods import parse_methods
from hdfsd.failover.fence.fencing import Fencer, FencingFailed, FencingPlan, FencingPorts
from hdfsd.failover.policy import ServiceState
from hdfsd.protocol.wire.extension_ids import EXPLAIN
from simulator.cluster import USER
from simulator.ports.world import Process
from tests.support.fakes.small_cluster import SmallCluster

pytestmark = pytest.mark.sim


def test_the_new_owner_of_an_address_neither_obeys_nor_is_killed() -> None:
    small = SmallCluster()

    async def scenario(process: Process) -> None:
        active, meant = small.active, small.standby
        node = small.cluster._settings[meant].addresses
        clients = RpcClients(process.network, process.dice, USER)
        ssh: Any = AsyncMock(**{"connect.side_effect": ConnectFailed("ssh was tried")})
        plan = FencingPlan(parse_methods(["sshfence"]), {}, 5000, 300, 5000, 5000, ())
        ports = FencingPorts(clients, AsyncMock(), process.clock, ssh)
        fencer = Fencer(plan, ports, RequestSource.CONTROLLER)
        repair = small.world.fabric.keep_old_address("outside", meant, active)
        service, controller = clients.ha_service(node.rpc), clients.zkfc(node.zkfc)
        for request in (
            service.transition(ServiceState.ACTIVE, RequestSource.CONTROLLER, deadline_ms=5000),
            service.monitor_health(deadline_ms=5000),
            controller.cede_active(5000, deadline_ms=5000),
            controller.graceful_failover(deadline_ms=5000),
            clients.extensions(node.zkfc).call(EXPLAIN, deadline_ms=5000),
        ):
            with pytest.raises(WrongHost, match=f"{meant} now belongs to {active}"):
                await request
        with pytest.raises(FencingFailed, match="does not confirm the address"):
            await fencer.fence(node)
        assert small.active == active

        repair()
        assert (await service.status(deadline_ms=5000)).state is ServiceState.STANDBY
        small.world.fabric.keep_old_address("outside", meant, meant)
        assert "when it was asked" in await fencer.fence(node), "an old address may still be right"
        with pytest.raises(FencingFailed, match="ssh was tried"):
            await fencer.force((node, None))
        careful = Fencer(replace(plan, shares_directory=True), ports, RequestSource.CONTROLLER)
        with pytest.raises(FencingFailed, match="can't refuse a NameNode that has moved"):
            await careful.force((node, None))

    small.play(scenario)

"""All JournalNodes are restarted one after the other: the active NameNode stays active."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.protocol.wire.messages import client_namenode
from simulator.cluster import Cluster
from simulator.ports.world import SimWorld
from tests.sim.one_client import MODE, QUICK, run, settled

pytestmark = pytest.mark.sim

ROUNDS = 3


@pytest.mark.parametrize("busy", [True, False], ids=["busy", "idle"])
@pytest.mark.parametrize(
    "gap_ms", [200, 1, *(pytest.param(gap, marks=pytest.mark.soak) for gap in (5_000, 1_000, 20))]
)
def test_the_active_survives_a_rolling_restart(gap_ms: int, busy: bool) -> None:
    world = SimWorld(f"rolling restart {gap_ms} {busy}")
    cluster = Cluster(world, QUICK, session_ms=300, restart_ms=300)

    async def make(proxy: NameNodeProxy, path: str) -> None:
        request = client_namenode.MkdirsRequestProto(src=path, masked=MODE, createParent=True)
        await proxy.call("mkdirs", request)

    async def restart_again_and_again() -> None:
        for _ in range(ROUNDS):
            await cluster.restart_journalnodes(gap_ms)

    async def tell(proxy: NameNodeProxy) -> None:
        await make(proxy, "/before")
        active = await settled(cluster)
        process = cluster.nodes[f"{active}/namenode"].process
        restarts = asyncio.ensure_future(restart_again_and_again())
        count = 0
        while not restarts.done():
            if busy:
                await make(proxy, f"/{count}")
                count += 1
            await asyncio.sleep(0.005)
        await restarts
        await make(proxy, "/after")
        assert await settled(cluster) == active
        assert cluster.nodes[f"{active}/namenode"].process is process, "it ended"

    run(cluster, tell)

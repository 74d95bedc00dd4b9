"""When a DataNode sends a heartbeat early to get more repairs."""

from __future__ import annotations

import asyncio

from hdfsd.datanode.namenodes.repair_requests import RepairRequests
from hdfsd.datanode.transfer.limits import Limits
from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.repair_room import invite, offered_room
from simulator.ports.world import SimWorld


def test_it_asks_once_for_each_invitation_when_a_repair_has_ended() -> None:
    load, asked = Limits().repairs, []

    async def asks_after(requests: RepairRequests, *, is_invited: bool, pause_ms: int = 5) -> int:
        reply = datanode.HeartbeatResponseProto()
        if is_invited:
            invite(reply, pause_ms)
        requests.add_to(datanode.HeartbeatRequestProto())
        requests.answered(reply)
        await asyncio.sleep(10)
        return len(asked)

    async def scenario() -> None:
        requests = RepairRequests(load)
        running = requests.run(lambda: asyncio.sleep(0), lambda: asked.append(1))
        task = asyncio.get_running_loop().create_task(running)
        assert await asks_after(requests, is_invited=False) == 0
        assert await asks_after(requests, is_invited=True, pause_ms=60_000) == 0
        assert await asks_after(requests, is_invited=True) == 1
        load.begin(100)
        assert await asks_after(requests, is_invited=True) == 1
        load.end(100)
        await asyncio.sleep(10)
        assert len(asked) == 2
        task.cancel()

    SimWorld("repair requests").run(scenario())


def test_a_heartbeat_offers_the_free_room_and_hides_arriving_copies_from_the_load() -> None:
    load, request = Limits().repairs, datanode.HeartbeatRequestProto(xceiverCount=5)
    load.begin(1 << 20)
    with load.one_arrival(lambda: None):
        RepairRequests(load).add_to(request)
    assert (offered_room(request), request.xceiverCount) == ((15, 31 << 20, 1), 4)

"""A server with the `ipc.*` keys, and transports that record their calls."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable
from contextlib import asynccontextmanager
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import IOFault, RetriableError, StandbyError
from hdfsd.daemons.web.metrics.rpc_beans import RpcBeans
from hdfsd.namenode.services.refresh import CallQueueService
from hdfsd.protocol.rpc.call import Call, DirectCall
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection, Response
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.direct_calls import DirectCalls
from hdfsd.protocol.rpc.policy import CallPolicy, Stages
from hdfsd.protocol.rpc.scheduling.fair_queue import TURN_CALLS
from hdfsd.protocol.rpc.scheduling.scheduler import SLICE_CALLS
from hdfsd.protocol.rpc.scheduling.settings import FAIR_QUEUE, TIME_COST
from hdfsd.protocol.rpc.scheduling.slow_calls import SAMPLES_MIN
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.wire.messages import client_namenode, ha_service, refresh_call_queue
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, HA_SERVICE_PROTOCOL, PROTOCOLS
from tests.support.event_loop import in_loop
from tests.support.fakes.clocks import ManualClock
from tests.support.fakes.recording_transport import OneAddress, RecordingTransport

FAIR = {"ipc.8020.callqueue.impl": FAIR_QUEUE}
SMALL = {**FAIR, "ipc.8020.backoff.enable": "true", "ipc.server.handler.queue.size": "4"}
INFO = PROTOCOLS[CLIENT_PROTOCOL].methods["getFileInfo"]
HEALTH = PROTOCOLS[HA_SERVICE_PROTOCOL].methods["monitorHealth"]


class World:
    """A server whose getFileInfo takes as many milliseconds as the path says."""

    def __init__(self, keys: dict[str, str], stages: Stages | None) -> None:
        self.clock, self.network = ManualClock(), OneAddress()
        self.served: list[str] = []
        self.server = RpcServer(
            {CLIENT_PROTOCOL: self, HA_SERVICE_PROTOCOL: self},
            clock=self.clock,
            policy=CallPolicy(stages=stages, conf=Configuration.parse([], keys)),
        )

    def get_file_info(self, request: Any, call: Call) -> Any:
        self.served.append(call.caller.user)
        self.clock.ms += int(request.src)
        return client_namenode.GetFileInfoResponseProto()

    def monitor_health(self, request: Any, call: Call) -> Any:
        self.served.append("health")
        return ha_service.MonitorHealthResponseProto()

    async def drain(self) -> None:
        while self.server.call_queue:  # noqa: ASYNC110 - each turn of the loop is a slice
            await asyncio.sleep(0)

    async def refresh(self, keys: dict[str, str]) -> None:
        service = CallQueueService(
            servers=lambda: [self.server], read_configuration=lambda: Configuration.parse([], keys)
        )
        call = DirectCall(Caller("hdfs", None, "10.0.0.1", 1), INFO)
        await service.refresh_call_queue(refresh_call_queue.RefreshCallQueueRequestProto(), call)

    def bean(self, name: str) -> Any:
        beans = RpcBeans("NameNode", [self.server], self.clock)()
        return next(bean for bean in beans if bean.name == f"Hadoop:service={name}").read()


class Client:
    def __init__(self, world: World, user: str, protocol: str = CLIENT_PROTOCOL) -> None:
        assert world.network.factory is not None
        self.core, self.transport = ClientConnection(b"0123456789abcdef"), RecordingTransport()
        self.protocol = self.transport.protocol = world.network.factory()
        self.protocol.connection_made(self.transport)
        self.protocol.data_received(self.core.opening(protocol, user, None))
        self.sent = 0

    def send(self, count: int, ms: int = 0) -> Client:
        payload = client_namenode.GetFileInfoRequestProto(src=str(ms)).SerializeToString()
        numbers = range(self.sent, self.sent + count)
        self.sent += count
        frames = (self.core.request(INFO, payload, call_id=number) for number in numbers)
        self.protocol.data_received(b"".join(frames))
        return self

    def answers(self) -> list[Response]:
        """Returns all answers, which must be complete and in the order of their calls."""
        found: list[Any] = self.core.receive(b"".join(self.transport.writes))
        assert [answer.call_id for answer in found] == list(range(self.sent))
        return found


@asynccontextmanager
async def running(keys: dict[str, str], stages: Stages | None = None) -> AsyncIterator[World]:
    world = World(keys, stages)
    await world.server.start(world.network, world.network.address)
    try:
        yield world
    finally:
        await world.server.stop()


@pytest.mark.parametrize("keys", [FAIR, {}], ids=["fair", "no queue"])
@in_loop
async def test_a_light_user_overtakes_a_busy_one(keys: dict[str, str]) -> None:
    async with running(keys) as world:
        busy = [Client(world, "busy").send(100) for _ in range(20)]
        light = Client(world, "light").send(1)
        await world.drain()
        assert world.served.index("light") <= TURN_CALLS if keys else world.served[-1] == "light"
        assert not any(answer.fault for one in (*busy, light) for answer in one.answers())


@in_loop
async def test_health_checks_wait_for_one_slice_at_most() -> None:
    async with running(FAIR) as world:
        checker = Client(world, "busy", HA_SERVICE_PROTOCOL)
        Client(world, "busy").send(1000)
        await asyncio.sleep(0)
        checker.protocol.data_received(checker.core.request(HEALTH, b"", call_id=0))
        assert world.served[-1] == "health"
        assert 1 < len(world.served) <= SLICE_CALLS + TURN_CALLS


@in_loop
async def test_expensive_calls_are_served_one_in_a_slice_and_cost_their_time() -> None:
    async with running({**FAIR, "ipc.cost-provider.impl": TIME_COST}) as world:
        Client(world, "busy").send(10, ms=5)
        for count in range(1, 4):
            await asyncio.sleep(0)
            assert len(world.served) == count
        Client(world, "light").send(100)
        await world.drain()
        scheduler = world.bean("NameNode,name=DecayRpcSchedulerMetrics2.ipc.8020")
        assert scheduler["Caller(busy).Volume"] == 10 * 5_000_000 * 10
        assert (scheduler["Caller(busy).Priority"], scheduler["Caller(light).Priority"]) == (3, 0)


@pytest.mark.parametrize(
    ("fails_over", "error"), [("false", RetriableError), ("true", StandbyError)]
)
@in_loop
async def test_calls_beyond_the_capacity_back_off(fails_over: str, error: type) -> None:
    async with running({**SMALL, "ipc.callqueue.overflow.trigger.failover": fails_over}) as world:
        busy, light = Client(world, "busy").send(100), Client(world, "light").send(1)
        assert world.bean("ipc.8020,name=FairCallQueue")["QueueSizes"] == [41, 0, 0, 0]
        await world.drain()
        assert [type(one.fault) for one in busy.answers()] == [type(None)] * 40 + [error] * 60
        assert light.answers()[0].fault is None
        assert len(world.served) == 41
        assert world.bean("NameNode,name=RpcActivityForPort8020")["RpcClientBackoff"] == 60
        summary = world.bean("ipc.8020,name=DecayRpcScheduler")["CallVolumeSummary"]
        assert summary == '{"busy":40,"light":1}'


@in_loop
async def test_calls_from_within_the_process_are_queued_too() -> None:
    async with running(SMALL) as world:
        direct = DirectCalls(world.server, CLIENT_PROTOCOL)
        caller, request = Caller("web", None, "10.0.0.1", 1), INFO.request(src="0")
        calls = [direct(caller, INFO.name, request) for _ in range(50)]
        results = await asyncio.gather(*calls, return_exceptions=True)
        assert [type(one) for one in results] == [INFO.response] * 40 + [RetriableError] * 10


@in_loop
async def test_a_long_line_stops_reading_and_a_lost_connection_leaves_the_queue() -> None:
    async with running(FAIR) as world:
        busy, gone = Client(world, "busy").send(1024), Client(world, "gone").send(5)
        assert busy.transport.log == ["pause"]
        gone.transport.abort()
        await world.drain()
        assert (busy.transport.log, set(world.served)) == (["pause", "resume"], {"busy"})


@in_loop
async def test_a_connection_that_waits_keeps_its_order_and_holds_up_nobody() -> None:
    looked_up = asyncio.Event()

    async def look_up_slowly() -> None:
        await looked_up.wait()

    def look_up(caller: Caller) -> Awaitable[None] | None:
        return look_up_slowly() if caller.user == "new" and not looked_up.is_set() else None

    async with running(FAIR, Stages(look_up=look_up)) as world:
        new, deaf = Client(world, "new").send(50), Client(world, "deaf")
        deaf.transport.slow = True
        clients = new, deaf.send(50), Client(world, "other").send(50)
        await world.drain()
        new.send(50)
        assert (world.served.count("other"), len(world.served)) == (50, 51)
        world.clock.ms += 1000
        looked_up.set()
        deaf.transport.slow = False
        deaf.protocol.resume_writing()
        for _ in range(5):
            await asyncio.sleep(0)
        await world.drain()
        assert all(client.answers() for client in clients)
        world.clock.ms += 5000
        assert world.bean("ipc.8020,name=DecayRpcScheduler")["AverageResponseTime"] == [0] * 4


@in_loop
async def test_a_refresh_replaces_the_queue_and_loses_no_call() -> None:
    async with running({}) as world:
        client = Client(world, "busy")
        await world.refresh(FAIR)
        with pytest.raises(IOFault, match=r"former call queues still apply: ipc\.8020\.sched"):
            await world.refresh({**FAIR, "ipc.8020.scheduler.priority.levels": "0"})
        client.send(100)
        assert world.served == []
        two = Configuration.parse([], {**FAIR, "ipc.8020.scheduler.priority.levels": "2"})
        world.server.set_call_queue(world.server.read_call_queue(two))
        queue = world.bean("ipc.8020,name=FairCallQueue")
        assert (queue["QueueSizes"], queue["Revision"]) == ([100, 0], 2)
        world.server.set_call_queue(None)
        assert len(client.send(1).answers()) == 101


@in_loop
async def test_connections_beyond_the_limit_are_closed() -> None:
    async with running({"ipc.server.max.connections": "2"}) as world:
        first, second, third = (Client(world, "alice") for _ in range(3))
        assert [one.transport.closing for one in (first, second, third)] == [False, False, True]
        first.transport.abort()
        assert len(Client(world, "bob").send(1).answers()) == 1
        assert world.bean("NameNode,name=RpcActivityForPort8020")["NumDroppedConnections"] == 1


@in_loop
async def test_the_limits_of_idle_connections_come_from_their_keys() -> None:
    keys = {"ipc.client.connection.maxidletime": "30000", "ipc.client.idlethreshold": "8000"}
    async with running(keys) as world:
        limits = world.server.limits
        assert (limits.idle_ms, limits.idle_connections_min) == (60_000, 8000)


@in_loop
async def test_slow_calls_are_logged(caplog: pytest.LogCaptureFixture) -> None:
    keys = {"ipc.server.log.slow.rpc": "true", "ipc.server.log.slow.rpc.threshold.ms": "10"}
    async with running(keys) as world:
        Client(world, "alice").send(SAMPLES_MIN).send(1, ms=10).send(1, ms=30)
        assert caplog.messages == [
            "Slow RPC : getFileInfo took 30 MILLISECONDS to process from client 10.1.2.3:4711"
            " (user 'alice')"
        ]
        assert world.bean("NameNode,name=RpcActivityForPort8020")["RpcSlowCalls"] == 1

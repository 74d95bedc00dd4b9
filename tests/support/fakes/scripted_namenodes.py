"""Driver. Scripted NameNodes on a simulated network. Tests set their roles and failures, such as
lost answers. A shared journal records which calls were executed, and for which client.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

from hdfsd.base.config.proxy_providers import ProxyProvider
from hdfsd.base.errors import StandbyError
from hdfsd.base.ids import Address
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.protocol.rpc.calling.retry import Backoff
from hdfsd.protocol.rpc.server import Call, RpcServer
from hdfsd.protocol.wire.messages import client_namenode, ha_service
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from simulator.ports.world import Process, SimWorld

PORT = 8020
TIMEOUT_MS = 5_000
BACKOFF = Backoff(base_ms=20, max_ms=100, attempts_max=40)
ACTIVE, STANDBY, OBSERVER = ha_service.ACTIVE, ha_service.STANDBY, ha_service.OBSERVER
LOOK = client_namenode.GetFileInfoRequestProto(src="/f")
DELETE = client_namenode.DeleteRequestProto(src="/f", recursive=False)


class Journal:
    """The executed calls in order, as (client id, call id)."""

    def __init__(self) -> None:
        self.calls: list[tuple[bytes, int]] = []


class ScriptedNameNode:
    """A NameNode with a given role; `asked` lists the calls that it received."""

    def __init__(self, world: SimWorld, name: str, journal: Journal, role: int) -> None:
        self.name = name
        self.role = role
        self.machine = world.add_machine(name)
        self.asked: list[str] = []
        self.fault: Exception | None = None
        """Raised by every call except getHAServiceState."""
        self.loses_answers = False
        self.silent = False
        """If set, it accepts calls but never answers."""
        self.lag = 0
        """Number of transactions by which it is behind the journal."""
        self.caught_up = asyncio.Event()
        self.retries: list[int] = []
        self._journal = journal
        self.process: Process | None = None

    @property
    def applied(self) -> int:
        return len(self._journal.calls) - self.lag

    def start(self) -> None:
        self.process = self.machine.start("namenode", self._main)

    def kill(self) -> None:
        assert self.process is not None
        self.process.kill()

    async def _main(self, process: Process) -> None:
        server = RpcServer(
            {CLIENT_PROTOCOL: self}, clock=process.clock, state_id=lambda: self.applied
        )
        await server.start(process.network, Address(self.name, PORT))
        await asyncio.Event().wait()

    async def _arrived(self, call: Call) -> None:
        self.asked.append(call.method.name)
        self.retries.append(call.retry_count)
        if self.silent:
            await asyncio.Event().wait()
        if self.fault is not None:
            raise self.fault

    async def get_ha_service_state(self, request: Any, call: Call) -> Any:
        self.asked.append(call.method.name)
        if self.silent:
            await asyncio.Event().wait()
        return client_namenode.HAServiceStateResponseProto(state=self.role)

    async def msync(self, request: Any, call: Call) -> Any:
        await self._arrived(call)
        self._refuse_unless(ACTIVE)
        return client_namenode.MsyncResponseProto()

    async def get_file_info(self, request: Any, call: Call) -> Any:
        """An observer answers once it has applied the transactions that the caller has seen."""
        await self._arrived(call)
        self._refuse_unless(ACTIVE, OBSERVER)
        if self.role == OBSERVER:
            if call.state_id is None:
                raise StandbyError("Observer Node received request without stateId")
            while self.applied < call.state_id:
                await self.caught_up.wait()
        return client_namenode.GetFileInfoResponseProto()

    async def delete(self, request: Any, call: Call) -> Any:
        """Executed once per client id and call id; every retry is answered with true."""
        await self._arrived(call)
        self._refuse_unless(ACTIVE)
        if (call.client_id, call.call_id) not in self._journal.calls:
            self._journal.calls.append((call.client_id, call.call_id))
        if self.loses_answers:
            await asyncio.Event().wait()
        return client_namenode.DeleteResponseProto(result=True)

    def _refuse_unless(self, *roles: int) -> None:
        if self.role not in roles:
            raise StandbyError("Operation category is not supported in state standby")

    def catch_up(self) -> None:
        self.lag = 0
        self.caught_up.set()


class Stage:
    """NameNodes nn1, nn2, … and one client."""

    def __init__(self, world: SimWorld, roles: tuple[int, ...]) -> None:
        self.world = world
        self.journal = Journal()
        self.nodes = [
            ScriptedNameNode(world, f"nn{number}", self.journal, role)
            for number, role in enumerate(roles, 1)
        ]
        self.proxy: NameNodeProxy

    def asked(self) -> list[list[str]]:
        """The calls that each NameNode received since the last call of this method."""
        found = [node.asked[:] for node in self.nodes]
        for node in self.nodes:
            node.asked.clear()
        return found


Scenario = Callable[[Stage], Coroutine[Any, Any, None]]


def play(
    provider: ProxyProvider, roles: tuple[int, ...], scenario: Scenario, **options: Any
) -> None:
    """Runs the scenario in the client's process and raises its exception, if any. `options` are
    those of the proxy."""
    world = SimWorld("proxy")
    stage = Stage(world, roles)

    async def client(process: Process) -> None:
        stage.proxy = NameNodeProxy(
            [Address(node.name, PORT) for node in stage.nodes],
            network=process.network,
            dice=process.dice,
            user="hdfs",
            provider=provider,
            **{"backoff": BACKOFF, "timeout_ms": TIMEOUT_MS, **options},
        )
        try:
            await scenario(stage)
        finally:
            await stage.proxy.close()

    async def everything() -> None:
        for node in stage.nodes:
            node.start()
        machine = world.add_machine("client")
        process = machine.start("client", client)
        await process.ended
        if isinstance(process.outcome, BaseException):
            raise process.outcome

    world.run(everything())


def later(call: Awaitable[Any]) -> asyncio.Future[Any]:
    return asyncio.ensure_future(call)

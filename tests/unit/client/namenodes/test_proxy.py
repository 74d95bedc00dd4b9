"""The proxy against real RPC servers that act as NameNodes."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

import pytest

from hdfsd.base.config.proxy_providers import ProxyProvider, Search
from hdfsd.base.config.shared_names import SharedName
from hdfsd.base.errors import (
    AccessControl,
    ConnectFailed,
    FileNotFound,
    HostUnknown,
    OutcomeUnknown,
    RetriableError,
    StandbyError,
)
from hdfsd.base.ids import Address
from hdfsd.base.ports.network import NO_HOST
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.io.clock import RealClock
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.protocol.rpc.calling.retry import Backoff
from hdfsd.protocol.rpc.server import Call, RpcServer
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

HOST = "127.0.0.1"
FileInfo = client_namenode.GetFileInfoRequestProto(src="/f")
Delete = client_namenode.DeleteRequestProto(src="/f", recursive=False)


class NameNode:
    """Answers calls; each entry of `faults` is raised once instead of an answer."""

    def __init__(self) -> None:
        self.faults: list[Exception] = []
        self.standby = False
        self.stuck: asyncio.Event | None = None
        """Set when a delete has arrived that will not be answered."""
        self.calls: list[tuple[bytes, int, int]] = []
        self.server = RpcServer({CLIENT_PROTOCOL: self}, clock=RealClock())

    def _arrived(self, call: Call) -> None:
        self.calls.append((call.client_id, call.call_id, call.retry_count))
        if self.faults:
            raise self.faults.pop(0)
        if self.standby:
            raise StandbyError("Operation category READ is not supported in state standby")

    def get_file_info(self, request: Any, call: Call) -> Any:
        self._arrived(call)
        return client_namenode.GetFileInfoResponseProto()

    async def delete(self, request: Any, call: Call) -> Any:
        self._arrived(call)
        if self.stuck is not None:
            self.stuck.set()
            await asyncio.Event().wait()
        return client_namenode.DeleteResponseProto(result=True)


Scenario = Callable[[NameNodeProxy, NameNode, NameNode], Awaitable[None]]


def test_a_single_namenode_with_an_unknown_host_fails_at_once() -> None:
    async def run() -> None:
        proxy = NameNodeProxy(
            [Address("nowhere.invalid", 8020)],
            network=TcpNetwork(),
            dice=RealDice(),
            user="hdfs",
            backoff=Backoff(base_ms=3_600_000, max_ms=3_600_000),
            timeout_ms=10_000,
        )
        with pytest.raises(HostUnknown, match="nowhere"):
            await proxy.call("getFileInfo", FileInfo)
        await proxy.close()

    asyncio.run(run())


def play(scenario: Scenario, *, attempts_max: int = 5) -> None:
    async def run() -> None:
        network = TcpNetwork()
        nodes = (NameNode(), NameNode())
        for node in nodes:
            await node.server.start(network, Address(HOST, 0))
        proxy = NameNodeProxy(
            [node.server.address for node in nodes],
            network=network,
            dice=RealDice(),
            user="hdfs",
            backoff=Backoff(base_ms=1, max_ms=2, attempts_max=attempts_max),
            timeout_ms=10_000,
        )
        try:
            await scenario(proxy, *nodes)
        finally:
            await proxy.close()
            for node in nodes:
                await node.server.stop()

    asyncio.run(run())


def test_the_active_is_found_and_kept() -> None:
    async def scenario(proxy: NameNodeProxy, one: NameNode, two: NameNode) -> None:
        one.standby = True
        for _ in range(3):
            await proxy.call("getFileInfo", FileInfo)
        assert len(one.calls) == 1
        assert len(two.calls) == 3
        assert proxy.address == two.server.address
        one.standby, two.standby = False, True
        await proxy.call("getFileInfo", FileInfo)
        assert proxy.address == one.server.address

    play(scenario)


def test_a_dead_namenode_is_skipped() -> None:
    async def scenario(proxy: NameNodeProxy, one: NameNode, two: NameNode) -> None:
        await one.server.stop()
        await proxy.call("delete", Delete)
        assert [retry for _, _, retry in two.calls] == [1]

    play(scenario)


def test_a_call_with_an_unknown_outcome_is_repeated_with_the_same_ids() -> None:
    async def scenario(proxy: NameNodeProxy, one: NameNode, two: NameNode) -> None:
        await proxy.call("getFileInfo", FileInfo)
        one.stuck = asyncio.Event()
        deleting = asyncio.ensure_future(proxy.call("delete", Delete))
        await one.stuck.wait()
        await one.server.stop()
        assert (await deleting).result
        first, second = one.calls[-1], two.calls[-1]
        assert first[:2] == second[:2]
        assert (first[2], second[2]) == (0, 1)
        await proxy.call("getFileInfo", FileInfo)
        ids = [call[1] for call in (*one.calls, *two.calls)]
        assert len(set(ids)) == 3, "another call has another id, whoever is asked"
        assert len({call[0] for call in (*one.calls, *two.calls)}) == 1

    play(scenario)


def test_a_retriable_error_is_retried_on_the_same_namenode() -> None:
    async def scenario(proxy: NameNodeProxy, one: NameNode, two: NameNode) -> None:
        one.faults = [RetriableError("busy"), RetriableError("busy")]
        await proxy.call("getFileInfo", FileInfo)
        assert [retry for _, _, retry in one.calls] == [0, 1, 2]
        assert two.calls == []

    play(scenario)


@pytest.mark.parametrize("error", [FileNotFound("/f"), AccessControl("denied")])
def test_an_error_of_the_active_namenode_is_raised(error: Exception) -> None:
    async def scenario(proxy: NameNodeProxy, one: NameNode, two: NameNode) -> None:
        one.faults = [error]
        with pytest.raises(type(error)):
            await proxy.call("getFileInfo", FileInfo)
        assert two.calls == []

    play(scenario)


def test_the_number_of_attempts_is_limited() -> None:
    async def scenario(proxy: NameNodeProxy, one: NameNode, two: NameNode) -> None:
        one.standby = two.standby = True
        with pytest.raises(StandbyError):
            await proxy.call("getFileInfo", FileInfo)
        assert len(one.calls) + len(two.calls) == 4
        await one.server.stop()
        await two.server.stop()
        with pytest.raises((ConnectFailed, OutcomeUnknown)):
            await proxy.call("getFileInfo", FileInfo)

    play(scenario, attempts_max=3)


def test_concurrent_calls_fail_over_once() -> None:
    async def scenario(proxy: NameNodeProxy, one: NameNode, two: NameNode) -> None:
        one.standby = True
        await asyncio.gather(*(proxy.call("getFileInfo", FileInfo) for _ in range(20)))
        assert len(two.calls) == 20
        assert proxy.address == two.server.address

    play(scenario)


def test_the_only_namenode_is_not_asked_again_when_it_refuses_such_calls() -> None:
    async def run() -> None:
        node = NameNode()
        node.standby = True
        await node.server.start(TcpNetwork(), Address(HOST, 0))
        proxy = NameNodeProxy(
            [node.server.address],
            network=TcpNetwork(),
            dice=RealDice(),
            user="hdfs",
            backoff=Backoff(base_ms=1, max_ms=2, attempts_max=5),
            timeout_ms=10_000,
        )
        with pytest.raises(StandbyError):
            await proxy.call("getFileInfo", FileInfo)
        assert len(node.calls) == 1
        await proxy.close()
        await node.server.stop()

    asyncio.run(run())


@pytest.mark.parametrize("search", [Search.IN_TURN, Search.HEDGED])
def test_a_shared_name_is_looked_up_again_after_a_failover(search: Search) -> None:
    answers = [[], ["127.0.0.1"], ["127.0.0.1", "127.0.0.2"]]

    class Names(TcpNetwork):
        async def hosts_of(self, name: str, *, by_name: bool = True) -> Sequence[str]:
            return answers.pop(0) if len(answers) > 1 else answers[0]

    async def run() -> None:
        network, standby, active = Names(), NameNode(), NameNode()
        standby.standby = True
        await standby.server.start(network, Address(HOST, 0))
        port = standby.server.address.port
        await active.server.start(network, Address("127.0.0.2", port))
        proxy = NameNodeProxy(
            [SharedName(f"all{NO_HOST}", port)],
            network=network,
            dice=RealDice(),
            user="hdfs",
            backoff=Backoff(base_ms=1, max_ms=2, attempts_max=20),
            timeout_ms=10_000,
            provider=ProxyProvider(search),
        )
        try:
            await proxy.call("getFileInfo", FileInfo)
            assert (proxy.address.host, len(active.calls)) == ("127.0.0.2", 1)
        finally:
            await proxy.close()
            await standby.server.stop()
            await active.server.stop()

    asyncio.run(run())

"""Changing a running daemon's settings, over a real connection."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AccessControl, ConfigError, IOFault
from hdfsd.base.ids import Address
from hdfsd.io.clock import RealClock
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.reconfiguration import Reconfiguration, ReconfigurationHandlers
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.wire.messages import reconfiguration as r
from hdfsd.protocol.wire.services import RECONFIGURATION_PROTOCOL

GOOD, BAD, SAME = "dfs.heartbeat.interval", "dfs.replication", "dfs.blocksize"


def authorize(caller: Caller, operation: str) -> None:
    if caller.user != "root":
        raise AccessControl(f"{operation}: not by {caller.user}")


class Service(ReconfigurationHandlers):
    def __init__(self, task: Reconfiguration) -> None:
        self._reconfiguration = task
        self._authorize = authorize


def talk(found: Iterator[Configuration], user: str = "root") -> Any:
    """Starts a task, waits for its end, and returns its status and the calls of `GOOD`."""
    taken: list[str | None] = []

    def refuse(_: Configuration) -> None:
        raise ConfigError("not this one")

    keys = {
        GOOD: lambda conf: taken.append(conf.get(GOOD)),
        BAD: refuse,
        SAME: refuse,
    }

    async def run() -> Any:
        task = Reconfiguration(lambda: next(found), keys, RealClock())
        service = Service(task)
        server = RpcServer({RECONFIGURATION_PROTOCOL: service}, clock=RealClock())
        await server.start(TcpNetwork(), Address("127.0.0.1", 0))
        client = RpcClient(
            TcpNetwork(), server.address, RECONFIGURATION_PROTOCOL, user=user, dice=RealDice()
        )

        async def call(method: str, request: Any) -> Any:
            return await client.call(method, request, deadline_ms=10_000)

        try:
            names = await call(
                "listReconfigurableProperties", r.ListReconfigurablePropertiesRequestProto()
            )
            assert list(names.name) == sorted(keys)
            status = r.GetReconfigurationStatusRequestProto()
            assert (await call("getReconfigurationStatus", status)).startTime == 0
            await call("startReconfiguration", r.StartReconfigurationRequestProto())
            for _ in range(1000):
                answer = await call("getReconfigurationStatus", status)
                if answer.endTime:
                    return answer, taken
            raise AssertionError("the task does not end")
        finally:
            await client.close()
            await server.stop()

    return asyncio.run(run())


def configurations(*changes: dict[str, str]) -> Iterator[Configuration]:
    return iter([Configuration.parse([], change) for change in changes])


def test_only_changed_keys_are_taken_over() -> None:
    answer, taken = talk(configurations({GOOD: "3"}, {GOOD: "5", BAD: "7"}))
    assert taken == ["5"]
    assert [(c.name, c.oldValue, c.newValue, c.errorMessage) for c in answer.changes] == [
        (GOOD, "3", "5", ""),
        (BAD, "3", "7", "not this one"),
    ]


def test_unreadable_files_are_reported() -> None:
    def found() -> Iterator[Configuration]:
        yield Configuration.defaults()
        raise ConfigError("hdfs-site.xml: line 3")

    answer, taken = talk(found())
    assert not taken
    assert answer.changes[0].errorMessage == "hdfs-site.xml: line 3"


def test_others_are_refused() -> None:
    with pytest.raises(AccessControl, match="not by alice"):
        talk(configurations({}), user="alice")


def test_one_task_at_a_time() -> None:
    async def run() -> None:
        task = Reconfiguration(Configuration.defaults, {}, RealClock())
        task.start()
        with pytest.raises(IOFault, match="Another reconfiguration task"):
            task.start()

    asyncio.run(run())

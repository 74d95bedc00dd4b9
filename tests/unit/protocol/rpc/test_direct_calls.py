"""Calls that a daemon makes to its own services."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Generator
from typing import Any

import pytest

from hdfsd.base.errors import InvariantBroken, IOFault, RemoteFault, StandbyError, Unsupported
from hdfsd.io.clock import RealClock
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.direct_calls import DirectCalls
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.server import DEFERRED, Call, RpcServer
from hdfsd.protocol.wire.messages import client_namenode as messages
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from tests.support.fakes.stages import set_stages

ANN = Caller("ann", None, "10.0.0.7")
REQUEST = messages.DeleteRequestProto(src="/a", recursive=False)
YES = messages.DeleteResponseProto(result=True)


class Service:
    """Its one handler gives `result`, or raises it."""

    def __init__(self, result: object) -> None:
        self.result = result
        self.calls: list[Call] = []

    def delete(self, request: messages.DeleteRequestProto, call: Call) -> Any:
        self.calls.append(call)
        assert request is REQUEST
        if isinstance(self.result, Exception):
            raise self.result
        return self.result if call.found is None else YES


def made(result: object, policy: CallPolicy | None = None) -> tuple[RpcServer, Service, Any]:
    """The server, its service, and the outcome of a call."""
    service = Service(result)

    async def call() -> tuple[RpcServer, Any]:
        server = RpcServer({CLIENT_PROTOCOL: service}, clock=RealClock(), policy=policy)
        try:
            return server, await DirectCalls(server, CLIENT_PROTOCOL)(ANN, "delete", REQUEST)
        except RemoteFault as error:
            return server, error

    server, outcome = asyncio.run(call())
    return server, service, outcome


async def later() -> messages.DeleteResponseProto:
    return YES


def test_answers() -> None:
    _, service, outcome = made(YES)
    assert outcome == YES
    (call,) = service.calls
    assert (call.caller, call.client_id, call.connection) == (ANN, b"", call)


def test_an_awaitable() -> None:
    coroutine = later()
    assert made(coroutine)[2] == YES


def test_a_deferred_answer() -> None:
    class Deferring(Service):
        def delete(self, request: Any, call: Call) -> Any:
            asyncio.get_running_loop().call_soon(call.reply, YES)
            return DEFERRED

    async def call() -> Any:
        server = RpcServer({CLIENT_PROTOCOL: Deferring(None)}, clock=RealClock())
        return await DirectCalls(server, CLIENT_PROTOCOL)(ANN, "delete", REQUEST)

    assert asyncio.run(call()) == YES


def test_errors() -> None:
    assert isinstance(made(StandbyError("no"))[2], StandbyError)
    unexpected = made(ValueError("x"))[2]
    assert unexpected.wire_class == "java.lang.RuntimeException"

    async def missing() -> None:
        server = RpcServer({CLIENT_PROTOCOL: object()}, clock=RealClock())
        await DirectCalls(server, CLIENT_PROTOCOL)(ANN, "delete", REQUEST)

    with pytest.raises(Unsupported, match="delete is not implemented"):
        asyncio.run(missing())


def test_a_broken_invariant_stops_the_server() -> None:
    server, _, outcome = made(InvariantBroken("Q4", "x"))
    assert server.is_broken
    assert isinstance(outcome, RemoteFault)


def test_the_policy_applies() -> None:
    policy = CallPolicy()
    seen: list[object] = []

    async def groups() -> None:
        seen.append("groups")

    def hold(call: Any, outcome: object) -> bool:
        seen.append(outcome)
        asyncio.get_running_loop().call_soon(call.reply, outcome)
        return True

    set_stages(policy, look_up=lambda caller: groups())
    set_stages(policy, check_state=lambda method: seen.append(method.name))
    set_stages(policy, hold=hold)
    assert made(YES, policy)[2] == YES
    assert seen == ["groups", "delete", YES]


def test_a_held_answer_that_becomes_an_error() -> None:
    policy = CallPolicy()

    def hold(call: Any, outcome: object) -> bool:
        asyncio.get_running_loop().call_soon(call.fail, IOFault("lost"))
        return True

    set_stages(policy, hold=hold)
    assert made(YES, policy)[2].message == "lost"


def test_work_in_steps() -> None:
    policy = CallPolicy()

    def work() -> Generator[None, None, object]:
        yield

    async def repeat(attempt: Any) -> Any:
        assert isinstance(attempt(None), Generator)
        return attempt("found")

    set_stages(policy, repeat=repeat)
    result: Awaitable[Any] | Generator[None, None, object] = work()
    assert made(result, policy)[2] == YES

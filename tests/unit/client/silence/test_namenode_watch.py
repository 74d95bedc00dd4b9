"""A proxy with long time-outs, when NameNodes are silent or slow. Times are simulated."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable

import pytest

from hdfsd.base.config.proxy_providers import ProxyProvider, Search
from hdfsd.base.errors import DeadlineExceeded, NoSuchMethod
from hdfsd.protocol.rpc.calling.client import ClientLimits, RpcClient
from hdfsd.protocol.rpc.calling.retry import Backoff
from tests.support.fakes.scripted_namenodes import (
    ACTIVE,
    DELETE,
    LOOK,
    OBSERVER,
    STANDBY,
    Scenario,
    ScriptedNameNode,
    Stage,
    later,
    play,
)


def watched(roles: tuple[int, ...], scenario: Scenario, search: Search = Search.IN_TURN) -> None:
    limits = ClientLimits(renews_deadlines=True)
    options = {"silence_ms": 1200, "timeout_ms": 120_000, "backoff": Backoff(), "limits": limits}
    play(ProxyProvider(search), roles, scenario, **options)


async def seconds_for(call: Awaitable[object]) -> float:
    began_s = asyncio.get_running_loop().time()
    await call
    return asyncio.get_running_loop().time() - began_s


@pytest.mark.parametrize("search", [Search.IN_TURN, Search.HEDGED])
@pytest.mark.parametrize("takeover_s", [1.5, 40])
@pytest.mark.parametrize("how", ["power", "killed", "frozen"])
def test_a_call_follows_the_takeover_at_once(how: str, takeover_s: float, search: Search) -> None:
    async def scenario(stage: Stage) -> None:
        old, _, new = stage.nodes
        await stage.proxy.call("getFileInfo", LOOK)
        assert old.process is not None
        {"power": old.machine.power_off, "killed": old.kill, "frozen": old.process.pause}[how]()
        call = later(stage.proxy.call("delete", DELETE))
        await asyncio.sleep(takeover_s)
        new.role = ACTIVE
        assert await seconds_for(call) < 0.8
        assert len(stage.journal.calls) == 1

    watched((ACTIVE, STANDBY, STANDBY), scenario, search)


@pytest.mark.parametrize("search", [Search.IN_TURN, Search.READING_OBSERVERS])
def test_a_new_client_does_not_wait_for_a_lost_machine(search: Search) -> None:
    async def scenario(stage: Stage) -> None:
        stage.nodes[0].machine.power_off()
        assert await seconds_for(stage.proxy.call("getFileInfo", LOOK)) < 1.3
        assert await seconds_for(stage.proxy.call("getFileInfo", LOOK)) < 0.1

    watched((STANDBY, ACTIVE, OBSERVER), scenario, search)


def test_a_call_follows_the_takeover_of_an_old_namenode(monkeypatch: pytest.MonkeyPatch) -> None:
    async def refuse(self: ScriptedNameNode, request: object, call: object) -> None:
        raise NoSuchMethod("Unknown method getHAServiceState")

    async def scenario(stage: Stage) -> None:
        await stage.proxy.call("getFileInfo", LOOK)
        stage.nodes[0].machine.power_off()
        call = later(stage.proxy.call("delete", DELETE))
        await asyncio.sleep(5)
        stage.nodes[2].role = ACTIVE
        assert await seconds_for(call) < 1

    monkeypatch.setattr(ScriptedNameNode, "get_ha_service_state", refuse)
    watched((ACTIVE, STANDBY, STANDBY), scenario)


@pytest.mark.parametrize("pause_s", [0, 0.2, 0.299, 5])
def test_a_call_is_late_by_its_own_age(pause_s: float) -> None:
    async def scenario(stage: Stage) -> None:
        await stage.proxy.call("getFileInfo", LOOK)
        await asyncio.sleep(pause_s)
        stage.nodes[0].loses_answers = True
        call = later(stage.proxy.call("delete", DELETE))
        await asyncio.sleep(0.29)
        assert stage.asked()[0] == ["getFileInfo", "delete"]
        await asyncio.sleep(0.1)
        assert stage.asked()[0][-1] == "getHAServiceState"
        call.cancel()

    watched((ACTIVE, STANDBY), scenario)


def test_the_parser_of_a_call_gets_the_reply_after_a_failover() -> None:
    async def scenario(stage: Stage) -> None:
        name, payload = await stage.proxy.call("getFileInfo", LOOK, lambda m, data: (m.name, data))
        reply = await stage.proxy.call("getFileInfo", LOOK)
        assert (name, payload) == ("getFileInfo", reply.SerializeToString())

    watched((STANDBY, ACTIVE), scenario)


async def make_a_long_call(stage: Stage) -> None:
    stage.nodes[0].loses_answers = True
    call = later(stage.proxy.call("delete", DELETE))
    await asyncio.sleep(600)
    first, second = stage.asked()
    assert (call.done(), first.count("delete"), second) == (False, 1, []), "the call was broken off"
    call.cancel()


@pytest.mark.parametrize("other", [STANDBY, ACTIVE], ids=["namenodes", "routers"])
def test_a_call_may_take_long_while_its_server_answers(other: int) -> None:
    watched((ACTIVE, other), make_a_long_call)


def test_a_watch_that_misses_the_answers_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RpcClient, "reads", property(lambda _: 0, lambda *_: None), raising=False)
    with pytest.raises(AssertionError, match="the call was broken off"):
        watched((ACTIVE, ACTIVE), make_a_long_call)


def test_the_only_namenode_gets_the_whole_timeout() -> None:
    async def scenario(stage: Stage) -> None:
        stage.nodes[0].silent = True
        began_s = stage.world.loop.time()
        with pytest.raises(DeadlineExceeded):
            await stage.proxy.call("getFileInfo", LOOK)
        assert stage.world.loop.time() - began_s > 120

    watched((ACTIVE,), scenario)

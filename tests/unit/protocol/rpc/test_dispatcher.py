"""The order of the dispatcher's stages."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

from hdfsd.base.errors import StandbyError
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.dispatcher import TOO_LATE
from hdfsd.protocol.rpc.policy import CallPolicy, Stages
from hdfsd.protocol.rpc.runs import NONE_ANSWERED
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, Method
from tests.unit.protocol.rpc.test_server import FileInfo, World, run, turns


def test_a_call_passes_the_stages_in_order() -> None:
    seen: list[str] = []

    def stage(name: str, result: object = None) -> Callable[..., Any]:
        def record(*arguments: object) -> object:
            seen.append(name)
            return result

        return record

    class Everybody(Impersonation):
        def authorize(self, caller: Caller) -> None:
            seen.append("proxy")

    class Services:
        def edition(self, protocol: str) -> tuple[int, int]:
            return 0, 0

        authorize = stage("protocol")

    async def repeat(attempt: Callable[[object], Any]) -> Any:
        seen.append("repeat")
        return attempt("checked")

    async def story(world: World) -> None:
        talk = world.connect("alice", "etl")
        talk.call("getFileInfo", FileInfo(src="/big"), 1)
        await turns()
        assert seen == [
            *("proxy", "protocol", "look_up"),
            *("check_state", "run"),
            *("check_state", "wait_for_state"),
            *("repeat", "check_state", "hold"),
        ]
        assert [(answer.call_id, answer.fault) for answer in talk.answers()] == [(1, None)]

    stages = Stages(
        look_up=stage("look_up"),
        runs={(CLIENT_PROTOCOL, "getFileInfo"): stage("run", NONE_ANSWERED)},
        check_state=stage("check_state"),
        wait_for_state=stage("wait_for_state"),
        repeat=repeat,
        hold=stage("hold", False),
    )
    run(story, policy=CallPolicy(Everybody(services=Services()), stages))


def test_a_call_that_has_waited_for_its_state_id_can_still_be_repeated() -> None:
    async def repeat(attempt: Callable[[object], Any]) -> Any:
        return attempt("checked")

    async def story(world: World) -> None:
        talk = world.connect()
        talk.call("getFileInfo", FileInfo(src="/big"), 1)
        await turns()
        assert [(answer.call_id, answer.fault) for answer in talk.answers()] == [(1, None)]

    stages = Stages(wait_for_state=lambda state_id: asyncio.sleep(0), repeat=repeat)
    run(story, policy=CallPolicy(stages=stages))


def test_a_held_retry_is_served_unless_a_later_attempt_has_arrived() -> None:
    takeovers: list[asyncio.Future[bool]] = []

    def check_state(method: Method) -> None:
        if not any(takeover.done() for takeover in takeovers):
            raise StandbyError("standby")

    def wait_for_takeover(call: object) -> asyncio.Future[bool]:
        takeovers.append(asyncio.get_running_loop().create_future())
        return takeovers[-1]

    async def story(world: World) -> None:
        talk = world.connect()
        for call_id, retry_count in ((1, 1), (1, 2), (2, 1)):
            talk.call("getFileInfo", FileInfo(src="/a"), call_id, retry_count=retry_count)
        await turns()
        assert talk.answers() == []
        for takeover, serves in zip(takeovers, (True, True, False), strict=True):
            takeover.set_result(serves)
        await turns()
        faults = [answer.fault and answer.fault.message for answer in talk.answers()]
        assert faults == [TOO_LATE, None, "standby"]

    stages = Stages(check_state=check_state, wait_for_takeover=wait_for_takeover)
    run(story, policy=CallPolicy(stages=stages))

"""RequestHedgingProxyProvider in virtual time: it asks all, keeps one, and repeats no change."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.config.proxy_providers import ProxyProvider, Search
from hdfsd.base.errors import FileNotFound, RetriableError, StandbyError
from tests.support.fakes.scripted_namenodes import (
    ACTIVE,
    DELETE,
    LOOK,
    OBSERVER,
    STANDBY,
    TIMEOUT_MS,
    Scenario,
    Stage,
    later,
    play,
)
from tests.support.waiting import until

HEDGED = ProxyProvider(Search.HEDGED)


def run(scenario: Scenario, roles: tuple[int, ...] = (STANDBY, ACTIVE)) -> None:
    play(HEDGED, roles, scenario)


def test_all_namenodes_are_called_once_and_then_the_one_that_answered() -> None:
    async def scenario(stage: Stage) -> None:
        for _ in range(3):
            await stage.proxy.call("getFileInfo", LOOK)
        one, two = stage.asked()
        assert (len(one), len(two)) == (1, 3)
        assert stage.proxy.address.host == "nn2"

    run(scenario)


def test_a_silent_namenode_delays_no_call() -> None:
    async def scenario(stage: Stage) -> None:
        stage.nodes[0].silent = True
        began_s = asyncio.get_running_loop().time()
        await stage.proxy.call("getFileInfo", LOOK)
        assert asyncio.get_running_loop().time() - began_s < TIMEOUT_MS / 1000

    run(scenario)


def test_an_error_of_the_active_is_raised_without_waiting_for_the_others() -> None:
    async def scenario(stage: Stage) -> None:
        stage.nodes[0].silent = True
        stage.nodes[1].fault = FileNotFound("/f")
        with pytest.raises(FileNotFound):
            await stage.proxy.call("getFileInfo", LOOK)
        stage.nodes[1].fault = None
        stage.asked()
        await stage.proxy.call("getFileInfo", LOOK)
        assert stage.asked() == [[], ["getFileInfo"]], "it has shown who answers"

    run(scenario)


def test_after_a_failure_the_others_are_called_and_one_is_kept() -> None:
    async def scenario(stage: Stage) -> None:
        await stage.proxy.call("getFileInfo", LOOK)
        stage.nodes[1].kill()
        stage.nodes[2].role = ACTIVE
        stage.asked()
        active = stage.nodes[2].process
        assert active is not None
        active.pause()  # An early answer would withdraw the other copy before it has arrived.
        deleting = asyncio.ensure_future(stage.proxy.call("delete", DELETE))
        await until(lambda: "delete" in stage.nodes[0].asked)
        active.resume()
        await deleting
        await stage.proxy.call("getFileInfo", LOOK)
        assert stage.asked() == [["delete"], [], ["delete", "getFileInfo"]]

    run(scenario, (STANDBY, ACTIVE, STANDBY))


def test_a_call_whose_answer_was_lost_is_executed_once() -> None:
    async def scenario(stage: Stage) -> None:
        one, two = stage.nodes
        two.loses_answers = True
        deleting = later(stage.proxy.call("delete", DELETE))
        await until(lambda: len(stage.journal.calls) == 1)
        two.kill()
        await asyncio.sleep(0.3)
        one.role = ACTIVE
        assert (await deleting).result
        assert len(stage.journal.calls) == 1
        assert one.retries == sorted(one.retries), "each try says that it is a later one"
        assert one.retries[-1] > 0

    run(scenario)


def test_while_no_namenode_is_active_all_are_called_repeatedly() -> None:
    async def scenario(stage: Stage) -> None:
        looking = later(stage.proxy.call("getFileInfo", LOOK))
        await until(lambda: all(len(node.asked) > 2 for node in stage.nodes))
        stage.nodes[0].role = ACTIVE
        await looking
        assert stage.proxy.address.host == "nn1"

    run(scenario, (STANDBY, STANDBY))


def test_the_number_of_hedged_attempts_is_limited() -> None:
    async def scenario(stage: Stage) -> None:
        with pytest.raises(StandbyError):
            await stage.proxy.call("getFileInfo", LOOK)

    run(scenario, (STANDBY, STANDBY))


def test_a_namenode_with_a_retriable_error_is_called_again() -> None:
    """The active's safe mode error takes precedence over the standby's refusal."""

    async def scenario(stage: Stage) -> None:
        stage.nodes[1].fault = RetriableError("in safe mode")
        looking = later(stage.proxy.call("getFileInfo", LOOK))
        await until(lambda: len(stage.nodes[1].asked) > 2)
        stage.nodes[1].fault = None
        await looking

    run(scenario)


def test_no_observer_answers_for_the_active() -> None:
    """An observer may be nearer or less busy and answer first, with stale data."""

    async def scenario(stage: Stage) -> None:
        await stage.proxy.call("delete", DELETE)
        stage.nodes[1].kill()
        looking = later(stage.proxy.call("getFileInfo", LOOK))
        await until(lambda: len(stage.nodes[0].asked) > 2)
        assert not looking.done()
        stage.nodes[2].role = ACTIVE
        await looking

    run(scenario, (OBSERVER, ACTIVE, STANDBY))


def test_concurrent_calls_get_their_own_replies() -> None:
    async def scenario(stage: Stage) -> None:
        calls = [stage.proxy.call("delete", DELETE) for _ in range(20)]
        answers = await asyncio.gather(*calls)
        assert all(answer.result for answer in answers)
        assert len(set(stage.journal.calls)) == 20
        stage.nodes[1].kill()
        stage.nodes[0].role = ACTIVE
        await asyncio.gather(*(stage.proxy.call("getFileInfo", LOOK) for _ in range(20)))
        assert stage.proxy.address.host == "nn1"

    run(scenario)

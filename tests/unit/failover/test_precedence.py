"""Elections in which some NameNodes are in safe mode."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import pytest

from hdfsd.base.errors import ServiceFailed
from hdfsd.failover.elector import ElectionState
from hdfsd.protocol.wire.status_texts import BY_COMMAND
from tests.unit.failover.conftest import World, configuration

STARTING = "The reported blocks 0 needs additional 2 blocks"


@pytest.fixture
def trio(world_of: Callable[[int], World]) -> World:
    return world_of(3)


@pytest.mark.parametrize("delay_s", [0, 3])
@pytest.mark.parametrize(("unfit", "fit"), [("nn2", "nn3"), ("nn3", "nn2")])
@pytest.mark.parametrize("fit_yields", ["0", "30s"])
def test_the_fit_standby_wins(
    trio: World, unfit: str, fit: str, delay_s: int, fit_yields: str
) -> None:
    async def scenario() -> None:
        trio.conf = configuration(3, **{f"hdfsd.ha.election.yield.ns1.{fit}": fit_yields})
        await trio.start_all()
        trio.namenodes[unfit].safe_mode = BY_COMMAND
        await asyncio.sleep(delay_s)
        trio.namenodes["nn1"].kill()
        await trio.until(lambda: bool(trio.active()))
        assert trio.active() == [fit]
        await trio.until(lambda: trio.controllers[unfit].election is ElectionState.STANDBY)

    trio.run(scenario())


def test_all_in_safe_mode_get_an_active_namenode_and_take_part(trio: World) -> None:
    async def scenario() -> None:
        for namenode in trio.namenodes.values():
            namenode.safe_mode = STARTING
        await trio.start_all()
        assert trio.active() == ["nn1"]
        standby = trio.controllers["nn3"]
        assert standby.election is ElectionState.STANDBY
        assert STARTING in (await standby.explain())["not_ready"]
        trio.namenodes["nn1"].kill()
        await trio.until(lambda: len(trio.active()) == 1, within_ms=1000)

    trio.run(scenario())


@pytest.mark.parametrize("fault", ["no controller", "refuses"])
def test_a_fit_standby_that_does_not_become_active_is_passed(trio: World, fault: str) -> None:
    async def scenario() -> None:
        await trio.start_all()
        trio.namenodes["nn2"].safe_mode = STARTING
        if fault == "refuses":
            trio.namenodes["nn3"].refusal = ServiceFailed("no journal")
        else:
            await trio.kill_controller("nn3")
        trio.namenodes["nn1"].kill()
        await trio.until(lambda: trio.active() == ["nn2"], within_ms=20_000)

    trio.run(scenario())


def test_an_active_namenode_without_controller_is_left_alone_while_it_is_healthy(
    world: World,
) -> None:
    async def scenario() -> None:
        world.namenodes["nn2"].safe_mode = STARTING
        await world.start_all()
        await world.kill_controller("nn1")
        await asyncio.sleep(60)
        assert world.active() == ["nn1"]
        world.namenodes["nn1"].sick = "its disk hangs"
        await world.until(lambda: world.active() == ["nn2"], within_ms=2000)

    world.run(scenario())


def test_a_requested_failover_waits_briefly_for_the_end_of_safe_mode(world: World) -> None:
    async def scenario() -> None:
        await world.start_all()
        standby = world.namenodes["nn2"]
        for standby.safe_mode in (BY_COMMAND, STARTING):
            with pytest.raises(ServiceFailed, match="not ready to become active: The NameNode is"):
                await world.controllers["nn2"].graceful_failover()
            assert world.active() == ["nn1"]
        asyncio.get_running_loop().call_later(2, setattr, standby, "safe_mode", "")
        await world.controllers["nn2"].graceful_failover()
        assert world.active() == ["nn2"]

    world.run(scenario())

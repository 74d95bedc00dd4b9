"""A lock service loses the election, or only its breadcrumb, in virtual time."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from hdfsd.base.ports.coordination import Breadcrumb
from hdfsd.base.ports.shell import ShellResult
from hdfsd.failover.elector import ElectionState
from hdfsd.failover.policy import ServiceState
from hdfsd.failover.target import LOST_BREADCRUMB, encode

World = Any
SHARED_DIRECTORY = {"dfs.namenode.shared.edits.dir": "file:///shared"}


def fenced(world: World) -> set[str]:
    return {environment["target_namenodeid"] for _, environment in world.shell.ran}


def test_the_active_namenode_keeps_a_rebuilt_election(world: World) -> None:
    async def scenario() -> None:
        await world.start_all()
        before = world.ensemble.breadcrumb.data
        world.sessions["nn1"].suspend()
        world.ensemble.lose_election()
        await asyncio.sleep(1)
        world.sessions["nn1"].resume()
        await asyncio.sleep(10)
        assert world.ensemble.content == world.ensemble.breadcrumb.data == before
        assert world.controllers["nn2"].election is ElectionState.STANDBY
        assert {order for order, _ in world.namenodes["nn1"].orders} == {"ACTIVE"}
        assert not fenced(world)

    world.run(scenario())


def test_the_winner_fences_all_others_but_observers(world_of: Any) -> None:
    world = world_of(4)

    async def scenario() -> None:
        await world.start_all()
        world.namenodes["nn4"].state = ServiceState.OBSERVER
        for name in ("nn1", "nn3"):
            world.sessions[name].suspend()
            world.namenodes[name].gone = True
        world.shell.answers["fence"] = ShellResult(1, "")
        await world.until(lambda: world.controllers["nn4"].election is ElectionState.OUT)
        world.ensemble.lose_election()
        await asyncio.sleep(30)
        assert world.namenodes["nn2"].state is ServiceState.STANDBY
        assert world.ensemble.breadcrumb.data == LOST_BREADCRUMB
        world.shell.answers.clear()
        await world.until(lambda: "nn2" in world.active())
        assert fenced(world) == {"nn1", "nn3"}
        assert world.namenodes["nn4"].state is ServiceState.OBSERVER

    world.run(scenario())


@pytest.mark.parametrize("names", [None, "nn2", "nn3"])
def test_with_a_shared_directory_the_last_holder_is_fenced_whatever_the_breadcrumb_names(
    world_of: Any, names: str | None
) -> None:
    world = world_of(3)
    world.conf = world.conf.with_overrides(SHARED_DIRECTORY)

    async def scenario() -> None:
        await world.start_all()
        for name in ("nn1", "nn3"):
            world.sessions[name].suspend()
        world.ensemble.breadcrumb = names and Breadcrumb(
            encode(world.settings(names).namenode, names.replace("nn", "host")), 0
        )
        world.ensemble.free()
        await world.until(lambda: "nn2" in world.active())
        assert world.active() == ["nn2"]

    world.run(scenario())


def test_with_a_shared_directory_a_requested_failover_runs_no_fencing_method(world: World) -> None:
    world.conf = world.conf.with_overrides(SHARED_DIRECTORY)

    async def scenario() -> None:
        await world.start_all()
        for name in ("nn2", "nn1"):
            await world.controllers[name].graceful_failover()
            assert world.active() == [name]
            await asyncio.sleep(5)
        assert not fenced(world)

    world.run(scenario())

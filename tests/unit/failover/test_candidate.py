from __future__ import annotations

import asyncio
from typing import Any

import pytest

from hdfsd.base.errors import ConnectFailed, RemoteFault, StorageError
from hdfsd.base.ports.coordination import SessionState
from hdfsd.failover.candidate import Candidate, ElectionFailed
from hdfsd.failover.elector import ElectionState

World = Any


class ElectionOperations:
    def __init__(self, name: str) -> None:
        self.name = name
        self.done: list[str] = []
        self.failing: set[str] = set()
        self.slow_s = 0.0

    async def _do(self, what: str) -> None:
        await asyncio.sleep(self.slow_s)
        if what in self.failing:
            raise RemoteFault(f"{what} refused")
        self.done.append(what)

    def names_local_namenode(self, data: bytes) -> bool:
        return data == self.name.encode()

    async def fence(self, data: bytes) -> str:
        await self._do("fence")
        return f"fenced {data.decode()}"

    async def promote(self) -> None:
        await self._do("promote")

    async def demote(self) -> None:
        await self._do("demote")


def candidate(world: World, name: str) -> tuple[Candidate, ElectionOperations]:
    acts = ElectionOperations(name)
    made = Candidate(world.sessions[name], acts)
    world.tasks[name] = asyncio.get_running_loop().create_task(made.run())
    return made, acts


def test_winning_losing_and_leaving(world: World) -> None:
    async def scenario() -> None:
        one, acts1 = candidate(world, "nn1")
        two, acts2 = candidate(world, "nn2")
        await asyncio.sleep(0)
        one.join(b"nn1")
        await world.until(lambda: one.state is ElectionState.ACTIVE)
        two.join(b"nn2")
        await world.until(lambda: two.state is ElectionState.STANDBY)
        holder = await two.lock_holder()
        assert holder is not None
        assert (holder.data, holder.mine) == (b"nn1", False)
        one.quit(need_fence=False)
        await one.left()
        assert world.ensemble.holder is not world.sessions["nn1"]
        await world.until(lambda: two.state is ElectionState.ACTIVE)
        assert (acts1.done, acts2.done) == (["promote"], ["demote", "promote"])
        one.join(b"nn1")
        await world.until(lambda: one.state is ElectionState.STANDBY)
        two.quit(need_fence=True)
        await world.until(lambda: one.state is ElectionState.ACTIVE)
        assert acts1.done == ["promote", "demote", "fence", "promote"]

    world.run(scenario())


def test_quitting_cancels_the_pending_request(world: World) -> None:
    async def scenario() -> None:
        one, acts = candidate(world, "nn1")
        await asyncio.sleep(0)
        for steps_ms in range(8):
            one.join(b"nn1")
            await asyncio.sleep(steps_ms / 1000)
            one.quit(need_fence=True)
            await one.left()
            assert one.state is ElectionState.OUT
            assert world.ensemble.holder is None
        assert len(acts.done) <= 8

    world.run(scenario())


def test_a_promotion_is_waited_for_whatever_happens_to_the_session(world: World) -> None:
    async def scenario() -> None:
        one, acts = candidate(world, "nn1")
        acts.slow_s = 5
        await asyncio.sleep(0)
        one.join(b"nn1")
        await world.until(lambda: one.state is ElectionState.PROMOTING)
        world.sessions["nn1"].suspend()
        assert one.state is ElectionState.PROMOTING_BLIND
        await asyncio.sleep(6)
        assert acts.done == ["promote"]
        assert one.state is ElectionState.NEUTRAL
        world.sessions["nn1"].resume()
        await world.until(lambda: one.state is ElectionState.ACTIVE)

    world.run(scenario())


def test_the_candidate_keeps_trying_without_a_lock_service(world: World) -> None:
    async def scenario() -> None:
        one, _ = candidate(world, "nn1")
        world.sessions["nn1"].reachable = False
        await asyncio.sleep(0)
        one.join(b"nn1")
        await asyncio.sleep(60)
        assert one.state in (ElectionState.RESTING, ElectionState.OPENING)
        world.sessions["nn1"].reachable = True
        await world.until(lambda: one.state is ElectionState.ACTIVE, within_ms=2000)

    world.run(scenario())


@pytest.mark.parametrize("at_ms", range(1, 6))
def test_the_election_continues_after_one_failed_operation(world: World, at_ms: int) -> None:
    async def scenario() -> None:
        one, acts = candidate(world, "nn1")
        await asyncio.sleep(0)
        one.join(b"nn1")
        await asyncio.sleep(at_ms / 1000)
        world.sessions["nn1"].error = ConnectFailed("lost")
        await world.until(lambda: one.state is ElectionState.ACTIVE and acts.done != [])
        await asyncio.sleep(5)
        assert one.state is ElectionState.ACTIVE

    world.run(scenario())


@pytest.mark.parametrize("state", [ElectionState.READING, ElectionState.CLAIMING])
def test_a_lost_answer_after_an_outage_does_not_cost_the_lock(
    world: World, state: ElectionState
) -> None:
    async def scenario() -> None:
        (one, acts1), (two, acts2) = candidate(world, "nn1"), candidate(world, "nn2")
        await asyncio.sleep(0)
        one.join(b"nn1")
        await world.until(lambda: one.state is ElectionState.ACTIVE)
        two.join(b"nn2")
        await world.until(lambda: two.state is ElectionState.STANDBY)
        session = world.sessions["nn1"]
        session.suspend()
        session.resume()
        while one.state is not state:  # noqa: ASYNC110 - the state lasts for 1 ms
            await asyncio.sleep(0.0001)
        session.error = ConnectFailed("lost")
        await asyncio.sleep(5)
        assert session.error is None
        assert (one.state, session.opened) == (ElectionState.ACTIVE, 1)
        assert (acts1.done, acts2.done) == (["promote", "promote"], ["demote"])

    world.run(scenario())


@pytest.mark.parametrize("act", ["fence", "promote"])
def test_an_operation_that_fails_releases_the_lock(world: World, act: str) -> None:
    async def scenario() -> None:
        one, acts1 = candidate(world, "nn1")
        two, acts2 = candidate(world, "nn2")
        acts2.failing.add(act)
        await asyncio.sleep(0)
        one.join(b"nn1")
        await world.until(lambda: one.state is ElectionState.ACTIVE)
        two.join(b"nn2")
        await world.until(lambda: two.state is ElectionState.STANDBY)
        one.quit(need_fence=True)
        await world.until(lambda: two.state is ElectionState.RESTING)
        await world.until(lambda: world.ensemble.holder is None)
        one.join(b"nn1")
        await world.until(lambda: one.state is ElectionState.ACTIVE)
        assert acts1.done[-1] == "promote"

    world.run(scenario())


def test_changes_of_a_closed_session_are_ignored(world: World) -> None:
    async def scenario() -> None:
        one, _ = candidate(world, "nn1")
        await asyncio.sleep(0)
        one.join(b"nn1")
        await world.until(lambda: one.state is ElectionState.ACTIVE)
        old = world.sessions["nn1"].on_session
        one.quit(need_fence=True)
        one.join(b"nn1")
        await world.until(lambda: one.state is ElectionState.ACTIVE)
        old(SessionState.EXPIRED)
        assert one.state is ElectionState.ACTIVE

    world.run(scenario())


def test_a_refusal_ends_the_election_with_its_cause(world: World) -> None:
    async def scenario() -> None:
        one, _ = candidate(world, "nn1")
        await asyncio.sleep(0)
        one.join(b"nn1")
        await world.until(lambda: one.state is ElectionState.CONTENDING)
        world.sessions["nn1"].error = StorageError("no permission")
        with pytest.raises(ElectionFailed, match="no permission"):
            await world.tasks.pop("nn1")
        assert world.ensemble.holder is None

    world.run(scenario())


def test_a_lock_of_another_session_for_the_same_namenode_demotes_no_one(world: World) -> None:
    async def scenario() -> None:
        one, acts1 = candidate(world, "nn1")
        two, acts2 = candidate(world, "nn2")
        acts2.name = "nn1"
        await asyncio.sleep(0)
        one.join(b"nn1")
        await world.until(lambda: one.state is ElectionState.ACTIVE)
        two.join(b"nn1")
        await world.until(lambda: two.state is ElectionState.STANDBY)
        await asyncio.sleep(1)
        assert acts2.done == [], "its NameNode is the one that is active"
        one.quit(need_fence=True)
        await world.until(lambda: two.state is ElectionState.ACTIVE)
        assert (acts1.done, acts2.done) == (["promote"], ["promote"])

    world.run(scenario())

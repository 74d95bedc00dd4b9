"""Three real candidates on a simulated store of leases, with planted bugs that the seeds must find.

Requests and answers are delayed and lost, and each controller has its own clock. In each round one
fault occurs and is repaired, and then exactly one NameNode must be active.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

import pytest

from hdfsd.base.errors import OutcomeUnknown
from hdfsd.base.ports.lease_store import Record, Stored
from hdfsd.failover.candidate import Candidate
from hdfsd.failover.leases.coordination import LeaseCoordination
from hdfsd.failover.leases.observer import LeaseObserver
from simulator.ports.clock import SimClock
from simulator.ports.loop import SimLoop
from simulator.ports.randomness import SimDice
from tests.sim.bug_search import FindBug

pytestmark = pytest.mark.sim

LEASE_S = 10
HARMLESS = ("store down", "restore", "clock jumps")
"""The faults that must not cause a failover."""
FAULTS = (*HARMLESS, "cut", "freeze", "step down", "restore and cut")


class World:
    """The store, the NameNodes' states, and the promises that were broken."""

    def __init__(self, seed: int) -> None:
        self.dice = SimDice(str(seed))
        self.loop = SimLoop(self.dice)
        self.stored = Stored(Record("formatted"), ("0",))
        self.revision = 0
        self.last = Record("formatted")
        """The last record that was written, which a restore does not change."""
        self.written_s = 0.0
        self.expires_itself = seed % 2 == 1
        """Whether the store removes expired locks like etcd, or leaves them like Kubernetes."""
        self.is_down = self.loses = False
        self.nodes: list[Node] = []
        self.broken: list[str] = []

    def put(self, record: Record) -> Stored:
        self.revision += 1
        if self.expires_itself and record.holder:
            record = replace(record, holder=replace(record.holder, duration_ms=None))
        self.stored = Stored(record, (str(self.revision),))
        return self.stored

    def read(self) -> Stored:
        record = self.stored.record
        if self.expires_itself and record and record.holder and self.age_s() > LEASE_S:
            return self.put(replace(record, holder=None))
        return self.stored

    def age_s(self) -> float:
        return self.loop.time() - self.written_s

    def write(self, node: Node, old: Stored, record: Record) -> Stored | None:
        if not self.is_current(old):
            return None
        holder, named = self.last.holder, self.last.breadcrumb
        if holder and holder.data != node.data and self.age_s() < LEASE_S - 0.01:
            self.broken.append(f"early: {node.data!r} took a lease of {self.age_s():.1f} s")
        if named not in (None, record.breadcrumb, node.data, node.fenced):
            self.broken.append(f"F2: {node.data!r} did not fence {named!r}")
        self.last, self.written_s = record, self.loop.time()
        return self.put(record)

    def is_current(self, old: Stored) -> bool:
        return self.read() == old

    def active(self) -> list[Node]:
        return [node for node in self.nodes if node.is_active]

    async def run(self) -> None:
        self.nodes = [Node(self, name) for name in ("nn1", "nn2", "nn3")]
        await asyncio.sleep(LEASE_S)
        backups = [self.stored]
        for _ in range(8):
            if len(before := self.active()) != 1:
                self.broken.append(f"liveness: {len(before)} NameNodes are active")
                return
            fault = self.dice.pick(FAULTS)
            # A candidate that loses an answer while it claims the lock gives the lock up.
            self.loses = fault not in HARMLESS
            await self.suffer(fault, before[0], self.dice.pick(backups))
            await asyncio.sleep(LEASE_S)
            self.loses = False
            await asyncio.sleep(2 * LEASE_S)
            if fault in HARMLESS and self.active() != before:
                self.broken.append(f"needless failover after: {fault}")
            backups.append(self.stored)

    async def suffer(self, fault: str, active: Node, backup: Stored) -> None:
        active.is_cut, active.lane.paused = "cut" in fault, fault == "freeze"
        self.is_down = fault == "store down"
        if fault.startswith("restore"):
            self.stored = backup
        elif fault == "step down":
            active.lane.context.run(active.candidate.quit, need_fence=True)
        elif fault == "clock jumps":
            self.dice.pick(self.nodes).clock.wall_skew_ms += 3_600_000
        await asyncio.sleep(1 + self.dice.fraction() * 3 * LEASE_S)
        if self.is_down and self.expires_itself:
            self.written_s = self.loop.time()  # A new leader of etcd renews all leases.
        self.is_down = active.is_cut = active.lane.paused = False
        active.lane.context.run(active.candidate.join, active.data)


class Node:
    """A controller's connection to the store, and its NameNode."""

    def __init__(self, world: World, name: str) -> None:
        self.world, self.data = world, name.encode()
        self.is_active = self.is_cut = False
        self.fenced: bytes | None = None
        self.lane = world.loop.add_lane(name)
        self.clock = SimClock(world.loop.time, uptime_ms=world.dice.below(10**9))
        lock = LeaseCoordination(
            self, self.clock, world.dice, node=name, duration_ms=LEASE_S * 1000
        )
        self.candidate = Candidate(lock, self)
        self.running = world.loop.spawn(self.lane, self.candidate.run())
        world.loop.spawn(self.lane, self._join())

    async def _join(self) -> None:
        self.candidate.join(self.data)

    async def _request[T](self, act: Callable[[], T]) -> T:
        await self._travel()
        result = act()
        await self._travel()
        return result

    async def _travel(self) -> None:
        await asyncio.sleep(self.world.dice.fraction() * 0.05)
        is_lost = self.world.loses and self.world.dice.below(100) == 0
        if self.is_cut or self.world.is_down or is_lost:
            await asyncio.sleep(0.3)
            raise OutcomeUnknown("lost")

    async def read(self) -> Stored:
        return await self._request(self.world.read)

    async def swap(self, old: Stored, record: Record, duration_ms: int) -> Stored | None:
        return await self._request(lambda: self.world.write(self, old, record))

    async def renew(self, old: Stored) -> Stored | None:
        def act() -> Stored | None:
            if old.record is None or not self.world.is_current(old):
                return None
            self.world.written_s = self.world.loop.time()
            return old if self.world.expires_itself else self.world.put(old.record)

        return await self._request(act)

    async def wait_for_change(self, old: Stored) -> None:
        while True:
            if await self.read() != old:
                return
            await asyncio.sleep(0.5)

    async def close(self) -> None:
        """Closes nothing, because the simulated store has no connections."""

    def names_local_namenode(self, data: bytes) -> bool:
        return data == self.data

    async def fence(self, data: bytes) -> str:
        self.fenced = data
        await next(node for node in self.world.nodes if node.data == data).demote()
        return "fenced"

    async def promote(self) -> None:
        self.is_active, self.fenced = True, None

    async def demote(self) -> None:
        self.is_active = False


@dataclass
class Result:
    failure: str


def run_seed(seed: int) -> Any:
    world = World(seed)
    try:
        world.loop.run_until_complete(world.loop.spawn(world.loop.world, world.run()))
        assert not world.loop.errors
        assert not any(node.running.done() for node in world.nodes)
    finally:
        world.loop.close()
    return Result(next(iter(world.broken), ""))


def test_no_promise_is_broken() -> None:
    assert {seed: found for seed in range(30) if (found := run_seed(seed).failure)} == {}


@pytest.mark.parametrize(
    ("owner", "name", "bug", "found"),
    [
        (LeaseObserver, "_lease_ms", lambda _: 2000, "early"),
        (LeaseObserver, "_was_away", lambda *_: False, "needless failover after: store down"),
        (LeaseObserver, "_is_from_the_past", lambda *_: False, "F2|early|needless|liveness"),
        (World, "is_current", lambda *_: True, "early|F2"),
    ],
    ids=["early expiry", "outages count", "backups are believed", "swap without comparison"],
)
def test_a_planted_bug_is_found(
    find_bug: FindBug, owner: type, name: str, bug: object, found: str
) -> None:
    find_bug(lambda patch: patch.setattr(owner, name, bug), run_seed, range(60), found)

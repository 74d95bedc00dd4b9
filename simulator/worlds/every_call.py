"""Driver. Runs one scenario of the journal world with a fault at every call, then at every pair.

The scenario covers a writer and its successor. The first takes over, starts a segment, writes,
rolls, writes and dies; the second takes over, recovers the open segment, writes and closes. The
calls are the operations that make something durable on a JournalNode, and the arrival of bytes from
and at a JournalNode. A fault can be injected at each call:

- power before, power after: the machine loses power, and all data that was not durable;
- kill before: the process dies, but its machine keeps what was written;
- lose request, lose answer: the connection is reset before the bytes arrive.

Calls are counted in the run with the faults, so the second fault of a pair may hit a call that the
first one caused. After each run, no acknowledged transaction may be lost, and copies must agree
(simulator.checkers). If all faults hit one journal, the first writer must not be affected.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Coroutine, Iterator, Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import Any

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import TxId
from simulator.checkers import Violation
from simulator.journal_clients import JournalWorkload, ended_in_time, write_after_repair
from simulator.journals import JOURNALS, WRITERS, Journals
from simulator.ports.disk import DiskFaults
from simulator.ports.network import NetworkFaults
from simulator.ports.world import Process, SimWorld

LIVENESS_S = 30
DOWN_S = 0.012
"""How long a machine stays without power."""
SETTLE_S = 0.05
"""The time in which the slowest journal carries out the requests that it has received."""
CALM_NETWORK = NetworkFaults(slow_chance=0, split_chance=0)
CALM_DISK = DiskFaults(stall_chance=0)
CALLS = {
    "power before": "before",
    "kill before": "before",
    "power after": "after",
    "lose request": "request",
    "lose answer": "answer",
}
"""The kind of call at which each fault is injected."""


@dataclass(frozen=True, slots=True)
class FaultPoint:
    """A fault at the n-th call of its kind on a journal, counted from 0."""

    journal: str
    fault: str
    number: int

    def __str__(self) -> str:
        return f"{self.fault} {self.number} of {self.journal}"


@dataclass(frozen=True, slots=True)
class Result:
    """The result of one run."""

    points: tuple[FaultPoint, ...]
    failure: str
    """The reason of the failure; empty if all invariants held."""
    calls: Counter[tuple[str, str]]
    """The number of calls, by journal and kind."""


def run(points: Sequence[FaultPoint] = (), scenario: type[FaultyRun] | None = None) -> Result:
    """Runs a scenario with these faults; by default, that of this module."""
    world = SimWorld("every call", network_faults=CALM_NETWORK, disk_faults=CALM_DISK)
    broken = (scenario or FaultyRun)(world, points)
    failure = ""
    try:
        world.run(broken.scenario())
    except Exception as error:  # noqa: BLE001 - any error means that the run has failed
        failure = f"{type(error).__name__}: {error}"
    violations = broken.journals.checker.violations
    return Result(tuple(points), "; ".join(violations) or failure, broken.calls)


def singles(scenario: type[FaultyRun] | None = None) -> list[FaultPoint]:
    """Returns every fault point of the run without faults."""
    scenario = scenario or FaultyRun
    calls = run((), scenario).calls
    return [
        FaultPoint(journal, fault, number)
        for journal in scenario.watched
        for fault, kind in scenario.faults.items()
        for number in range(calls[journal, kind])
    ]


def pairs() -> Iterator[tuple[FaultPoint, FaultPoint]]:
    """Returns all pairs of different points."""
    return combinations(singles(), 2)


def kinds_of_pairs() -> Iterator[tuple[FaultPoint, FaultPoint]]:
    """Yields a third of the pairs: one from each group of pairs that differ only in the journals
    that they hit. The journals take turns."""
    for near, far in pairs():
        journals = JOURNALS.index(near.journal) + JOURNALS.index(far.journal)
        if (journals + near.number + far.number) % len(JOURNALS) == 0:
            yield near, far


class FaultyRun:
    """One run of the scenario with the given faults."""

    world_of: type[Journals] = Journals
    watched: tuple[str, ...] = JOURNALS
    faults = CALLS
    liveness_s = LIVENESS_S

    def __init__(self, world: SimWorld, points: Sequence[FaultPoint]) -> None:
        self.world = world
        workload = JournalWorkload(timeout_ms=60, restart_ms=4, writers=0)
        self.journals = self.world_of(world, workload)
        self._writer: Process | None = None
        self.calls: Counter[tuple[str, str]] = Counter()
        self._wanted = {(p.journal, self.faults[p.fault], p.number): p.fault for p in points}
        self._one_journal = len({point.journal for point in points}) <= 1

    async def scenario(self) -> None:
        """Runs the writers and checks the journals. Raises Violation if an invariant did not
        hold."""
        journals = self.journals
        tasks = journals.supervise()
        try:
            await asyncio.sleep(0.01)
            await self._in_time("format", WRITERS[0], journals.format)
            self._watch()
            await self._story()
            await asyncio.sleep(SETTLE_S)
            journals.check()
        finally:
            for task in tasks:
                task.cancel()

    async def _story(self) -> None:
        lost = await self._in_time("the first writer", WRITERS[0], self._first)
        await self._in_time(
            "its successor", WRITERS[1], lambda p: write_after_repair(self.journals, p)
        )
        if self._one_journal and lost is not None:
            raise Violation(f"liveness: two journals are healthy, but the writer failed: {lost}")

    async def _first(self, process: Process) -> None:
        """Runs the first writer, which leaves its second segment open."""
        journals, who = self.journals, process.lane.name
        journal = journals.connect(process)
        first = await journals.take_over(journal)
        await journal.start_segment(first)
        await journals.write(journal, who, first, 1)
        waiting = [journals.write(journal, who, TxId(first + n), 1) for n in (1, 2)]
        await asyncio.gather(*waiting)
        await journal.finalize_segment(first, TxId(first + 2))
        await journal.start_segment(TxId(first + 3))
        await journals.write(journal, who, TxId(first + 3), 2)
        await journals.write(journal, who, TxId(first + 5), 1)
        # The writer dies before this batch is acknowledged.
        journals.write(journal, who, TxId(first + 6), 1)
        process.kill()

    async def _in_time(
        self, what: str, machine: str, main: Callable[[Process], Coroutine[Any, Any, None]]
    ) -> QuorumLost | None:
        """Runs a writer and returns its QuorumLost, if any; raises every other error."""
        self._writer = process = self.journals.machines[machine].start("writer", main)
        try:
            await ended_in_time(process, what, self.liveness_s)
        except QuorumLost as error:
            return error
        return None

    # The points at which faults are injected

    def _watch(self) -> None:
        for name in self.watched:
            platter = self.journals.machines[name].platter
            platter.half_done = 0.0
            platter.on_operation = lambda moment, _, name=name: self._operation(name, moment)
        self.world.fabric.on_arrival = self._arrival

    def _count_call(self, journal: str, kind: str) -> str:
        """Counts a call; returns the fault to inject at it, or ""."""
        number = self.calls[journal, kind]
        self.calls[journal, kind] += 1
        fault = self._wanted.get((journal, kind, number), "")
        if fault:
            self.world.loop.note(f"point: {FaultPoint(journal, fault, number)}")
        if fault == "kill writer":
            self._inject_soon(journal, fault)
        return fault

    def _operation(self, journal: str, moment: str) -> None:
        fault = self._count_call(journal, moment)
        if fault:
            # Inject the fault as soon as the caller waits for the operation.
            self._inject_soon(journal, fault)

    def _inject_soon(self, journal: str, fault: str) -> None:
        context = self.world.loop.world.context
        self.world.loop.call_soon(self._inject, journal, fault, context=context)

    def _inject(self, journal: str, fault: str) -> None:
        if fault == "kill writer" and self._writer is not None:
            self._writer.kill()
        elif fault == "kill before":
            self.journals.kill(journal)
        elif self.journals.power_off(journal):
            self.world.loop.call_later(DOWN_S, self.journals.power_on, journal)

    def _arrival(self, sender: str, receiver: str) -> bool:
        lost = [
            self._count_call(journal, kind)
            for journal, kind in ((receiver, "request"), (sender, "answer"))
            if journal in self.watched
        ]
        return not any(lost)

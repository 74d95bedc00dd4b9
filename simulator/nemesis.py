"""Driver. The base of all fault injectors: faults at random times, each with its repair."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

from simulator.ports.disk import Platter
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import Machine, Process, SimWorld

JUMP_MS_MAX = 1_000_000


@dataclass(frozen=True, slots=True)
class Pace:
    """Which faults occur, how often, and how long each lasts."""

    faults: tuple[str, ...]
    duration_ms: int
    """How long faults are injected."""
    gap_ms: float
    """The mean time between two faults."""
    fault_ms: float
    """The mean time until a fault is repaired."""

    def describe(self) -> str:
        return (
            f"faults: {', '.join(self.faults) or 'none'}; every {self.gap_ms:.0f} ms for"
            f" {self.duration_ms} ms, each for {self.fault_ms:.0f} ms"
        )


class Nemesis:
    """The base class that injects faults and repairs them; subclasses define what each fault
    does."""

    def __init__(self, world: SimWorld, pace: Pace, dice: SimDice) -> None:
        self.world = world
        self.pace = pace
        self.fault_count = 0
        self.injectors: Mapping[str, Callable[[], None]] = {}
        self.faults_until_s = 0.0
        self._dice = dice
        self._repairs: dict[Callable[[], None], None] = {}

    async def inject_faults(self, network: NetworkFaults, over: Callable[[], bool]) -> None:
        """Injects faults until the time is up or `over` returns true."""
        self.world.fabric.faults = network
        self.faults_until_s = self.world.loop.time() + self.pace.duration_ms / 1000
        self._begin()
        while self.world.loop.time() < self.faults_until_s and not over():
            await asyncio.sleep(self.pace.gap_ms * 2 * self._dice.fraction() / 1000)
            if self.pace.faults:
                fault = self._dice.pick(self.pace.faults)
                self.world.loop.note(f"fault: {fault}")
                self.fault_count += 1
                self.injectors[fault]()

    def _begin(self) -> None:
        """Lets subclasses act before the first fault."""

    def repair_all(self) -> None:
        """Repairs everything now."""
        for repair in list(self._repairs):
            self.repair_now(repair)
        self.world.fabric.repair_all()
        self.world.fabric.faults = NetworkFaults()

    def repair_now(self, repair: Callable[[], None]) -> None:
        if repair in self._repairs:
            del self._repairs[repair]
            repair()

    def _repair_later(self, repair: Callable[[], None]) -> None:
        self._repairs[repair] = None
        delay_s = self.pace.fault_ms * 2 * self._dice.fraction() / 1000
        self.world.loop.call_later(delay_s, self.repair_now, repair)

    def repair_later(self, repair: Callable[[], None]) -> None:
        """Schedules the repair of a fault that a world has injected itself."""
        self._repair_later(repair)

    # --- faults that exist in every world ---

    def _pause(self, process: Process | None) -> None:
        if process is not None and process.running:
            process.pause()
            self._repair_later(process.resume)

    def cut_paths(self, paths: Iterable[tuple[str, str]]) -> Callable[[], None]:
        """Cuts the path from the first to the second machine of each pair; returns the repair."""
        fabric = self.world.fabric
        pairs = []
        for source, target in paths:
            near, far = fabric.resolve(source), fabric.resolve(target)
            assert near is not None, source
            assert far is not None, target
            fabric.cut(near, far)
            pairs.append((near, far))

        def repair() -> None:
            for near, far in pairs:
                fabric.repair(near, far)

        return repair

    def _fill(self, platter: Platter, left_bytes: int) -> None:
        """Leaves only this much space on a disk."""
        before = platter.capacity_bytes
        platter.capacity_bytes = platter.used_bytes + left_bytes
        self.world.loop.note(f"{platter.name} has {left_bytes} bytes left")

        def empty() -> None:
            self.world.loop.note(f"{platter.name} has room again")
            platter.capacity_bytes = max(platter.capacity_bytes, before)

        self._repair_later(empty)

    def _jump(self, machines: Sequence[Machine]) -> None:
        """Makes a wall clock wrong; this is never repaired."""
        machine = self._dice.pick(machines)
        jump_ms = self._dice.below(2 * JUMP_MS_MAX) - JUMP_MS_MAX
        self.world.loop.note(f"the clock of {machine.name} jumps by {jump_ms} ms")
        machine.clock.wall_skew_ms += jump_ms

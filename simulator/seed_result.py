"""Driver. Runs one seed, and describes the result."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Mapping
from dataclasses import dataclass
from typing import Any

from simulator.checkers import InvariantChecker
from simulator.ports.world import SimWorld

Watch = Callable[[SimWorld], None]
"""A function that is called with the world before anything happens in it."""


@dataclass(frozen=True, slots=True)
class SeedResult:
    """The result of one seed."""

    seed: int
    digest: str
    mix: str
    failure: str
    """The reason of the failure; empty if all invariants held."""
    counts: Mapping[str, int]
    """How often each kind of event happened."""
    virtual_ms: int
    trace: tuple[str, ...]
    """The last lines of the trace, or all of them if requested."""

    def summary(self) -> str:
        return ", ".join(f"{count} {what}" for what, count in self.counts.items())


@dataclass(frozen=True, slots=True)
class Scenario:
    """A scenario that is ready to run, and its checker."""

    mix: str
    run: Callable[[], Coroutine[Any, Any, None]]
    checker: InvariantChecker
    counts: Callable[[], Mapping[str, int]]


def run_scenario(seed: int, world: SimWorld, scenario: Scenario) -> SeedResult:
    """Runs a scenario. The result's failure lists the checker's violations, or else the scenario's
    own error."""
    failure = ""
    try:
        world.run(scenario.run())
    except Exception as error:  # noqa: BLE001 - any error means that the seed has failed
        failure = f"{type(error).__name__}: {error}"
    return SeedResult(
        seed=seed,
        digest=world.digest(),
        mix=scenario.mix,
        failure="; ".join(scenario.checker.violations) or failure,
        counts=scenario.counts(),
        virtual_ms=int(world.loop.time() * 1000),
        trace=tuple(world.loop.trace.lines),
    )

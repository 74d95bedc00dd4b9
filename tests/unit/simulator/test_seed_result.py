"""Running a seed, and its verdict."""

from __future__ import annotations

import asyncio

from simulator.checkers import InvariantChecker
from simulator.ports.world import SimWorld
from simulator.seed_result import Scenario, SeedResult, run_scenario


def played(violation: str = "", error: Exception | None = None) -> SeedResult:
    world = SimWorld("1")
    checker = InvariantChecker(world.loop, 2)

    async def scenario() -> None:
        await asyncio.sleep(1.5)
        if violation:
            checker.report_violation("P1", violation)
        if error is not None:
            raise error

    return run_scenario(
        7, world, Scenario("a mix", scenario, checker, lambda: {"faults": 3, "calls": 4})
    )


def test_a_seed_that_holds() -> None:
    outcome = played()
    assert (outcome.seed, outcome.mix, outcome.failure) == (7, "a mix", "")
    assert outcome.virtual_ms == 1500
    assert outcome.summary() == "3 faults, 4 calls"


def test_an_error_of_the_scenario_fails_the_seed() -> None:
    assert played(error=KeyError("cause")).failure == "KeyError: 'cause'"


def test_violations_take_precedence_over_errors() -> None:
    outcome = played("it is lost", ValueError("the end"))
    assert outcome.failure == "P1 at 1.500 s: it is lost"
    assert any("violation of P1" in line for line in outcome.trace)
    assert outcome.digest != played().digest

"""The world in which the active role moves, and the planted bugs that it finds."""

from __future__ import annotations

import pytest

from hdfsd.failover import precedence
from hdfsd.failover.precedence import Precedence
from hdfsd.failover.readiness import JoinDecision
from hdfsd.namenode.ha import active_log, lifecycle
from hdfsd.namenode.ha.current_reads import CurrentReads
from hdfsd.namenode.services.ha import HaService
from hdfsd.protocol.rpc.late_calls.terms import Terms
from simulator.worlds.role_seeds import run_seed
from tests.sim.bug_search import FindBug
from tests.sim.planted import Plant, go_on_whoever_wrote_meanwhile
from tests.soak.seeds import soak_after

pytestmark = pytest.mark.sim


def serve_without_awaiting_the_predecessor(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(active_log, "confirmation_ms", lambda _: 0)


def trust_connections_from_before_a_step_down(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Terms, "end", lambda *_: None)


def serve_queued_requests_after_a_failure(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(lifecycle.Lifecycle, "retire", lambda *_: None)


def compete_in_safe_mode(patch: pytest.MonkeyPatch) -> None:
    async def at_once(*_: object) -> str:
        return ""

    patch.setattr(Precedence, "wait_for_turn", at_once)


def wait_for_the_end_of_safe_mode(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(precedence, "decide", lambda obstacle, *_: JoinDecision(False, obstacle))


def report_readiness_in_safe_mode(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(HaService, "_not_ready", lambda service, _: service._lifecycle.not_ready)


def observe_without_catching_up(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(CurrentReads, "wait", lambda *_: None)


@pytest.mark.parametrize("seed", soak_after(range(6), 2))
def test_a_seed_passes(seed: int) -> None:
    assert not run_seed(seed).failure


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (serve_without_awaiting_the_predecessor, r"P2 at .* returns \d+ after"),
        (trust_connections_from_before_a_step_down, r"P4 at .* returns \d+ after"),
        (serve_queued_requests_after_a_failure, r"P4 at .* while it exits"),
        (go_on_whoever_wrote_meanwhile, r"P[124]\b"),
        (compete_in_safe_mode, r"F9 at .* wins in safe mode"),
        (wait_for_the_end_of_safe_mode, r"liveness: end beside safe mode"),
        (report_readiness_in_safe_mode, r"F9 at "),
        (observe_without_catching_up, r"F5 at .* returns -?\d+ after"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: Plant, found: str) -> None:
    find_bug(plant, run_seed, range(60), found)

"""The world with a slow name service and old addresses, and the planted bugs that it finds."""

from __future__ import annotations

import pytest

from hdfsd.failover import calls
from hdfsd.namenode.services import ha
from hdfsd.protocol.transfer import probes
from simulator.worlds.dns_seeds import run_seed
from tests.sim.bug_search import FindBug
from tests.sim.planted import Plant
from tests.soak.seeds import soak_after

pytestmark = pytest.mark.sim


def count_the_look_up_as_silence(patch: pytest.MonkeyPatch) -> None:
    async def at_once(*_: object) -> bool:
        return True

    patch.setattr(calls, "is_confirmed", at_once)
    patch.setattr(probes, "look_up", at_once)


def obey_requests_for_other_hosts(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(ha, "require_intended", lambda *_: None)


@pytest.mark.parametrize("seed", soak_after(range(6), 0))
def test_a_seed_passes(seed: int) -> None:
    assert not run_seed(seed).failure


@pytest.mark.parametrize(
    ("plant", "found"),
    [(count_the_look_up_as_silence, r"F10 at "), (obey_requests_for_other_hosts, r"F2 at ")],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: Plant, found: str) -> None:
    find_bug(plant, run_seed, range(60), found)

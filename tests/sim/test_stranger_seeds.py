"""The world with strangers at a cluster's addresses, and the planted bugs that it finds."""

from __future__ import annotations

import pytest

from hdfsd.journal.contact import strangers
from hdfsd.journal.history import eras
from hdfsd.journal.node import service
from hdfsd.namenode.services import ha
from simulator.worlds.stranger_seeds import run_seed
from tests.sim.bug_search import FindBug
from tests.sim.planted import Plant
from tests.soak.seeds import soak_after

pytestmark = pytest.mark.sim


def believe_every_journalnode(patch: pytest.MonkeyPatch) -> None:
    async def admit(*_: object) -> None:
        pass

    patch.setattr(strangers.StrangerCheck, "__call__", admit)


def let_a_moved_journal_fit_any_era(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(service, "reported_era", eras.era_at)


def obey_requests_of_another_cluster(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(ha, "require_intended", lambda *_: None)


@pytest.mark.parametrize("seed", soak_after(range(6), 0))
def test_a_seed_passes(seed: int) -> None:
    assert not run_seed(seed).failure


@pytest.mark.parametrize(
    "plant",
    [believe_every_journalnode, let_a_moved_journal_fit_any_era, obey_requests_of_another_cluster],
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: Plant) -> None:
    find_bug(plant, run_seed, range(30), "Q11|liveness: a write succeeds while")

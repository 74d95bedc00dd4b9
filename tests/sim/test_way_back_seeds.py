"""The world with a careless operator, and the planted bugs that it finds."""

from __future__ import annotations

import pytest

from hdfsd.daemons.web.namenode.image_transfer import ImageTransfer
from hdfsd.journal.history import eras
from hdfsd.journal.node import service
from hdfsd.journal.quorum import takeover
from hdfsd.namenode.ha import active_log
from hdfsd.namenode.history import histories
from hdfsd.namenode.history.same_history import HistoryWatch
from simulator.worlds.way_back_seeds import run_seed
from tests.sim.bug_search import FindBug
from tests.sim.planted import Plant
from tests.soak.seeds import soak_after

pytestmark = pytest.mark.sim

WRONG_HISTORY = r"P24 at|Q1: would end|Q2: finalized with different ends"


async def nothing(*_: object) -> None: ...


def follow_any_history(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(HistoryWatch, "check", nothing)
    patch.setattr(HistoryWatch, "compare", nothing)
    patch.setattr(histories, "require_fit", lambda *_: None)
    patch.setattr(ImageTransfer, "_check_history", lambda *_: None)


def compare_only_at_the_starts_of_segments(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(HistoryWatch, "check", nothing)


def name_a_history_only_once(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(active_log, "ops_to_repeat", lambda _: [])


def write_on_a_partly_restored_journal(patch: pytest.MonkeyPatch) -> None:
    trust_every_era(patch)
    patch.setattr(takeover, "_require_restored_alike", nothing)


def trust_every_era(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(eras, "era_at", lambda _: None)
    patch.setattr(service, "reported_era", lambda _: None)


@pytest.mark.parametrize("seed", soak_after(range(3), 1))
def test_a_seed_passes(seed: int) -> None:
    assert not run_seed(seed).failure


@pytest.mark.parametrize(
    "plant",
    [follow_any_history, compare_only_at_the_starts_of_segments, name_a_history_only_once],
    ids=lambda plant: plant.__name__,
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: Plant) -> None:
    find_bug(plant, run_seed, range(200), r"P24 at .* (mixes two histories|is active, but)")


def test_a_journalnode_that_missed_a_restore_is_found(find_bug: FindBug) -> None:
    find_bug(write_on_a_partly_restored_journal, run_seed, range(6100, 6600), WRONG_HISTORY)


def test_an_old_copy_of_a_journal_is_found(find_bug: FindBug) -> None:
    find_bug(trust_every_era, run_seed, range(20026, 20300), WRONG_HISTORY)

"""The world in which machines return to old copies, and the planted bugs that it finds."""

from __future__ import annotations

import pytest

from hdfsd.journal.history import lineage
from hdfsd.journal.quorum import takeover
from hdfsd.namenode.history import known_lineage
from simulator.worlds.old_copy_seeds import run_seed
from tests.sim.bug_search import FindBug, Plant

pytestmark = pytest.mark.sim


def trust_every_journal(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(lineage, "_ignored_by", lambda *_: "")


def follow_any_timeline(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(known_lineage, "foreign_timeline", lambda *_, **__: None)


def hear_no_witness(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(takeover, "WITNESS_MS", 0)


@pytest.mark.parametrize(
    "plant",
    [trust_every_journal, follow_any_timeline, hear_no_witness],
    ids=lambda plant: plant.__name__,
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: Plant) -> None:
    find_bug(plant, run_seed, range(200), r"has lost|mixes two histories|Q2: ")

"""Seeds in which the JournalNodes share one name, and planted bugs that they must find."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

import pytest

from hdfsd.base.config.nameservices import JournalAddress
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.quorum.channel_parts.twins import Twins
from hdfsd.journal.rules import seats
from simulator.journals import Journals
from simulator.worlds.name_seeds import NamedJournals, run_seed
from tests.sim import planted
from tests.sim.bug_search import FindBug

pytestmark = pytest.mark.sim


@pytest.mark.soak
def test_wrong_answers_and_new_addresses_lose_nothing() -> None:
    counts: Counter[str] = Counter()
    for seed in range(8):
        result = run_seed(seed)
        assert not result.failure, seed
        counts.update(result.counts)
    assert counts["recoveries"] > 16, counts


def _count_the_answer(patch: pytest.MonkeyPatch) -> None:
    def size(_: JournalAddress, found: Sequence[seats.Sighting], former: int) -> tuple[int, str]:
        return max(len(found), 1), ""

    patch.setattr(seats, "_size", size)
    patch.setattr(Acceptor, "keep_size", lambda *_: None)


def format_those_in_the_answer(patch: pytest.MonkeyPatch) -> None:
    _count_the_answer(patch)


def shrink_with_the_answer(patch: pytest.MonkeyPatch) -> None:
    _count_the_answer(patch)
    patch.setattr(NamedJournals, "format", Journals.format)


def take_the_name_for_one_journalnode(patch: pytest.MonkeyPatch) -> None:
    """Uses the first address, as a connection to the name does."""
    seating = seats.seating

    def first_only(
        journal: JournalAddress, sightings: Sequence[seats.Sighting], former: int = 0
    ) -> seats.Seating:
        found = seating(journal, sightings, former)
        is_formatted = any(one.is_formatted for one in sightings)
        return replace(found, nodes=(sightings[0].address,), doubt="") if is_formatted else found

    patch.setattr(seats, "seating", first_only)
    patch.setattr(Acceptor, "keep_size", lambda *_: None)


def forget_the_size(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Acceptor, "keep_size", lambda *_: None)


def count_each_address(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(seats, "_distinct", list)
    patch.setattr(Twins, "check", lambda *_: None)
    patch.setattr(Twins, "earlier_voter", lambda *_: None)


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (format_those_in_the_answer, r"N2 at"),
        (shrink_with_the_answer, r"P[1236]"),
        (take_the_name_for_one_journalnode, r"P[1236]"),
        (forget_the_size, r"P[1236]"),
        (count_each_address, r"P[1236]"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: planted.Plant, found: str) -> None:
    find_bug(plant, run_seed, range(150), found)

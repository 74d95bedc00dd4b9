"""A fault at every call of a writer and its successor. For all pairs: `python -m simulator
--pairs`."""

from __future__ import annotations

from collections import Counter

import pytest

from simulator.journals import JOURNALS
from simulator.worlds import every_call
from simulator.worlds.every_call import CALLS, FaultPoint, run, singles
from tests.sim import planted

pytestmark = pytest.mark.sim


def test_the_story_has_calls_of_every_kind_on_every_journal() -> None:
    result = run()
    assert result.failure == ""
    for journal in JOURNALS:
        for kind in CALLS.values():
            assert result.calls[journal, kind] > 10


@pytest.mark.parametrize(
    "journal", [JOURNALS[0], *(pytest.param(one, marks=pytest.mark.soak) for one in JOURNALS[1:])]
)
@pytest.mark.soak
def test_every_call(journal: str) -> None:
    failed = {}
    points = [point for point in singles() if point.journal == journal]
    for point in points:
        result = run([point])
        if result.failure:
            failed[str(point)] = result.failure
    assert len(points) > 60
    assert not failed


def test_every_place_is_met() -> None:
    """A run with a fault numbers its calls like the run that determined the points."""
    for point in singles()[::17]:
        calls = run([point]).calls
        assert calls[point.journal, CALLS[point.fault]] > point.number


def test_pairs_on_two_journals_may_stop_the_first_writer() -> None:
    pair = [FaultPoint("jn1", "power after", 2), FaultPoint("jn2", "power after", 2)]
    assert run(pair).failure == ""


def test_pairs_are_all_pairs() -> None:
    count = len(singles())
    assert sum(1 for _ in every_call.pairs()) == count * (count - 1) // 2


def test_kinds_of_pairs_are_each_there_once() -> None:
    """A kind: the same faults at the same calls, on one journal or on two."""

    def kind(pair: tuple[FaultPoint, FaultPoint]) -> object:
        near, far = pair
        calls = sorted((point.fault, point.number) for point in pair)
        return near.journal == far.journal, *calls

    every = Counter(map(kind, every_call.pairs()))
    found = Counter(map(kind, every_call.kinds_of_pairs()))
    # Calls that not every journal receives form additional kinds.
    on_all = {name: count for name, count in every.items() if count % 3 == 0}
    assert len(on_all) > 0.8 * len(every)
    assert {name: found[name] for name in on_all} == {n: c // 3 for n, c in on_all.items()}
    assert len({point.journal for pair in every_call.kinds_of_pairs() for point in pair}) == 3


@pytest.mark.planted
def test_a_planted_bug_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    planted.acknowledge_before_fsync(monkeypatch)
    assert "P1 at" in run([FaultPoint("jn1", "lose request", 0)]).failure

"""A mirror between clusters in memory, whose every command is interrupted and then repeated.

The model is the description of the tree that each side must have.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import replace

import hypothesis
import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from hdfsd.mirror import pairing
from hdfsd.mirror.rounds import Rounds
from hdfsd.mirror.service import Service
from hdfsd.mirror.state import NeedsOperator
from hdfsd.mirror.target import RULES, snapshots_of
from tests.soak.seeds import FRESH_SEED
from tests.support.fakes.memory_clusters import MemoryClusters, memory_clusters
from tests.support.real.trees import change_at_random, contents, described, put

CUTS = st.integers(1, 40)
STEPS = st.lists(
    st.tuples(st.sampled_from(["catch_up", "lose_source", "intrude"]), CUTS, CUTS), max_size=4
)
NAMES = st.text("a .*%é\n", min_size=1, max_size=3).filter(lambda name: name.strip("."))


class Sites:
    def __init__(self, world: MemoryClusters, dice: random.Random) -> None:
        self.world, self.dice = world, dice
        self.source, self.target = world.place("hdfs://east/s"), world.place("hdfs://west/t")

    def once(self, *, discards: bool = False) -> None:
        rules = replace(RULES, workers=1)
        with pairing.paired(self.source, self.target, rules, print, discards=discards) as target:
            Service(Rounds(self.source, target), target).catch_up()

    def interrupted(self, cut: int, command: Callable[[], object]) -> None:
        before = described(self.source)
        with self.world.cut_after(cut):
            command()
        assert described(self.source) == before, "the source has changed"

    def catch_up(self, *cuts: int, discards: bool = False) -> None:
        for cut in cuts:
            change_at_random(self.source, self.dice, 12)
            self.interrupted(cut, lambda: self.once(discards=discards))
        wanted = described(self.source)
        self.once(discards=discards)
        assert described(self.target) == described(self.source) == wanted

    def lose_source(self, in_round: int, afterwards: int) -> None:
        """Promotes the target after half a round, and reverses the mirror."""
        complete = described(self.source)
        change_at_random(self.source, self.dice, 12)
        newest = described(self.source)
        self.interrupted(in_round, self.once)
        self.interrupted(afterwards, lambda: pairing.promote(self.target, print))
        pairing.promote(self.target, print)
        assert described(self.target) in (complete, newest)
        with pytest.raises(NeedsOperator, match="has been promoted"):
            self.once()
        self.source, self.target = self.target, self.source
        self.catch_up(afterwards, discards=True)

    def intrude(self, in_round: int, afterwards: int) -> None:
        """Writes into the target after half a round. The data must be named, and then kept."""
        change_at_random(self.source, self.dice, 12)
        self.interrupted(in_round, self.once)
        data = self.dice.randbytes(20)
        ordinary = [path for path in contents(self.target) if ".distcp." not in path]
        put(self.target, {self.dice.choice(["new", *ordinary]): data})
        with pytest.raises(NeedsOperator, match="someone has changed"):
            self.once()
        self.catch_up(afterwards, discards=True)
        kept = map(self.target.in_snapshot, snapshots_of(self.target))
        assert any(data in contents(snapshot).values() for snapshot in kept)


@pytest.mark.parametrize(
    ("examples", "drawn_from"), [(20, None), pytest.param(50, FRESH_SEED, marks=pytest.mark.soak)]
)
def test_success_means_equal_trees(examples: int, drawn_from: int | None) -> None:
    @hypothesis.seed(drawn_from)
    @settings(max_examples=examples, phases=[Phase.generate])
    @given(st.integers(0), st.sets(NAMES, min_size=1, max_size=3), CUTS, STEPS)
    def check(seed: int, names: set[str], cut: int, steps: list[tuple[str, int, int]]) -> None:
        with memory_clusters() as world:
            sites = Sites(world, random.Random(seed))
            put(sites.source, {f"{name}/{name}": name.encode() for name in names})
            sites.catch_up(cut)
            for step, *cuts in steps:
                getattr(sites, step)(*cuts)

    check()

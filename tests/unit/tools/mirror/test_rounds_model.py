"""A mirror between clusters in memory, whose every command is interrupted and then repeated.

The model is the description of the tree that each side must have. Some files are open, and only
their readers see the last write.
"""

from __future__ import annotations

import random
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any

import hypothesis
import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from hdfsd.base.errors import LinkError, RemoteFault
from hdfsd.client.new_file import NewFile
from hdfsd.tools.copying.places import Place
from hdfsd.tools.copying.replay import Replay
from hdfsd.tools.mirror import growing, pairing
from hdfsd.tools.mirror.growing import GrowingFiles
from hdfsd.tools.mirror.records import Records
from hdfsd.tools.mirror.rounds import Rounds
from hdfsd.tools.mirror.service import Service
from hdfsd.tools.mirror.state import NeedsOperator
from hdfsd.tools.mirror.target import RULES, snapshots_of
from tests.soak.seeds import FRESH_SEED
from tests.support.fakes.memory_clusters import MemoryClusters, memory_clusters
from tests.support.real.trees import change_at_random, contents, described, put

CUTS = st.integers(1, 40)
KINDS = st.sampled_from(["catch_up", "lose_source", "intrude", "switch", "write_meanwhile"])
STEPS = st.lists(st.tuples(KINDS, CUTS, CUTS), max_size=4)
CAPTURE = "dfs.namenode.snapshot.capture.openfiles"
NAMES = st.text("a .*%é\n", min_size=1, max_size=3).filter(lambda name: name.strip("."))


class Sites:
    def __init__(self, world: MemoryClusters, dice: random.Random) -> None:
        self.world, self.dice = world, dice
        self.source, self.target = world.place("hdfs://east/s"), world.place("hdfs://west/t")
        self.writers: list[Any] = []

    def change(self) -> None:
        change_at_random(self.source, self.dice, 12)
        for _ in range(6):
            self.write(self.dice.choice(["create", "append", "rewrite", "write", "write", "close"]))

    def write(self, kind: str) -> None:
        """Lets a writer take one step. Its file may be gone, or have another writer."""
        dice, hdfs = self.dice, self.source.hdfs
        new = (self.source / f"log{dice.randrange(1000)}").path
        old = dice.choice([one.path for _, one in self.source.walk()][1:] or [new])
        writer = dice.choice(self.writers) if self.writers else None
        with suppress(RemoteFault):
            if kind == "rename":
                return hdfs.move(old, new)
            if kind == "close" and writer:
                self.writers.remove(writer)
                return writer.complete()
            if kind == "rewrite":
                hdfs.truncate(old, 0)
            if kind != "write" or writer is None:
                creates = kind == "create"
                writer = hdfs.create(new, NewFile(1, 0o644, 0o644)) if creates else hdfs.reopen(old)
                self.writers.append(writer)
            writer.write(dice.randbytes(dice.choice([5, 5, 10])))
        return None

    def reverse(self) -> None:
        self.source, self.target, self.writers = self.target, self.source, []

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
            self.change()
            self.interrupted(cut, lambda: self.once(discards=discards))
        wanted = described(self.source)
        self.once(discards=discards)
        assert described(self.target) == described(self.source) == wanted, "the trees differ"

    def lose_source(self, in_round: int, afterwards: int) -> None:
        """Promotes the target after half a round, and reverses the mirror."""
        complete = described(self.source)
        self.change()
        newest = described(self.source)
        self.interrupted(in_round, self.once)
        self.interrupted(afterwards, lambda: pairing.promote(self.target, print))
        pairing.promote(self.target, print)
        assert described(self.target) in (complete, newest)
        with pytest.raises(NeedsOperator, match="has been promoted"):
            self.once()
        abandoned = set(contents(self.source).values())
        self.reverse()
        self.catch_up(afterwards, discards=True)
        assert abandoned <= _saved(self.target), "the way back has lost bytes"

    def switch(self, in_round: int, afterwards: int) -> None:
        """Changes the direction as planned, without closing the files of the stopped writers."""
        self.catch_up(in_round)
        wanted = described(self.source)
        pairing.promote(self.target, print)
        assert described(self.target) == wanted
        self.reverse()
        self.catch_up(afterwards)

    def write_meanwhile(self, rarity: int, afterwards: int) -> None:
        """Lets the writers go on during a round, which must get all that they had flushed."""
        self.change()
        flushed, turn = contents(self.source).values(), threading.Lock()

        def interfere(*_: object) -> None:
            if not self.dice.randrange(rarity + 10) and turn.acquire(blocking=False):
                self.write(self.dice.choice(["append", "write", "close", "rename"]))
                turn.release()

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(self.world, "before_call", interfere)
            self.once()
        copies = contents(self.target).values()
        is_whole = all(any(copy.startswith(data) for copy in copies) for data in flushed)
        assert is_whole, "flushed bytes are missing"
        self.catch_up(afterwards)

    def intrude(self, in_round: int, afterwards: int) -> None:
        """Writes into the target after half a round. The data must be named, and then kept."""
        self.change()
        self.interrupted(in_round, self.once)
        data = self.dice.randbytes(20)
        ordinary = [path for path in contents(self.target) if ".distcp." not in path]
        put(self.target, {self.dice.choice(["new", *ordinary]): data})
        with pytest.raises(NeedsOperator, match="someone has changed"):
            self.once()
        self.catch_up(afterwards, discards=True)
        assert data in _saved(self.target)


def _saved(side: Place) -> set[bytes]:
    states = [side, *map(side.in_snapshot, snapshots_of(side))]
    return {data for state in states for data in contents(state).values()}


def search(examples: int, drawn_from: int | None, kinds: Any = STEPS) -> None:
    @hypothesis.seed(drawn_from)
    @settings(max_examples=examples, phases=[Phase.generate], report_multiple_bugs=False)
    @given(st.integers(0), st.sets(NAMES, min_size=1, max_size=3), CUTS, kinds)
    def check(seed: int, names: set[str], cut: int, steps: list[tuple[str, int, int]]) -> None:
        dice = random.Random(seed)
        with memory_clusters({CAPTURE: dice.choice(["true", "false"])}) as world:
            sites = Sites(world, dice)
            put(sites.source, {f"{name}/{name}": name.encode() for name in names})
            sites.catch_up(cut)
            for step, *cuts in steps:
                getattr(sites, step)(*cuts)

    check()


@pytest.mark.parametrize(
    ("examples", "drawn_from"), [(20, None), pytest.param(50, FRESH_SEED, marks=pytest.mark.soak)]
)
def test_success_means_equal_trees(examples: int, drawn_from: int | None) -> None:
    search(examples, drawn_from)


BUGS: dict[str, tuple[object, str, object, str, str]] = {
    "copies only snapshots": (GrowingFiles, "has", lambda *_: False, "catch_up", "trees differ"),
    "loses renamed files": (
        growing,
        "real_place",
        lambda place: place,
        "write_meanwhile",
        "missing",
    ),
}


@pytest.mark.soak
@pytest.mark.planted
@pytest.mark.parametrize("bug", BUGS)
def test_the_model_finds_a_planted_bug(monkeypatch: pytest.MonkeyPatch, bug: str) -> None:
    owner, name, member, kind, complaint = BUGS[bug]
    monkeypatch.setattr(owner, name, member)
    with pytest.raises(AssertionError, match=complaint):
        search(300, None, st.tuples(st.just(kind), CUTS, CUTS).map(lambda step: [step]))


@pytest.mark.parametrize("captures", ["true", "false"])
@pytest.mark.parametrize("is_closed", [True, False])
def test_the_way_back_names_bytes_that_were_never_mirrored(captures: str, is_closed: bool) -> None:
    """Both sides add as many bytes to the file, and its time stays the same."""
    with memory_clusters({CAPTURE: captures}) as world:
        sites = Sites(world, random.Random(0))
        east: Any = sites.source.hdfs.create("/s/log", NewFile(1, 0o644, 0o644))
        east.write(b"both ")
        sites.once()
        east.write(b"east")
        if is_closed:
            east.complete()
        pairing.promote(sites.target, print)
        sites.target.hdfs.reopen("/t/log").write(b"west")
        sites.reverse()
        with pytest.raises(NeedsOperator, match="--discard-changes"):
            sites.once()
        sites.once(discards=True)
        (kept,) = (name for name in snapshots_of(sites.target) if name.startswith("discarded"))
        assert contents(sites.target.in_snapshot(kept)) == {"log": b"both east"}
        assert contents(sites.target) == {"log": b"both west"}


def test_a_round_of_the_last_release_is_continued(monkeypatch: pytest.MonkeyPatch) -> None:
    """It has parked a directory at the top, and has listed its open files without their ids."""

    def save_paths(records: Records, snapshot: str, files: dict[str, int]) -> None:
        records._write(f"open-in-{snapshot}", sorted(files))

    def stop(replay: Replay) -> None:
        raise LinkError("killed")

    with memory_clusters() as world:
        sites = Sites(world, random.Random(0))
        put(sites.source, {"old/f": b"moved"})
        sites.source.hdfs.create("/s/log", NewFile(1, 0o644, 0o644)).write(b"flushed")
        with monkeypatch.context() as patch:
            patch.setattr(Records, "save_open_files", save_paths)
            sites.once()
            sites.source.hdfs.move("/s/old", "/s/new")
            patch.setattr(Replay, "_parking", lambda self, place: self._target)
            patch.setattr(Replay, "attach", stop)
            with pytest.raises(LinkError):
                sites.once()
        sites.once()
        assert contents(sites.target) == {"new/f": b"moved", "log": b"flushed"}

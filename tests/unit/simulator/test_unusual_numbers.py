"""The simulator draws zero and negative values, except in seeds that are remembered."""

from __future__ import annotations

from pathlib import Path

from simulator.ports.randomness import SimDice
from simulator.unusual_numbers import FIRST_SEED, unusual_numbers


def test_later_seeds_draw_values_for_keys_that_are_free() -> None:
    taken = ["dfs.content-summary.limit"]
    seeds = range(FIRST_SEED, FIRST_SEED + 100)
    drawn = [unusual_numbers(taken, seed, SimDice(str(seed))) for seed in seeds]
    assert {one.get("dfs.ls.limit") for one in drawn} == {None, "0", "-1", "-1000"}
    assert not any(taken[0] in one for one in drawn)


def test_remembered_seeds_draw_none() -> None:
    table = Path(__file__).parents[2] / "sim/finding_seeds.tsv"
    # The directory world has no configuration, so its seeds may have any size.
    lines = [one for one in table.read_text().splitlines() if not one.startswith("test_directory_")]
    seeds = {int(line.rpartition("\t")[2]) for line in lines}
    assert not any(unusual_numbers((), seed, SimDice(str(seed))) for seed in seeds)

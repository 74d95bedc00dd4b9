"""Searches the seeds for one that finds a planted bug, and remembers that seed.

Most changes of the product change what a seed does. A test then searches again, which can take
minutes. With `HDFSD_REMEMBER_SEEDS=1` it records the seed that it finds for later runs.

The gate runs each remembered seed without its bug. That seed fails if the bug becomes real.
"""

from __future__ import annotations

import fcntl
import os
import re
from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path

import pytest

from simulator.seed_result import SeedResult

TABLE = Path(__file__).with_name("finding_seeds.tsv")
"""Each line has the name of a test and the seed that found its bug."""
REMEMBER = "HDFSD_REMEMBER_SEEDS"
Plant = Callable[[pytest.MonkeyPatch], None]
RunSeed = Callable[[int], SeedResult]
FindBug = Callable[[Plant, RunSeed, Iterable[int], str], None]
"""The fixture `find_bug`, which is one of the next two functions."""

_held: set[tuple[object, ...]] = set()
"""The runs that this process has seen hold. Many bugs are found by the same run."""


def find_planted(plant: Plant, run_seed: RunSeed, seeds: Iterable[int], found: str) -> None:
    with pytest.MonkeyPatch.context() as patch:
        plant(patch)
        must_be_found(run_seed, seeds, found)


def hold_unplanted(plant: Plant, run_seed: RunSeed, seeds: Iterable[int], found: str) -> None:
    """Fails unless the bug can still be planted, and the real code passes the remembered seed."""
    with pytest.MonkeyPatch.context() as patch:
        plant(patch)
    seed = _seeds_in(TABLE.read_text()).get(_test_name())
    assert seed is not None, (
        f"{TABLE.name} has no seed for this bug: run the test with {REMEMBER}=1"
    )
    run = partial(run_seed, seed)
    file = _test_name().partition("::")[0]  # The fixtures of a file may change its runs.
    if (key := (file, run.func, repr((run.args, run.keywords)))) not in _held:
        failure = run().failure
        assert not failure, f"seed {seed}: {failure}"
        _held.add(key)


def _test_name() -> str:
    """Returns the name of the running test without the parameter of `find_bug`."""
    name = os.environ["PYTEST_CURRENT_TEST"].removesuffix(" (call)").removeprefix("tests/sim/")
    return re.sub(r"\[(un)?planted-?", "[", name).removesuffix("[]")


def must_be_found(run_seed: RunSeed, seeds: Iterable[int], found: str) -> None:
    """Fails unless one of the seeds fails, and the first failure matches `found`."""
    known = _seeds_in(TABLE.read_text()).get(test := _test_name())
    for seed in chain(() if known is None else (known,), seeds):
        if failure := run_seed(seed).failure:
            assert re.search(found, failure), f"seed {seed}: {failure}"
            if os.environ.get(REMEMBER):
                _remember(test, seed)
            return
    pytest.fail("no seed found it")


def must_reach(run_seed: RunSeed, seeds: Iterable[int], *kinds: str) -> None:
    """Fails unless one of the seeds has events of all these kinds, and none up to it fails."""

    def run(seed: int) -> SeedResult:
        result = run_seed(seed)
        assert not result.failure, f"seed {seed}: {result.failure}"
        return replace(result, failure="reached") if all(map(result.counts.get, kinds)) else result

    must_be_found(run, seeds, "reached")


def _seeds_in(text: str) -> dict[str, int]:
    return {test: int(seed) for test, seed in (line.split("\t") for line in text.splitlines())}


def _remember(test: str, seed: int) -> None:
    with TABLE.open("r+") as table:
        fcntl.flock(table, fcntl.LOCK_EX)
        seeds = _seeds_in(table.read()) | {test: seed}
        table.seek(0)
        table.writelines(f"{name}\t{number}\n" for name, number in sorted(seeds.items()))
        table.truncate()

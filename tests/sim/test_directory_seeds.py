"""New seeds for the directory world, and planted bugs that they must find."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.ports.shared_files import Refresh, Rename, Step
from hdfsd.journal.shared_dir import recovery as directory_recovery
from hdfsd.journal.shared_dir.writer import DirectoryJournal
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from simulator.worlds.directory_seeds import FAULTS, DirectoryRun, draw, run_seed
from tests.sim import planted
from tests.sim.bug_search import FindBug

pytestmark = pytest.mark.sim


@pytest.mark.soak
def test_fresh_seeds() -> None:
    results = [run_seed(seed) for seed in range(200_000, 200_200)]
    assert {result.seed: result.failure for result in results if result.failure} == {}
    for what, least in (("transactions", 2_000), ("recoveries", 500)):
        assert sum(result.counts[what] for result in results) > least


def test_same_seed_same_digest() -> None:
    assert run_seed(5).digest == run_seed(5).digest
    assert run_seed(5).digest != run_seed(6).digest


def test_every_fault_has_its_act() -> None:
    run = DirectoryRun(SimWorld("1"), draw(SimDice("1")), SimDice("1"))
    assert set(run.injectors) == set(FAULTS)


def acknowledge_without_looking(patch: pytest.MonkeyPatch) -> None:
    """A writer does not check whether another one has taken over."""

    async def run(self: Any, *steps: Step, after: Step | None = None) -> list[Any]:
        rest = [] if after is None else [after]
        found: list[Any] = await self._files.run(*steps, *rest)
        return found[: len(steps)]

    patch.setattr(DirectoryJournal, "_as_writer", run)


def trust_what_was_only_read(patch: pytest.MonkeyPatch) -> None:
    """A recovery finalizes a segment without making its last transactions durable."""

    def read(path: str, offset: int, data: bytes) -> Step:
        return Refresh(path)

    patch.setattr(directory_recovery, "Write", read)


def lose_what_was_moved_aside(patch: pytest.MonkeyPatch) -> None:
    """A recovery that hung moves another writer's new segment away for good."""
    patch.setattr(directory_recovery, "moved_aside", lambda names, last_txid: [])


def move_aside_in_one_step(patch: pytest.MonkeyPatch) -> None:
    """All recoveries rename to `.empty`, so a rename that hung replaces what another one moved."""

    async def move(current: str, shared: Any, as_writer: Any, empty: Any, token: str) -> None:
        path = empty.scanner.where
        await shared.run(Rename(path, f"{path}.empty", replaces=True))

    patch.setattr(directory_recovery, "_move_aside", move)


@pytest.mark.parametrize(
    ("plant", "seeds", "found"),
    [
        (acknowledge_without_looking, range(100), r"P1"),
        (trust_what_was_only_read, range(1000), r"P1"),
        (lose_what_was_moved_aside, range(20_000), r"liveness"),
        (move_aside_in_one_step, range(188_597_000, 188_617_000), r"liveness"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(
    find_bug: FindBug, plant: planted.Plant, seeds: range, found: str
) -> None:
    find_bug(plant, run_seed, seeds, found)

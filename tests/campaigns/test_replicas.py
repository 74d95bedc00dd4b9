"""Runs fixed seeds of the campaign of the block layer, and lets it find planted bugs."""

from __future__ import annotations

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.namenode.blocks import reconcile
from hdfsd.namenode.blocks.datanodes import Scan, Storage
from hdfsd.namenode.blocks.repair.surplus import Surplus
from tests.campaigns.run import failure_of
from tests.sim.bug_search import FindBug

pytestmark = pytest.mark.sim
SEEDS_PER_TEST = 18


@pytest.mark.soak
def test_seeds_pass() -> None:
    seeds = range(SEEDS_PER_TEST)
    assert not [failure for seed in seeds if (failure := failure_of("replicas", seed))]


def test_the_slowest_search_for_misplaced_blocks_gets_its_time() -> None:
    assert not failure_of("replicas", 438957809)


def _result_of(seed: int) -> Any:
    return SimpleNamespace(failure=failure_of("replicas", seed))


def report_outlasts_its_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    """This is the fault of 0.6.0: a full report continues after its disk has failed."""
    may_continue = reconcile._may_continue

    def careless(storage: Storage, scan: Scan) -> bool:
        scan.has_failed = False
        return may_continue(storage, scan)

    monkeypatch.setattr(reconcile, "_may_continue", careless)


def batch_deletes_unchecked(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Surplus, "check", lambda self, node, rows, deletions: (rows >= 0, rows < 0))


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (report_outlasts_its_disk, "has got a replica"),
        (batch_deletes_unchecked, "must delete"),
    ],
)
def test_a_planted_bug_is_found(
    find_bug: FindBug, plant: Callable[[pytest.MonkeyPatch], None], found: str
) -> None:
    find_bug(plant, _result_of, range(400), found)

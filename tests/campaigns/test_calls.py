"""The campaign of client calls holds for fixed seeds, and finds each planted bug."""

from __future__ import annotations

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.namenode.namespace.query import snapshot_changes, status
from hdfsd.namenode.namespace.state import batch_freeing, removal
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.state.state import NameNodeState
from tests.campaigns import run
from tests.campaigns.calls import seeds
from tests.sim.bug_search import FindBug

pytestmark = pytest.mark.sim


@pytest.mark.soak
def test_seeds_hold() -> None:
    for seed in range(8):
        run.run_seed("calls", seed)


def test_a_snapshot_may_share_a_truncating_file_of_a_deleted_directory() -> None:
    seeds.run_seed(973374026, drill_share=0)


def _result_of(seed: int) -> Any:
    return SimpleNamespace(failure=run.failure_of("calls", seed))


def index_with_a_missing_parent(patch: pytest.MonkeyPatch) -> None:
    """This is the fault of 0.6.0: a batch takes NO_ROW for a directory that has become empty."""
    free_deleted = batch_freeing._free_deleted

    def planted(ns: Any, *others: Any) -> list[int]:
        had_tops = NO_ROW in ns.snapshots.deleted_children
        emptied = free_deleted(ns, *others)
        return emptied + [NO_ROW] * (had_tops and NO_ROW not in ns.snapshots.deleted_children)

    patch.setattr(batch_freeing, "_free_deleted", planted)


def forget_the_blocks_of_later_steps(patch: pytest.MonkeyPatch) -> None:
    def planted(state: NameNodeState) -> None:
        if removal.is_waiting(state.namespace):
            removal.step(state.namespace, removal.Freed())
        else:
            state.blocks.edits.remove_unowned()

    patch.setattr(NameNodeState, "_free_next", planted)


def keep_rows_across_a_pause(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(snapshot_changes.Search, "_valid", lambda _, pair: pair)


def count_before_the_cleanup(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(status, "count_depends_on_cleanup", lambda *_: False)


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (index_with_a_missing_parent, "names no row|KeyError"),
        (forget_the_blocks_of_later_steps, "no path leads to|blk_"),
        (keep_rows_across_a_pause, "getSnapshotDiffReport"),
        (count_before_the_cleanup, "getContentSummary"),
    ],
)
def test_a_planted_bug_is_found(
    plant: Callable[[pytest.MonkeyPatch], None], found: str, find_bug: FindBug
) -> None:
    find_bug(plant, _result_of, range(400), found)

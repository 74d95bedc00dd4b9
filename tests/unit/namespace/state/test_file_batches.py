"""Counting files in batches gives the same summaries as counting them one by one."""

from __future__ import annotations

import pytest

from hdfsd.namespace.checks.resolve import resolve
from hdfsd.namespace.query import tree_counts
from tests.support.steps import finished
from tests.support.varied_files import VariedWalk


@pytest.mark.parametrize("seed", range(12))
def test_batches_count_like_single_files(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    walk = VariedWalk(seed)

    def summary(path: str, batches: int) -> list[object]:
        monkeypatch.setattr(tree_counts, "_BATCHES_PER_STEP", batches)
        at = resolve(walk.ns, None, path, reading=True)
        parts = finished(tree_counts.count(walk.ns, None, at))
        return [getattr(counts, name) for counts in parts for name in counts.__slots__]

    for _ in range(5):
        for _ in range(30):
            walk.step()
        for path in ("/", *(f"{root}/.snapshot/{name}" for root, name in walk.snapshots)):
            assert summary(path, 10**9) == summary(path, 1)

"""SnapshotManager compared with a model that copies the whole tree: their content, and that the
namespace keeps nothing else for them."""

from __future__ import annotations

import pytest

from hdfsd.journal.editlog import ops
from tests.soak.seeds import soak_after
from tests.support.random_snapshots import Walk


@pytest.mark.slow
@pytest.mark.parametrize("seed", soak_after(range(40), 12))
def test_snapshots_show_what_was(seed: int) -> None:
    walk = Walk(seed)
    with walk.operations_in_failures():
        for _ in range(120):
            walk.step()
            walk.check()
    for root, name in sorted(walk.snapshots):
        walk.apply(ops.DeleteSnapshotOp(root, name, walk.later()))
        walk.find(root).mtime_ms = walk.now_ms
        del walk.snapshots[root, name]
        walk.check()
    assert not walk.ns.snapshots.versions
    assert not walk.ns.snapshots.renamed_from

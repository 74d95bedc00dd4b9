"""Freeing inodes in batches leaves the same namespace and blocks as freeing them one by one."""

from __future__ import annotations

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import OFF
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.save import ImageHeader, save
from hdfsd.namenode.namespace.apply import apply, free_next
from hdfsd.namenode.namespace.state import removal, usage
from hdfsd.namenode.namespace.state.tables.inode import ROOT, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.support.random_snapshots import apply_effects
from tests.support.sizes import SetSizes
from tests.support.usage_from_scratch import check_usage
from tests.support.varied_files import VariedWalk


def states(edits: list[ops.EditOp], step: int) -> list[object]:
    """Applies the edits, and describes the namespace from time to time. Deletions may overlap."""
    ns = Namespace(Limits(deletion_step=step), Permission("alice", "staff", 0o755), 0)
    held: dict[int, int] = {}
    found: list[object] = []
    for number, op in enumerate(edits, 1):
        apply_effects(apply(ns, op), held)
        if number % 50 == 0 or number > len(edits) - 5:
            while removal.is_waiting(ns):
                apply_effects(free_next(ns), held)
            check_usage(ns)
            found += [b"".join(save(ns, ImageHeader(1, TxId(0)))), dict(held), ns.blocks.total]
            found += [usage.below(ns, ROOT), ns.inode_count, ns.extra_rows]
            found += [len(ns.acls), len(ns.xattrs), ns.blocks.used_capacity]
    return found


@pytest.mark.parametrize("seed", range(12))
@pytest.mark.slow
def test_batches_free_like_single_files(seed: int, set_sizes: SetSizes) -> None:
    walk = VariedWalk(seed)
    for _ in range(150 if seed < 8 else 40):
        walk.step()
        for _ in range(
            0 if seed < 8 else 5
        ):  # These trees have fewer renames, so more fit a batch.
            walk.dice.choice((walk.step_mkdir, walk.step_create))()
    for _ in range(20):
        walk.step_delete()
    while walk.snapshots:
        walk.step_delete_snapshot()
    set_sizes(freeing_batch_from=OFF)
    singly = states(walk.ops, 1000)
    set_sizes(freeing_batch_from=1)
    assert states(walk.ops, (15, 1000)[seed % 2]) == singly

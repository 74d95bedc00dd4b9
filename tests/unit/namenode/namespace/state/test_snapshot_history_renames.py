"""A rename during the cleanup of a deleted snapshot changes no other snapshot."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply, free_next
from hdfsd.namenode.namespace.state import removal
from tests.support.contradictions import view_of
from tests.support.usage_images import Planted


@pytest.mark.parametrize("steps", range(6))
def test_an_older_snapshot_keeps_the_name_while_freed_rows_are_reused(steps: int) -> None:
    tree = Planted()
    ns = tree.ns
    tree.write("/d/m", 5)
    tree.snapshot("/d", "older")
    for name in "abcde":
        tree.write(f"/d/{name}", 5)
    tree.snapshot("/d", "deleted")
    for name in "abcde":
        tree.delete(f"/d/{name}")
    ns.limits = replace(ns.limits, deletion_step=1)
    apply(ns, ops.DeleteSnapshotOp("/d", "deleted", 1))
    for _ in range(steps):
        free_next(ns)
    for number in range(10):
        tree.mkdirs(f"/z{number}")
    tree.rename("/d/m", "/moved")
    while removal.is_waiting(ns):
        free_next(ns)
    assert [path for snapshot_id, path in view_of(ns) if snapshot_id == 0] == [b"", b"/m"]

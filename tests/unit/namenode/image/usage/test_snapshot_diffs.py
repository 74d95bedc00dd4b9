"""The states of inodes in snapshots, against the model of a random walk."""

from __future__ import annotations

import pytest

from hdfsd.namenode.image.usage.snapshot_diffs import SnapshotDiffs
from tests.support.random_snapshots import Walk
from tests.support.usage_images import image_of, table_of


@pytest.mark.parametrize("seed", range(10))
def test_each_snapshot_is_that_of_the_model(seed: int) -> None:
    walk = Walk(seed)
    for _ in range(150):
        walk.step()
    table = table_of(image_of(walk.ns))
    diffs = SnapshotDiffs(table)
    assert walk.snapshots
    for (root, name), tree in walk.snapshots.items():
        snapshot_id = walk.ns.snapshots.directories[walk.ns.lookup(root)].named(name).snapshot_id
        for _, node in tree.walk():
            (row,) = table.rows_of([node.inode_id]).tolist()
            if node.children is None:
                length = sum(block.num_bytes for block in node.blocks)
                assert diffs.file_at(row, snapshot_id) == (length, length * node.replication)
            else:
                rows, left = diffs.children_at(row, snapshot_id)
                found = [*table.ids[rows], *table.ids[diffs.referred[left]]]
                assert sorted(found) == sorted(one.inode_id for one in node.children.values())

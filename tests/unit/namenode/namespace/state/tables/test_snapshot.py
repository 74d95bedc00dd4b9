"""Snapshot records: which version a snapshot shows, and which rows belong to one inode."""

from __future__ import annotations

import pytest

from hdfsd.namenode.namespace.state.tables.snapshot import (
    Snapshot,
    SnapshotManager,
    SnapshottableDirectory,
)


def test_snapshots_of_a_directory_by_name() -> None:
    directory = SnapshottableDirectory(5, [Snapshot(1, "b"), Snapshot(4, "a")])
    assert directory.named("a") == Snapshot(4, "a")
    assert directory.named("c") is None


@pytest.mark.parametrize(("snapshot_id", "row"), [(0, 10), (3, 10), (4, 11), (7, 11), (8, 2)])
def test_a_version_represents_all_snapshots_after_the_previous_one(
    snapshot_id: int, row: int
) -> None:
    snapshots = SnapshotManager()
    snapshots.versions[2] = ((3, 10), (7, 11))
    assert snapshots.version_at(2, snapshot_id) == row
    assert snapshots.version_at(5, snapshot_id) == 5, "unchanged: it stands for itself"


def test_rows_of_one_inode() -> None:
    snapshots = SnapshotManager()
    snapshots.renamed_from.update({1: 2, 2: 3})
    snapshots.renamed_to.update({3: 2, 2: 1})
    assert [snapshots.earlier_rows(row) for row in (1, 2, 3)] == [[1, 2, 3], [2, 3], [3]]
    assert [snapshots.all_rows(row) for row in (1, 2, 3)] == [[1, 2, 3]] * 3


def test_the_root_is_there_without_room() -> None:
    snapshots = SnapshotManager()
    snapshots.directories.update({0: SnapshottableDirectory(0), 7: SnapshottableDirectory(9)})
    assert [row for row, _ in snapshots.snapshottable()] == [7]

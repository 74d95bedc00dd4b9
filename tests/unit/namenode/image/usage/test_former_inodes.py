"""Where deleted and renamed inodes count. test_totals compares random cases with the NameNode."""

from __future__ import annotations

from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.usage.former_inodes import former_inodes
from hdfsd.namenode.image.usage.snapshot_diffs import SnapshotDiffs
from tests.support.usage_images import Planted, table_of


def entries(planted: Planted) -> list[tuple[bytes, int, bytes, bytes | None]]:
    """Returns the name and space of each entry, and the names of its holder and its end."""
    table = table_of(planted.image())
    found, names = former_inodes(table, SnapshotDiffs(table)), [*table.names, None]
    return [
        (table.inode(row).name, space, names[holder], names[end])
        for row, space, holder, end in zip(found.rows, found.spaces, found.holders, found.ends)
    ]


def test_a_deleted_tree_counts_at_the_nearest_directory_that_exists() -> None:
    planted = Planted()
    planted.write("/d/kept/gone/f", 10)
    planted.snapshot("/d", "s")
    planted.delete("/d/kept/gone/f")
    planted.delete("/d/kept/gone")
    assert entries(planted) == [(b"gone", 0, b"kept", None), (b"f", 30, b"kept", None)]


def test_a_renamed_file_counts_up_to_the_directory_that_still_has_it() -> None:
    planted = Planted()
    planted.write("/d/a/f", 10)
    planted.snapshot("/d", "s")
    planted.rename("/d/a/f", "/d/b/f")
    assert entries(planted) == [(b"f", 30, b"a", b"d")]


def test_the_newer_of_two_places_wins_where_they_meet() -> None:
    planted = Planted()
    planted.write("/d/a/f", 10)
    planted.snapshot("/d", "old")
    planted.rename("/d/a/f", "/d/b/f")
    planted.apply(ops.SetReplicationOp("/d/b/f", 1))
    planted.snapshot("/d", "new")
    planted.delete("/d/b/f")
    assert entries(planted) == [(b"f", 30, b"b", None), (b"f", 30, b"a", b"d")]

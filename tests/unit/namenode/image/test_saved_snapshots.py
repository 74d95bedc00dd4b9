"""Past versions as an image stores them: truncated blocks, differences, and times of moves."""

from __future__ import annotations

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.namenode.image import saved_snapshots
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT
from tests.support.snapshot_tree import FIRST, Tree


def block(number: int, size: int) -> Block:
    return Block(BlockId(number), size, GenStamp(1001))


@pytest.mark.parametrize(
    ("size", "kept"),
    [
        (0, []),
        (1, [(1, 1)]),
        (10, [(1, 10)]),
        (11, [(1, 10), (2, 1)]),
        (15, [(1, 10), (2, 5)]),
        (99, [(1, 10), (2, 5)]),
    ],
)
def test_blocks_are_cut_to_a_size(size: int, kept: list[tuple[int, int]]) -> None:
    found = saved_snapshots.cut([block(1, 10), block(2, 5)], size)
    assert [(b.block_id, b.num_bytes) for b in found] == kept


def test_a_difference_is_of_rows_and_not_of_names() -> None:
    assert saved_snapshots.difference([1, 2, 3], [2, 4, 3]) == ([4], [1])


def test_all_rows_are_by_id_and_have_what_was_deleted() -> None:
    tree = Tree("/a", "/a/x", "/a/y", "/b")
    tree.snapshot("/a")
    tree.delete("/a/x")
    rows = list(saved_snapshots.all_rows(tree.ns))
    assert [tree.ns.ids[row] for row in rows][1:] == [FIRST + i for i in range(4)]
    gone = tree.ns.snapshots.deleted_inodes[FIRST + 1]
    assert tree.ns.names[saved_snapshots.last_state(tree.ns, gone)] == b"x"


def test_what_was_moved_out_does_not_end_with_its_directory() -> None:
    tree = Tree("/a", "/a/d", "/a/d/x", "/a/d/y", "/b")
    tree.snapshot("/a")
    tree.move("/a/d/x", "/b/x")
    gone = tree.delete("/a/d")
    children = saved_snapshots.last_children(tree.ns, gone)
    assert [tree.ns.names[row] for row in children] == [b"y"]
    # The move is the directory's only change, but it still needs a difference.
    assert len(saved_snapshots.all_versions(tree.ns, gone)) == 1


def test_what_is_deleted_unchanged_needs_no_difference() -> None:
    tree = Tree("/a", "/a/x")
    tree.snapshot("/a")
    assert saved_snapshots.all_versions(tree.ns, tree.delete("/a/x")) == []


def test_a_move_into_no_snapshots() -> None:
    tree = Tree("/a", "/a/x", "/b")
    tree.snapshot("/a")
    assert saved_snapshots.destination_snapshot(tree.ns, tree.move("/a/x", "/b/x")) == CURRENT


def test_a_move_between_snapshots_of_its_destination() -> None:
    tree = Tree("/a", "/a/x", "/b")
    tree.snapshot("/a")
    tree.snapshot("/b")
    row = tree.move("/a/x", "/b/x")
    assert saved_snapshots.destination_snapshot(tree.ns, row) == 1
    tree.snapshot("/b")
    tree.mkdir("/b/more")
    assert saved_snapshots.destination_snapshot(tree.ns, row) == 1


def test_a_move_into_a_directory_that_no_snapshot_has() -> None:
    tree = Tree("/a", "/a/x", "/b")
    tree.snapshot("/a")
    tree.snapshot("/b")
    tree.mkdir("/b/new")
    row = tree.move("/a/x", "/b/new/x")
    # Only the path shows when the move happened: later changes must not go to that snapshot.
    assert saved_snapshots.destination_snapshot(tree.ns, row) == 1
    tree.snapshot("/b")
    assert saved_snapshots.destination_snapshot(tree.ns, row) == CURRENT


def test_a_deleted_place_has_the_snapshot_before_it() -> None:
    tree = Tree("/a", "/a/x", "/b")
    tree.snapshot("/a")
    tree.snapshot("/b")
    tree.move("/a/x", "/b/x")
    tree.snapshot("/b")
    gone = tree.delete("/b/x")
    assert saved_snapshots.destination_snapshot(tree.ns, gone) == 1


def test_blocks_that_grew_are_saved_with_their_current_length() -> None:
    tree = Tree("/a")
    tree.create("/a/f", block(7, 60))
    tree.snapshot("/a")
    grown = Block(BlockId(7), 90, GenStamp(1002))
    tree.append("/a/f", grown)
    assert tree.ns.blocks_of(InodeId(FIRST + 1)) == (grown,)
    gone = tree.delete("/a/f")
    assert saved_snapshots.last_blocks(tree.ns, gone) == (grown,)
    [(_, past, _)] = saved_snapshots.all_versions(tree.ns, gone)
    assert tree.ns.blocks.length(past) == 60

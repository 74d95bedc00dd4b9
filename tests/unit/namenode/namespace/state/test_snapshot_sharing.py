"""Stored edits give the same snapshots, whatever keys the process that replays them has."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state.snapshot_sharing import is_choice_unknown, ops_before_snapshot
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace

SHARING, KEEPING = Limits(skip_access_times=True), Limits(capture_open_files=True)
OWNER = ops.PermissionStatus("ann", "staff", 0o755)
KEPT, SHARED = (100, 1), (300, 2)


def blocks(length: int) -> tuple[Block, ...]:
    return (Block(BlockId(1 << 30), length, GenStamp(1001)),)


OPENING = [
    ops.MkdirOp(InodeId(16386), "/d", 1, 1, OWNER),
    ops.AllowSnapshotOp("/d"),
    ops.AddOp(
        InodeId(16387), "/d/open", 1, 1, 1, 1000, blocks(100), OWNER, (), (), "c", "m", False, 0, 0
    ),
    ops.MkdirOp(InodeId(16388), "/d/read", 1, 1, OWNER),
    ops.TimesOp("/d/read", 1, 1),
]
CHANGES = [ops.UpdateBlocksOp("/d/open", blocks(300)), ops.TimesOp("/d/read", -1, 2)]


def replayed(limits: Limits, edits: list[ops.EditOp]) -> Namespace:
    ns = Namespace(limits, Permission("ann", "staff", 0o755), 0)
    for op in edits:
        apply(ns, op)
    return ns


def with_snapshot(limits: Limits, edits: list[ops.EditOp], name: str) -> list[ops.EditOp]:
    """Appends the edits of a snapshot that a NameNode with these limits creates."""
    choice = ops_before_snapshot(replayed(limits, edits))
    return [*edits, *choice, ops.CreateSnapshotOp("/d", name, 5)]


def shown(limits: Limits, edits: list[ops.EditOp], name: str) -> tuple[int, int]:
    ns = replayed(limits, [*edits, *CHANGES])
    file, read = (query.file_status(ns, None, f"/d/.snapshot/{name}/{n}") for n in ("open", "read"))
    assert file is not None
    assert read is not None
    return file.length, read.access_time


def test_by_default_a_new_snapshot_grows_and_a_stored_one_does_not() -> None:
    assert shown(Limits(), with_snapshot(Limits(), OPENING, "s"), "s")[0] == 300
    assert shown(Limits(), [*OPENING, ops.CreateSnapshotOp("/d", "s", 5)], "s") == KEPT


def test_the_edits_of_a_release_that_ignored_the_keys_keep_their_snapshots() -> None:
    assert shown(SHARING, [*OPENING, ops.CreateSnapshotOp("/d", "s", 5)], "s") == KEPT


def test_the_edits_of_hadoop_follow_the_keys_on_request() -> None:
    edits = [*OPENING, ops.CreateSnapshotOp("/d", "s", 5)]
    assert shown(replace(SHARING, replays_like_hadoop=True), edits, "s") == SHARED
    assert shown(replace(KEEPING, replays_like_hadoop=True), edits, "s") == KEPT


@pytest.mark.parametrize("limits", [KEEPING, SHARING, replace(SHARING, replays_like_hadoop=True)])
def test_the_stored_choice_decides(limits: Limits) -> None:
    sharing = with_snapshot(SHARING, OPENING, "s")
    assert shown(limits, sharing, "s") == SHARED
    assert shown(limits, with_snapshot(KEEPING, sharing, "t"), "t") == KEPT


def test_a_snapshot_that_is_older_than_the_choice_does_not_change() -> None:
    edits = with_snapshot(SHARING, with_snapshot(KEEPING, OPENING, "old"), "new")
    assert shown(SHARING, edits, "old") == KEPT


def test_the_choice_is_unknown_only_for_snapshots_that_ignore_the_keys() -> None:
    edits = with_snapshot(KEEPING, OPENING, "s")
    assert is_choice_unknown(replayed(SHARING, edits))
    assert not is_choice_unknown(replayed(KEEPING, edits))
    assert not is_choice_unknown(replayed(SHARING, OPENING))
    assert not is_choice_unknown(replayed(SHARING, with_snapshot(SHARING, edits, "t")))


def test_only_a_new_choice_is_stored() -> None:
    assert ops_before_snapshot(replayed(KEEPING, OPENING)) == []
    assert ops_before_snapshot(replayed(SHARING, with_snapshot(SHARING, OPENING, "s"))) == []

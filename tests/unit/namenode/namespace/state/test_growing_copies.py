"""A snapshot gets the synced bytes of an open file, whatever happens to it before its close."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from hdfsd.base.ids import Block, BlockId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state.snapshot_sharing import ops_before_snapshot
from hdfsd.namenode.namespace.unfinished_blocks import ops_to_finish
from hdfsd.namenode.state.state import NameNodeState
from tests.support.fakes.small_namenode import HandlerRig
from tests.support.random_snapshots import OWNER
from tests.unit.namenode.namespace.test_unfinished_blocks import (
    BLOCK,
    RECOVERED,
    from_image,
    replay,
)

WHOLE = replace(BLOCK, num_bytes=100)
NEXT = Block(BlockId(BLOCK.block_id + 1), 0, BLOCK.gen_stamp)
RENAME = ops.RenameOp("/d/f", "/g", 3, bytes([ops.RENAME_NONE]))
CHMOD = ops.SetPermissionsOp("/d/f", 0o600)


def close(path: str, *blocks: Block) -> ops.CloseOp:
    return ops.CloseOp(0, path, 2, 4, 4, 100, blocks, OWNER)


def being_written(known: int = BLOCK.num_bytes) -> NameNodeState:
    """Returns a state in which the NameNode knows of so many bytes of the open file /d/f."""
    return replay(
        HandlerRig(active=False).state,
        ops.MkdirOp(16386, "/d", 1, 1, OWNER),
        ops.AllowSnapshotOp("/d"),
        ops.AddOp(16387, "/d/f", 2, 1, 1, 100, (), OWNER, (), (), "c", "m", False, 0, 0),
        ops.AddBlockOp("/d/f", (replace(BLOCK, num_bytes=0),)),
        ops.UpdateBlocksOp("/d/f", (replace(BLOCK, num_bytes=known),)),
        ops.SetGenstampV2Op(RECOVERED.gen_stamp),
    )


def snapshot(state: NameNodeState, name: str) -> NameNodeState:
    return replay(state, *ops_before_snapshot(state.namespace), ops.CreateSnapshotOp("/d", name, 2))


def length_in(state: NameNodeState, name: str) -> int:
    status = query.file_status(from_image(state).namespace, None, f"/d/.snapshot/{name}/f")
    assert status is not None
    return status.length


@pytest.mark.parametrize("known", [0, 50])
@pytest.mark.parametrize("restart", [from_image, lambda state: state])
@pytest.mark.parametrize(
    ("change", "end", "length"),
    [
        (ops.DeleteOp("/d/f", 3), ops_to_finish(BLOCK.block_id, RECOVERED), 70),
        (RENAME, [close("/g", RECOVERED)], 70),
        (RENAME, [ops.DeleteOp("/g", 3), *ops_to_finish(BLOCK.block_id, RECOVERED)], 70),
        (CHMOD, [close("/d/f", RECOVERED), ops.DeleteOp("/d/f", 5)], 70),
        (CHMOD, [ops.AddBlockOp("/d/f", (WHOLE, NEXT))], 100),
        (CHMOD, [ops.UpdateBlocksOp("/d/f", (WHOLE, NEXT))], 100),
    ],
)
def test_the_copy_gets_the_final_length_of_its_block(
    known: int,
    restart: Callable[[NameNodeState], NameNodeState],
    change: ops.EditOp,
    end: list[ops.EditOp],
    length: int,
) -> None:
    state = restart(replay(snapshot(being_written(known), "s"), change))
    assert length_in(replay(state, *end), "s") == length


@pytest.mark.parametrize("restart", [from_image, lambda state: state])
@pytest.mark.parametrize("recovered", [None, replace(RECOVERED, num_bytes=0)])
def test_a_deleted_file_loses_a_block_that_turns_out_empty(
    restart: Callable[[NameNodeState], NameNodeState], recovered: Block | None
) -> None:
    state = restart(replay(snapshot(being_written(0), "s"), ops.DeleteOp("/d/f", 3)))
    assert state.namespace.blocks.total == 1
    replay(state, *ops_to_finish(BLOCK.block_id, recovered))
    assert state.blocks.status.stored(BLOCK.block_id) is None
    assert (state.namespace.blocks.total, length_in(state, "s")) == (0, 0)


def test_a_later_append_changes_no_snapshot() -> None:
    state = replay(snapshot(being_written(), "open"), CHMOD, close("/d/f", RECOVERED))
    replay(snapshot(state, "closed"), ops.AppendOp("/d/f", "c", "m", False))
    replay(snapshot(state, "appending"), ops.DeleteOp("/d/f", 5))
    replay(state, *ops_to_finish(BLOCK.block_id, replace(RECOVERED, num_bytes=90)))
    assert [length_in(state, name) for name in ("open", "closed", "appending")] == [70, 70, 90]


def test_the_snapshot_of_an_earlier_release_keeps_its_length() -> None:
    state = replay(being_written(), ops.CreateSnapshotOp("/d", "s", 2), RENAME)
    assert length_in(replay(state, close("/g", RECOVERED)), "s") == BLOCK.num_bytes


def test_a_file_that_was_open_before_an_upgrade_grows_in_the_new_snapshots() -> None:
    state = snapshot(replay(being_written(), ops.CreateSnapshotOp("/d", "old", 2)), "new")
    replay(state, close("/d/f", RECOVERED))
    assert [length_in(state, name) for name in ("old", "new")] == [BLOCK.num_bytes, 70]


@pytest.mark.parametrize("known", [0, 50])
@pytest.mark.parametrize("changes", [(), (CHMOD,), (RENAME,), (ops.DeleteOp("/d/f", 3),)])
def test_readers_ask_the_datanodes_for_a_block_that_still_grows(
    known: int, changes: tuple[ops.EditOp, ...]
) -> None:
    state = replay(being_written(known), ops.CreateSnapshotOp("/d", "old", 2))
    namespace = from_image(replay(snapshot(state, "new"), *changes)).namespace
    old, new = (
        query.located_file(namespace, None, f"/d/.snapshot/{one}/f", 0) for one in ("old", "new")
    )
    assert (old.under_construction, old.length) == (False, known)
    assert (new.under_construction, new.last_open, new.length) == (True, True, 0)
    assert [block.block_id for block in new.blocks] == [BLOCK.block_id]

"""The last block of a file that is deleted while it is written is recovered for its snapshots."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp, TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state.tables.inode import ROOT
from hdfsd.namenode.namespace.unfinished_blocks import ops_to_finish
from hdfsd.namenode.state.state import NameNodeState
from simulator.ports.randomness import SimDice
from simulator.restart_checks import restarted, state_differences
from tests.support.fakes.small_namenode import HandlerRig
from tests.support.random_snapshots import OWNER

BLOCK = Block(BlockId(1 << 30), 50, GenStamp(1001))
RECOVERED = Block(BLOCK.block_id, 70, GenStamp(1003))


def replay(state: NameNodeState, *edits: ops.EditOp) -> NameNodeState:
    for op in edits:
        state.replay(op, TxId(state.applied_txid + 1), 0)
    return state


def from_image(state: NameNodeState) -> NameNodeState:
    image = b"".join(save(state.namespace, ImageHeader(7, state.applied_txid)))
    loaded = restarted(state, image, SimDice("restart"))
    assert state_differences(state, loaded) == ""
    return loaded


def in_snapshot() -> NameNodeState:
    """Returns a state in which a snapshot has the closed file /d/f."""
    return replay(
        HandlerRig(active=False).state,
        ops.MkdirOp(16386, "/d", 1, 1, OWNER),
        ops.AddOp(16387, "/d/f", 2, 1, 1, 100, (), OWNER, (), (), "c", "m", False, 0, 0),
        ops.CloseOp(0, "/d/f", 2, 1, 1, 100, (BLOCK,), OWNER),
        ops.SetGenstampV2Op(RECOVERED.gen_stamp),
        ops.AllowSnapshotOp("/d"),
        ops.CreateSnapshotOp("/d", "s", 2),
    )


def deleted_in_append() -> NameNodeState:
    return replay(in_snapshot(), ops.AppendOp("/d/f", "c", "m", False), ops.DeleteOp("/d/f", 3))


@pytest.mark.parametrize("start", [from_image, lambda state: state])
@pytest.mark.parametrize("result", [RECOVERED, None])
def test_the_block_is_unfinished_until_its_recovery_is_logged(
    start: Callable[[NameNodeState], NameNodeState], result: Block | None
) -> None:
    state = start(deleted_in_append())
    assert list(state.namespace.snapshots.unfinished_blocks) == [BLOCK.block_id]
    assert not state.blocks.status.is_complete(BLOCK.block_id)
    state = from_image(replay(state, *ops_to_finish(BLOCK.block_id, result)))
    assert state.blocks.status.is_complete(BLOCK.block_id)
    assert state.blocks.status.stored(BLOCK.block_id) == (result or BLOCK)
    assert not state.namespace.snapshots.unfinished_blocks
    assert ROOT not in state.namespace.xattrs


@pytest.mark.parametrize("start", [from_image, lambda state: state])
@pytest.mark.parametrize("renames", [(), (("/d/f", "/d/g"), ("/d/g", "/d/f"))])
def test_a_snapshot_promises_no_more_than_the_recovery_has_found(
    start: Callable[[NameNodeState], NameNodeState], renames: tuple[tuple[str, str], ...]
) -> None:
    state = replay(in_snapshot(), ops.AppendOp("/d/f", "c", "m", False))
    for number, (source, target) in enumerate(renames):
        rename = ops.RenameOp(source, target, 3, bytes([ops.RENAME_NONE]))
        replay(state, rename, ops.CreateSnapshotOp("/d", f"t{number}", 3))
    state = start(replay(state, ops.DeleteOp("/d/f", 4)))
    replay(state, *ops_to_finish(BLOCK.block_id, replace(RECOVERED, num_bytes=20)))
    for one in (state, from_image(state)):
        status = query.file_status(one.namespace, None, "/d/.snapshot/s/f")
        assert status is not None
        assert status.length == 20


def test_the_block_goes_with_its_last_snapshot() -> None:
    state = replay(deleted_in_append(), ops.DeleteSnapshotOp("/d", "s", 4))
    assert not state.namespace.snapshots.unfinished_blocks
    replay(state, *ops_to_finish(BLOCK.block_id, RECOVERED))
    assert from_image(state).blocks.status.stored(BLOCK.block_id) is None


def test_a_block_that_the_writer_does_not_continue_stays_complete() -> None:
    state = from_image(replay(in_snapshot(), ops.AppendOp("/d/f", "c", "m", True)))
    replay(state, ops.DeleteOp("/d/f", 3))
    assert state.blocks.status.is_complete(BLOCK.block_id)
    assert not state.namespace.snapshots.unfinished_blocks


def test_the_recovery_of_a_committed_block_outlasts_its_file() -> None:
    state = replay(in_snapshot(), ops.AppendOp("/d/f", "c", "m", True))
    state = from_image(
        replay(state, ops.ReassignLeaseOp("c", "/d/f", "x"), ops.DeleteOp("/d/f", 3))
    )
    state = from_image(replay(state, *ops_to_finish(BLOCK.block_id, RECOVERED)))
    assert state.blocks.status.stored(BLOCK.block_id) == RECOVERED


def test_a_block_without_data_keeps_no_length_that_was_not_logged() -> None:
    state = deleted_in_append()
    blocks = state.blocks.blocks
    blocks.set_block(blocks.row(BLOCK.block_id), replace(BLOCK, num_bytes=BLOCK.num_bytes + 1))
    replay(state, *ops_to_finish(BLOCK.block_id, None))
    assert state.blocks.status.stored(BLOCK.block_id) == BLOCK


def test_a_loaded_block_has_the_replication_of_its_snapshot() -> None:
    blocks = from_image(replay(in_snapshot(), ops.SetReplicationOp("/d/f", 1))).blocks.blocks
    assert blocks.replication(blocks.row(BLOCK.block_id)) == 2


@pytest.mark.parametrize(
    "leave", [ops.DeleteOp("/d/f", 3), ops.RenameOp("/d/f", "/g", 3, bytes([ops.RENAME_NONE]))]
)
def test_a_file_that_has_left_keeps_its_usage_by_storage_type(leave: ops.EditOp) -> None:
    cold, hot = ops.SetStoragePolicyOp("/d/f", 2), ops.SetStoragePolicyOp("/d/f", 7)
    state = replay(in_snapshot(), cold, ops.CreateSnapshotOp("/d", "t", 2), hot, leave)
    assert state_differences(state, from_image(state)) == ""

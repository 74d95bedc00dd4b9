"""The check of deferred deletions names work that waits, and blocks that are leaked or lost."""

from __future__ import annotations

from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.namenode.blocks.blockmap import BlockState
from hdfsd.namenode.state.state import NameNodeState
from simulator.deletion_checks import unfinished_deletion
from tests.support.random_features import FeatureWalk


def state_with_blocks() -> NameNodeState:
    walk = FeatureWalk(0)
    for _ in range(200):
        walk.step()
    list(walk.rig.state.free_waiting())
    return walk.rig.state


def test_a_block_that_leaves_the_map_waits_and_is_then_missed() -> None:
    state = state_with_blocks()
    assert unfinished_deletion(state) == ""
    blocks = state.blocks.blocks
    block_id = blocks.block_id(next(filter(blocks.is_complete, blocks.rows())))
    state.blocks.edits.disown([block_id])
    assert unfinished_deletion(state) == "S2: deleted inodes or blocks still wait to be freed"
    list(state.free_waiting())
    assert unfinished_deletion(state) == f"S1: a file has blk_{block_id}, which the block map lacks"


def test_a_block_without_a_file_is_named() -> None:
    state = state_with_blocks()
    state.blocks.blocks.add(InodeId(99), Block(BlockId(7), 1, GenStamp(1)), 1, BlockState.COMPLETE)
    assert unfinished_deletion(state) == "S2: blk_7 is kept, but no file has it"

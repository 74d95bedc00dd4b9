"""The rows of block groups."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.base.ids import Block, BlockId
from hdfsd.namenode.blocks.blockmap import NO_ROW
from tests.unit.namenode.blocks.striped.arrange import GROUP_ID, INODE, RS_6_3, STAMP, Groups


def test_units_follow_their_group_and_are_not_counted():
    world = Groups()
    blocks = world.blocks
    assert (len(blocks), list(blocks.rows())) == (1, [world.row])
    assert (blocks.complete_count, blocks.safe_count) == (1, 1)
    world.manager.edits.move_blocks(INODE + 1, [GROUP_ID], 1)
    assert blocks.replication(world.row) == 5
    for index, unit in enumerate(blocks.unit_rows(world.row)):
        assert blocks.replica_row(GROUP_ID + index) == unit
        assert (blocks.block(unit), blocks.owner(unit)) == (world.unit(index), world.row)
        assert blocks.inode_id(unit) == INODE + 1
    assert blocks.replica_row(GROUP_ID + 5) == NO_ROW


def test_rows_of_a_removed_group_are_reused_for_a_group_of_equal_size():
    world = Groups()
    blocks, row = world.blocks, world.row
    world.damage("a")
    world.manager.edits.remove_blocks([GROUP_ID])
    assert (len(blocks), blocks.safe_count, blocks.corrupt_count) == (0, 0, 0)
    assert not any(node.num_blocks for node in world.manager.datanodes.nodes())
    larger = replace(world.group, block_id=GROUP_ID + 16)
    world.manager.edits.add_block(INODE, larger, 1, False, layout=RS_6_3)
    world.add_block()
    world.open_group()
    assert (world.row, len(blocks), world.located()) == (row, 3, [])


def test_an_old_block_with_a_negative_id_is_no_unit():
    world = Groups()
    old = Block(BlockId(GROUP_ID + 9), 7, STAMP - 1)
    world.manager.edits.set_legacy_limit(STAMP)
    world.manager.edits.add_block(INODE, old, 1, False)
    world.full_report("a", [old, world.unit(0)])
    assert world.holders(old) == ["a"]
    assert not world.manager.locations.located_block(old.block_id, 0).HasField("blockIndices")
    assert world.run() == []
    world.check()

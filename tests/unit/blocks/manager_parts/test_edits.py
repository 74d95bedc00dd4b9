from __future__ import annotations

import pytest

from hdfsd.blocks.blockmap import BlockState
from tests.unit.blocks.manager_parts.arrange import nodes, open_block


def test_an_active_completes_an_edit_only_with_replicas_a_standby_at_once(worlds):
    for active, expected in ((True, BlockState.COMMITTED), (False, BlockState.COMPLETE)):
        world = worlds(active=active)
        nodes(world, "a")
        what = open_block(world, "a")
        world.manager.edits.update_block(16386, what, world.block(0), True)
        assert world.manager.status.state(what.block_id) == expected
        world.received("a", world.block(0))
        assert world.manager.status.is_complete(what.block_id)
        assert world.holders(what) == ["a"]


def test_an_appended_block_keeps_only_replicas_of_the_new_stamp(world):
    nodes(world, "abc")
    what = world.add_block()
    for name in "abc":
        world.received(name, what)
    world.manager.edits.reopen_block(what.block_id)
    assert world.manager.status.state(what.block_id) == BlockState.UNDER_CONSTRUCTION
    assert len(world.manager.status.expected(what.block_id)) == 3
    world.change("a", world.RECEIVING, world.block(0, 100, 1002))
    world.manager.edits.update_block(16386, what, world.block(0, 100, 1002), False)
    assert world.holders(what) == []
    assert [s.node.host for s in world.manager.status.expected(what.block_id)] == ["a"]


def test_reopened_before_all_of_the_pipeline_reported(world):
    nodes(world, "abc")
    what = open_block(world, "abc")
    world.received("a", what)
    world.manager.writes.commit_block(what)
    assert world.manager.status.is_complete(what.block_id)
    world.manager.edits.reopen_block(what.block_id)
    assert [s.node.host for s in world.manager.status.expected(what.block_id)] == ["a", "b", "c"]


def test_reopening_calls_back_what_was_to_be_deleted(world):
    nodes(world, "ab")
    what = world.add_block(replication=1)
    for name in "ab":
        world.received(name, what)
    assert world.manager.redundancy.removals.deletion_count == 1
    world.manager.edits.reopen_block(what.block_id)
    assert world.manager.redundancy.removals.deletion_count == 0
    assert world.manager.redundancy.excess.count == 0


def test_removed_blocks_are_deleted_everywhere(world):
    nodes(world, "ab")
    what = world.add_block(replication=2)
    for name in "ab":
        world.received(name, what)
    world.manager.edits.remove_blocks([what.block_id])
    assert world.manager.status.stored(what.block_id) is None
    assert [world.deletions(world.heartbeat(n)) for n in "ab"] == [[what.block_id]] * 2
    with pytest.raises(KeyError):
        world.manager.status.state(what.block_id)


def test_moved_blocks_belong_to_the_target_with_its_replication(world):
    nodes(world, "ab")
    what = world.add_block(replication=2)
    for name in "ab":
        world.received(name, what)
    world.manager.edits.move_blocks(20000, [what.block_id], 1)
    assert world.manager.status.inode_of(what.block_id) == 20000
    assert world.counts(what).excess == 1

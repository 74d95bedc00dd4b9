from __future__ import annotations

import random

import pytest

from hdfsd.base.ids import Block
from hdfsd.namenode.blocks.blockmap import BlockState, CorruptMark, CorruptReason
from hdfsd.namenode.blocks.queues.packed_deletions import unpack
from hdfsd.protocol.erasure.layout import BUILT_IN
from tests.unit.namenode.blocks.manager_parts.arrange import nodes, open_block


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


@pytest.mark.parametrize("active", [False, True])
@pytest.mark.parametrize("seed", range(4))
def test_blocks_are_removed_together_as_one_by_one(worlds, active, seed):
    def outcome(rows_min):
        world, dice = worlds(active=active, column_rows_min=rows_min), random.Random(seed)
        manager, blocks, names = world.manager, world.manager.blocks, "abcdefghijklmn"
        nodes(world, names)
        storages = list(map(world.storage, names))
        ids = [world.add_block(number).block_id for number in range(40)]
        for number in range(1, 20):
            ids.append(-(2**63) + 16 * number)
            layout = BUILT_IN[dice.choice((1, 4))]
            manager.edits.add_block(1, Block(ids[-1], number << 19, 1001), 1, False, layout=layout)
        for row in map(blocks.row, ids):
            for part in blocks.parts(row):
                for storage in dice.sample(storages, dice.choice((0, 4, 14, *[1, 3] * 9))):
                    blocks.add_replica(part, storage)
                    if dice.random() < 0.02:
                        blocks.mark_corrupt(part, storage, CorruptMark(CorruptReason.GEN_STAMP, 7))
            manager.redundancy.evaluate(row)
        manager.edits.remove_blocks(dice.sample(ids, 50))
        while manager.edits.unowned:
            manager.edits.remove_unowned()
        return (
            (len(blocks), blocks.safe_count, blocks.complete_count, blocks.corrupt_count),
            (blocks.columns(), manager.redundancy.needed.count, manager.redundancy.excess.count),
            [(list(one.rows), dict(one.deleted_replicas.items())) for one in storages],
            [dict(unpack(one.node.invalidate.take_records(1000))) for one in storages],
        )

    assert outcome(1) == outcome(1000)

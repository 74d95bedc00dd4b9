from __future__ import annotations

from random import Random
from types import SimpleNamespace

from hdfsd.namenode.blocks.repair.excess_replicas import ExcessReplicas


def test_the_emptiest_node_keeps_its_surplus_replica(world):
    what = world.add_block(replication=2)
    world.add_replicas("abc", what)
    for name, remaining in (("a", 5 << 30), ("b", 1 << 30), ("c", 9 << 30)):
        world.heartbeat(name, remaining=remaining)
    world.manager.redundancy.clear()
    world.manager.redundancy.populating = True
    world.received("c", what)
    assert world.commanded_deletions("b") == [what.block_id]
    assert world.commanded_deletions("a") == []
    assert world.counts(what).excess == 1
    world.deleted("b", what)
    assert (world.counts(what).live, world.counts(what).excess) == (2, 0)


def test_lowering_the_replication_deletes_raising_it_copies(world):
    what = world.add_block(replication=2)
    world.add_replicas("ab", what)
    world.manager.edits.set_replication([what.block_id], 1)
    assert world.counts(what).excess == 1
    world.manager.edits.set_replication([what.block_id], 2)
    commands = [world.deletions(world.heartbeat(name)) for name in "ab"]
    assert commands == [[], []], "the excess replica is needed again before a command was sent"
    assert world.counts(what).live == 2
    assert world.manager.redundancy.needed.count == 0


def test_the_table_answers_as_a_set_of_pairs_does():
    dice, table, model = Random(0), ExcessReplicas(), set()
    for turn in range(1, 400):
        block_id, kind = dice.randrange(3), dice.randrange(8)
        one, other = (SimpleNamespace(index=index) for index in dice.sample(range(300, 304), 2))
        pair, moved = (block_id, one.index), (block_id, other.index)
        if turn % 100 == 0:
            table.clear()
            model.clear()
        elif kind == 0:
            table.forget(block_id)
            model = {each for each in model if each[0] != block_id}
        elif kind < 3 and moved not in model:
            table.moved(block_id, one, other)
            model = {moved if each == pair else each for each in model}
        elif kind < 4 or pair in model:
            table.discard(block_id, one)
            model.discard(pair)
        else:
            table.add(block_id, one, 0)
            model.add(pair)
        assert {(b, index) for b in range(3) for index in table.storages(b)} == model
        assert set(table.blocks_on(one)) == {b for b, index in model if index == one.index}
        assert (table.count, set(table.by_block)) == (len(model), {b for b, _ in model})

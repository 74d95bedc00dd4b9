from __future__ import annotations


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

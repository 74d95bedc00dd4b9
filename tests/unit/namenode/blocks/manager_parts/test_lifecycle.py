from __future__ import annotations

from tests.unit.namenode.blocks.manager_parts.arrange import nodes


def test_what_the_former_active_did_not_have_deleted_the_next_one_does(worlds):
    world = worlds(active=False)
    nodes(world, "abcd")
    what, other = world.add_block(replication=4), world.add_block(1, replication=2)
    for name in "abcd":
        world.received(name, what)
    world.manager.edits.remove_blocks([what.block_id])
    world.deleted("b", what)
    world.full_report("c", [other])
    world.full_report("d", [other, what])
    assert [world.heartbeat(name) for name in "abcd"] == [[]] * 4
    world.activate()
    commanded = [world.deletions(world.heartbeat(name)) for name in "abcd"]
    assert commanded == [[what.block_id], [], [], [what.block_id]]
    world.manager.lifecycle.become_standby()
    world.activate()
    assert world.deletions(world.heartbeat("a")) == []


def test_a_backlog_of_messages_is_replayed_in_steps_and_undoes_no_newer_one(worlds, set_sizes):
    set_sizes(single_replicas_step=10)
    world = worlds(active=False)
    manager, blocks = world.manager, [world.add_block(number) for number in range(35)]
    world.add_node("a")
    world.full_report("a", [world.block(number, stamp=1000) for number in range(35)])
    left = []
    for _ in manager.lifecycle.replay_backlog():
        world.received("a", blocks[20])
        left.append(manager.reconciler.queued_messages.count)
        assert (world.heartbeat("a"), manager.safe_mode.active) == ([], False)
    assert left == [24, 15, 5]
    world.activate()
    assert (manager.blocks.corrupt_count, world.counts(blocks[20]).live) == (34, 1)

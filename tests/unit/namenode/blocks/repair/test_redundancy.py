from __future__ import annotations


def test_a_lost_replica_is_copied_from_a_live_node(world):
    what = world.add_block()
    world.add_replicas("abc", what)
    assert world.manager.redundancy.needed.count == 0
    world.add_node("d")
    world.deleted("b", what)
    assert world.manager.redundancy.needed.count == 1
    world.tick()
    commands = {name: world.transfers(world.heartbeat(name)) for name in "acd"}
    tasks = [task for name in "ac" for task in commands[name]]
    assert len(tasks) == 1
    assert tasks[0][0] == what.block_id
    assert tasks[0][1] in (["b"], ["d"])
    assert commands["d"] == []
    assert world.manager.redundancy.needed.count == 0
    assert world.manager.redundancy.pending.count == 1
    world.received(tasks[0][1][0], what)
    assert world.manager.redundancy.pending.count == 0
    assert world.counts(what).live == 3


def test_a_standby_and_safe_mode_command_nothing(worlds):
    world = worlds(active=False)
    what = world.add_block(replication=2)
    world.add_replicas("ac", what)
    world.add_node("b")
    world.manager.edits.set_replication([what.block_id], 1)
    world.tick()
    assert [world.heartbeat(name) for name in "abc"] == [[], [], []]
    world.activate()
    for name in "ac":
        world.heartbeat(name)
        world.full_report(name, [what])
    world.tick()
    world.manager.safe_mode.enter()
    assert [world.heartbeat(name) for name in "abc"] == [[], [], []]
    list(world.manager.lifecycle.leave_safe_mode(world.now_ms))
    assert len(world.commanded_deletions(*"abc")) == 1

"""The rounds of copies: their size, their order and the load on sources."""

from __future__ import annotations

import pytest

from hdfsd.base.config.sizes import ORDINARY


def test_a_source_has_only_so_many_streams(worlds):
    world = worlds(work_multiplier=100)
    blocks = [world.add_block(number, replication=2) for number in range(6)]
    world.add_node("a")
    for what in blocks:
        world.received("a", what)
    world.add_node("b")
    world.tick()
    source = world.manager.datanodes.get("uuid-a")
    assert len(source.transfers) == world.settings.streams_hard_max
    assert len(world.transfers(world.heartbeat("a", xmits=1))) == 1
    assert len(world.transfers(world.heartbeat("a", xmits=2))) == 0
    assert len(world.transfers(world.heartbeat("a", xmits=0))) == 2


def test_a_round_is_bounded_and_the_most_endangered_come_first(worlds):
    world = worlds(work_multiplier=1)
    low, high = world.add_block(0), world.add_block(1)
    world.add_replicas("ab", low)
    world.add_replicas("a", high)
    world.add_node("c")
    list(world.manager.redundancy.copies.schedule(world.now_ms))
    assert world.manager.redundancy.copies.scheduled_count == 2
    waiting = world.manager.datanodes.get("uuid-a").transfers
    assert waiting[0].block_id == high.block_id


def test_blocks_that_can_not_be_copied_do_not_delay_others(worlds):
    world = worlds(work_multiplier=1)
    huge = world.add_block(0, replication=2, length=1 << 50)
    small = world.add_block(1, replication=2)
    world.add_node("a")
    world.received("a", huge)
    world.received("a", small)
    world.add_node("b")
    for _ in range(2):
        world.tick()
    assert world.transfers(world.heartbeat("a")) == [(small.block_id, ["b"])]


def test_a_large_round_of_copies_pauses_and_ends_with_the_right_to_command(worlds):
    world = worlds(work_multiplier=2 * ORDINARY.ordered_copies_step, streams_hard_max=1000)
    for name in "ab":
        world.add_node(name)
    for number in range(4 * ORDINARY.ordered_copies_step):
        world.received("a", world.add_block(number, replication=2))
    source = world.manager.datanodes.get("uuid-a")
    steps = world.manager.tick(world.now_ms)
    while not source.transfers:
        next(steps)
    assert len(source.transfers) == ORDINARY.ordered_copies_step
    world.manager.safe_mode.enter()
    list(steps)
    assert len(source.transfers) == ORDINARY.ordered_copies_step


@pytest.mark.parametrize(("suspect", "source"), [("a", "b"), ("b", "a")])
def test_a_suspected_datanode_sends_only_the_blocks_that_no_other_has(worlds, suspect, source):
    world = worlds(work_multiplier=100, streams_max=100, streams_hard_max=100)
    for name in "abc":
        world.add_node(name)
    for number in range(20):
        what = world.add_block(number)
        world.received("a", what)
        world.received("b", what)
    world.received(suspect, world.add_block(20, replication=2))
    world.storage(suspect).node.suspect = True
    world.tick()
    assert len(world.storage(source).node.transfers) == 20
    assert len(world.storage(suspect).node.transfers) == 1

"""Copies to another rack."""

from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.rack_copies import copy_to_another_rack

RACKS = {"10.0.0.1": "/near", "10.0.0.2": "/near", "10.0.0.3": "/far"}


@pytest.fixture
def world(worlds):
    made = worlds(racks=RACKS)
    for name in "ab":
        made.add_node(name)
    return made


def test_one_replica_moves_to_the_other_rack(world) -> None:
    block = world.add_block(0, replication=2)
    for name in "ab":
        world.received(name, block)
    assert not copy_to_another_rack(world.manager, block.block_id), "there is no other rack"
    world.add_node("c")
    assert copy_to_another_rack(world.manager, block.block_id)
    world.tick()
    orders = [order for name in "ab" for order in world.heartbeat(name)]
    (target,) = orders[0].blkCmd.targets[0].datanodes
    assert (len(orders), target.id.hostName) == (1, "c")
    world.received("c", block)
    assert world.commanded_deletions("a", "b") == [block.block_id]


def test_blocks_that_can_not_be_copied(world) -> None:
    world.add_node("c")
    block = world.add_block(0, replication=2)
    assert not copy_to_another_rack(world.manager, block.block_id)
    assert not copy_to_another_rack(world.manager, 7)
    world.received("a", block)
    world.manager.safe_mode.enter()
    assert not copy_to_another_rack(world.manager, block.block_id)

from __future__ import annotations

import pytest

from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.unit.namenode.blocks.manager_parts.arrange import nodes, open_block


def test_a_block_of_which_no_replica_is_known_is_not_sufficiently_replicated(world):
    """A NameNode that has just become active may not know any DataNode yet."""
    what = world.add_block()
    assert not world.manager.status.is_sufficiently_replicated(what.block_id)
    nodes(world, "a")
    assert not world.manager.status.is_sufficiently_replicated(what.block_id)
    world.received("a", what)
    assert world.manager.status.is_sufficiently_replicated(what.block_id)


def test_no_recovery_starts_without_a_datanode_that_can_be_primary(world):
    what = world.add_block(open_=True)
    assert not world.manager.status.can_recover(what.block_id)
    nodes(world, "a")
    world.full_report("a", [(what, ReplicaState.RBW)])
    assert world.manager.status.can_recover(what.block_id)
    world.manager.datanodes.get("uuid-a").alive = False
    assert not world.manager.status.can_recover(what.block_id)


@pytest.mark.parametrize("returns", [True, False])
def test_the_first_datanode_after_a_power_cut_does_not_decide_alone(worlds, returns):
    world = worlds(requires_second_replica=True)
    what = world.add_block(open_=True)
    nodes(world, "a")
    world.full_report("a", [(what, ReplicaState.RWR)])
    assert not world.manager.status.can_recover(what.block_id)
    if returns:
        nodes(world, "b")
        world.full_report("b", [(what, ReplicaState.RWR)])
    else:
        world.now_ms += world.settings.dead_after_ms + 1
        world.heartbeat("a")
    assert world.manager.status.can_recover(what.block_id)


@pytest.mark.parametrize(("allowed", "keeps_open"), [(0, 0), (1, 0), (2, None)])
def test_committed_blocks_at_the_end_may_be_allowed(worlds, allowed, keeps_open):
    world = worlds(committed_allowed=allowed)
    nodes(world, "ab")
    blocks = [open_block(world, "ab", number=number) for number in range(2)]
    assert world.manager.status.check_complete([b.block_id for b in blocks]) == blocks[0].block_id
    for number in range(2):
        world.manager.writes.commit_block(world.block(number, 77))
    found = world.manager.status.check_complete([what.block_id for what in blocks])
    assert found == (None if keeps_open is None else blocks[keeps_open].block_id)
    world.received("a", world.block(0, 77))
    world.received("b", world.block(1, 77))
    assert world.manager.status.check_complete([what.block_id for what in blocks]) is None


def test_a_block_with_no_more_than_the_minimal_locations_may_not_wait(worlds):
    world = worlds(committed_allowed=1)
    nodes(world, "a")
    what = open_block(world, "a")
    world.manager.writes.commit_block(world.block(0, 77))
    assert world.manager.status.check_complete([what.block_id]) == what.block_id

from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.namenode.blocks.blockmap import BlockState
from tests.unit.namenode.blocks.manager_parts.arrange import MB, nodes, open_block


def test_a_block_from_first_byte_to_complete(world):
    nodes(world, "abc")
    targets = world.manager.targets.choose_targets(3, MB, writer="10.0.0.2")
    assert targets[0].node.host == "b"
    what = open_block(world, [s.node.host for s in targets])
    located = world.manager.locations.located_block(what.block_id, 0)
    assert sorted(info.id.hostName for info in located.locs) == ["a", "b", "c"]
    done = world.block(0, length=500)
    assert world.manager.status.check_complete([what.block_id]) == what.block_id
    assert world.manager.writes.commit_block(done)
    assert world.manager.status.is_committed(what.block_id)
    assert not world.manager.status.is_complete(what.block_id)
    world.received("c", done)
    assert world.manager.status.state(what.block_id) == BlockState.COMPLETE
    assert world.manager.status.check_complete([what.block_id]) is None
    assert not world.manager.writes.commit_block(done)
    world.manager.edits.update_block(16386, what, done, True)
    assert world.manager.status.stored(what.block_id) == done
    assert world.manager.status.has_minimum_replicas(what.block_id)
    assert world.manager.status.inode_of(what.block_id) == 16386


def test_the_minimum_may_be_more_than_one(worlds):
    world = worlds(replication_min=2)
    nodes(world, "abc")
    open_block(world, "abc")
    done = world.block(0)
    world.manager.writes.commit_block(done)
    world.received("a", done)
    assert not world.manager.status.is_complete(done.block_id)
    world.received("b", done)
    assert world.manager.status.is_complete(done.block_id)


@pytest.mark.parametrize(("length", "stamp"), [(100, 1002), (100, 1000), (49, 1001)])
def test_a_commit_that_can_not_be_the_block_is_refused(world, length, stamp):
    nodes(world, "a")
    world.add_block(open_=True, length=50)
    with pytest.raises(IOFault, match="Commit block"):
        world.manager.writes.commit_block(world.block(0, length, stamp))
    assert world.manager.status.state(world.block(0).block_id) == BlockState.UNDER_CONSTRUCTION


def test_a_pipeline_that_lost_a_node_goes_on_without_it(world):
    nodes(world, "abcd")
    what = open_block(world, "abc")
    world.change("c", world.RECEIVING, world.block(0, 10, 1001))
    renewed = world.block(0, 10, 1002)
    world.manager.edits.update_gen_stamp(1002)
    more = world.manager.targets.choose_additional(
        1, MB, writer=None, existing=[world.storage("a"), world.storage("b")], excluded=["uuid-c"]
    )
    assert [storage.node.host for storage in more] == ["d"]
    world.manager.edits.update_block(16386, what, renewed, False)
    world.manager.writes.set_expected(what.block_id, [world.storage(n) for n in "abd"])
    assert world.manager.status.location_count(what.block_id) == 3
    done = world.block(0, 100, 1002)
    world.manager.writes.commit_block(done)
    world.received("c", world.block(0, 10, 1001))
    for name in "abd":
        world.received(name, done)
    assert world.holders(what)[:3] == ["a", "b", "d"]
    assert world.counts(what).live == 3
    assert world.commanded_deletions("c") == [what.block_id]

"""The copy of a last replica overtakes all others, and a registration does not drop it (P25)."""

from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists


@pytest.mark.parametrize("loss", ["deleted", "dead", "failover"])
def test_a_last_replica_overtakes_the_blocks_of_leaving_nodes(world, loss):
    nodes = {name: world.add_node(name) for name in "abcdefg"}
    for number in range(300):
        world.add_replicas("abc", world.add_block(number))
    world.add_replicas("ade", last := world.add_block(300))
    leaving = [HostEntry(nodes[name].ip) for name in "bc"]
    world.manager.decommission.set_lists(HostLists(excluded=leaving))
    world.tick()
    assert len(nodes["a"].transfers) == world.settings.streams_hard_max
    if loss == "failover":
        world.manager.lifecycle.become_standby()
    for name in "de":
        if loss == "dead":
            world.manager.losses.remove_node(nodes[name], "its disks have failed")
        else:
            world.deleted(name, last)
    if loss == "failover":
        world.activate()
    world.tick()
    assert world.transfers(world.heartbeat("a"))[0][0] == last.block_id


def test_copies_survive_a_registration_that_the_namenode_has_asked_for(world):
    source, blocks = world.add_node("a"), [world.add_block(n, replication=2) for n in range(4)]
    world.add_node("b")
    for block in blocks:
        world.received("a", block)
    world.tick()
    source.report_wanted = True
    *before, last = world.heartbeat("a")
    assert last.HasField("registerCmd")
    world.register("a")
    ordered = world.transfers([*before, *world.heartbeat("a")])
    assert ordered == [(block.block_id, ["b"]) for block in blocks]

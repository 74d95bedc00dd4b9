"""DataNodes that are switched off for a while: their replicas count, and they come back."""

from __future__ import annotations

from hdfsd.namenode.blocks.host_lists import FOR_EVER_MS, HostEntry, HostLists
from hdfsd.protocol.wire.messages import client_namenode, hdfs

States = hdfs.DatanodeInfoProto
DEAD_MS = 700_000


def maintain(world, *numbers: int, until_ms: int = FOR_EVER_MS) -> None:
    entries = [(HostEntry(f"10.0.0.{number}"), until_ms) for number in numbers]
    world.manager.decommission.set_lists(HostLists(maintained=entries))


def state(world, name):
    return world.manager.datanodes.get(f"uuid-{name}").admin_state


def cluster(worlds, *, replication: int, **settings):
    """The block is on the first DataNodes; there is one more."""
    world = worlds(**settings)
    names = "abcd"[: replication + 1]
    for name in names:
        world.add_node(name)
    block = world.add_block(replication=replication)
    for name in names[:-1]:
        world.received(name, block)
    return world, block


def copies(world, *names: str):
    return [copy for name in names for copy in world.transfers(world.heartbeat(name))]


def silence(world, *others: str) -> None:
    """All but these DataNodes are silent until they count as dead."""
    for _ in range(10):
        world.now_ms += DEAD_MS // 10
        for name in others:
            world.heartbeat(name)
        world.tick()


def test_a_datanode_goes_into_maintenance_at_once_if_others_have_its_blocks(worlds) -> None:
    world, block = cluster(worlds, replication=2)
    maintain(world, 1)
    assert state(world, "a") == States.ENTERING_MAINTENANCE
    world.tick()
    assert state(world, "a") == States.IN_MAINTENANCE
    for kind, names in (
        (client_namenode.IN_MAINTENANCE, ["a"]),
        (client_namenode.ENTERING_MAINTENANCE, []),
    ):
        found = world.manager.statistics.datanode_report(kind, world.now_ms)
        assert [info.id.hostName for info in found] == names
    # Readers are not sent there: it may be switched off at any time.
    located = world.manager.locations.located_block(block.block_id, 0)
    assert [info.id.hostName for info in located.locs] == ["b"]
    silence(world, "b", "c")
    assert copies(world, "b", "c") == []
    assert world.holders(block) == ["a", "b"]
    assert not world.manager.redundancy.needed.count


def test_its_only_replicas_are_copied_first(worlds) -> None:
    world, block = cluster(worlds, replication=1)
    maintain(world, 1)
    world.tick()
    assert state(world, "a") == States.ENTERING_MAINTENANCE
    assert copies(world, "a", "b") == [(block.block_id, ["b"])]
    world.received("b", block)
    world.tick(30_000)
    assert state(world, "a") == States.IN_MAINTENANCE


def test_more_copies_can_be_wanted(worlds) -> None:
    world, block = cluster(worlds, replication=2, maintenance_min=2)
    maintain(world, 1)
    world.tick()
    assert copies(world, "a", "b") == [(block.block_id, ["c"])]


def test_a_dead_datanode_whose_maintenance_ends_is_replaced(worlds) -> None:
    world, block = cluster(worlds, replication=2)
    world.heartbeat("b")
    maintain(world, 1)
    world.tick()
    silence(world, "b", "c")
    assert world.holders(block) == ["a", "b"]
    world.manager.decommission.set_lists(HostLists())
    assert state(world, "a") == States.NORMAL
    world.tick()
    world.tick()
    assert world.holders(block) == ["b"]
    assert copies(world, "b", "c") == [(block.block_id, ["c"])]


def test_maintenance_ends_by_itself(worlds) -> None:
    world, _ = cluster(worlds, replication=2)
    end_ms = world.manager.datanodes.wall_ms + 10_000
    maintain(world, 1, until_ms=end_ms)
    world.tick()
    assert state(world, "a") == States.IN_MAINTENANCE
    world.manager.datanodes.wall_ms = end_ms
    world.tick()
    assert state(world, "a") == States.NORMAL


def test_a_datanode_that_was_off_the_whole_time_returns(worlds) -> None:
    world, block = cluster(worlds, replication=2)
    maintain(world, 1)
    world.tick()
    silence(world, "b", "c")
    world.add_node("a")
    assert state(world, "a") == States.IN_MAINTENANCE
    world.received("a", block)
    world.manager.decommission.set_lists(HostLists())
    world.tick()
    assert state(world, "a") == States.NORMAL
    assert world.holders(block) == ["a", "b"]
    assert copies(world, "a", "b", "c") == []


def test_maintenance_and_decommissioning_follow_each_other(worlds) -> None:
    world, _ = cluster(worlds, replication=2, default_replication=1)
    maintain(world, 1)
    world.tick()
    world.manager.decommission.set_lists(HostLists(excluded=[HostEntry("10.0.0.1")]))
    assert state(world, "a") == States.DECOMMISSION_INPROGRESS
    world.tick()
    assert state(world, "a") == States.DECOMMISSIONED
    maintain(world, 1)
    assert state(world, "a") == States.ENTERING_MAINTENANCE

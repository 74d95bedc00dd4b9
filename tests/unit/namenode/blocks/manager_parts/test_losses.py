from __future__ import annotations

from hdfsd.protocol.wire.messages import datanode
from tests.unit.namenode.blocks.manager_parts.arrange import Kind, nodes


def test_a_dead_node_loses_its_replicas_and_registers_anew(worlds):
    world = worlds(heartbeat_recheck_ms=1_000, heartbeat_interval_ms=100)
    nodes(world, "ab")
    what = world.add_block(replication=2)
    for name in "ab":
        world.received(name, what)
    world.now_ms += 2_900
    world.heartbeat("b")
    world.tick(200)
    assert world.holders(what) == ["b"]
    assert world.manager.redundancy.needed.count == 1
    assert world.heartbeat("a")[0].cmdType == Kind.RegisterCommand
    world.register("a")
    world.heartbeat("a")
    world.full_report("a", [what])
    assert world.holders(what) == ["a", "b"]
    assert world.manager.redundancy.needed.count == 0


def test_a_node_that_came_back_in_time_keeps_its_replicas(worlds):
    world = worlds(heartbeat_recheck_ms=1_000, heartbeat_interval_ms=100)
    nodes(world, "a")
    what = world.add_block(replication=1)
    world.received("a", what)
    world.now_ms += 4_000
    steps = world.manager.tick(world.now_ms)
    world.manager.losses.remove_dead_nodes(world.now_ms)
    world.register("a")
    for _ in steps:
        pass
    assert world.holders(what) == ["a"]


def test_a_failed_storage_loses_its_replicas(world):
    world.add_node("a", storages=2)
    first, second = world.add_block(0, replication=1), world.add_block(1, replication=1)
    world.received("a", first, storage=0)
    world.received("a", second, storage=1)
    world.heartbeat("a", failed=(0,))
    world.received("a", first, storage=0)
    world.tick()
    assert (world.holders(first), world.holders(second)) == ([], ["a"])


def test_a_node_with_no_disk_left_is_dead_at_once(world):
    nodes(world, "ab")
    what = world.add_block(replication=1)
    world.received("a", what)
    errors = datanode.ErrorReportRequestProto
    world.manager.heartbeats.error_report(world.registrations["a"], errors.DISK_ERROR)
    assert world.manager.datanodes.get("uuid-a").alive
    world.manager.heartbeats.error_report(world.registrations["a"], errors.FATAL_DISK_ERROR)
    world.tick()
    assert world.holders(what) == []
    assert world.heartbeat("a")[0].cmdType == Kind.RegisterCommand


def test_a_node_replaced_at_its_address_loses_its_replicas(world):
    nodes(world, "a")
    what = world.add_block(replication=1)
    world.received("a", what)
    world.manager.heartbeats.register(world.registration("new", 1), "10.0.0.1", world.now_ms)
    world.tick()
    assert world.holders(what) == []
    assert [node.host for node in world.manager.datanodes.nodes()] == ["new"]

from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault, UnregisteredNode
from hdfsd.protocol.wire.messages import datanode
from tests.unit.namenode.blocks.manager_parts.arrange import Kind, nodes


def test_the_address_is_the_one_the_caller_came_from(world):
    reg = world.registration("a", 1, ip="192.168.7.7")
    accepted = world.manager.heartbeats.register(reg, "10.1.1.1", world.now_ms)
    assert accepted.datanodeID.ipAddr == "10.1.1.1"
    assert accepted.storageInfo == reg.storageInfo


def test_an_unregistered_node_is_asked_to_register(world):
    world.registrations["x"] = world.registration("x", 1)
    world.storage_counts["x"] = 1
    commands = world.heartbeat("x", lease=True)
    assert [command.cmdType for command in commands] == [Kind.RegisterCommand]
    assert world.lease == 0
    assert world.full_report("x", []).cmdType == Kind.RegisterCommand
    with pytest.raises(IOFault, match="from unregistered or dead node"):
        world.received("x", world.block(0))
    world.manager.heartbeats.lifeline(
        datanode.HeartbeatRequestProto(registration=world.registrations["x"]), 0, 0
    )
    assert world.manager.datanodes.get("uuid-x") is None


def test_two_nodes_with_one_uuid_do_not_share_a_registration(world):
    world.add_node("a")
    twin = world.registration("a", 99)
    world.registrations["twin"] = twin
    world.storage_counts["twin"] = 1
    commands = world.heartbeat("twin")
    assert [command.cmdType for command in commands] == [Kind.RegisterCommand]
    assert world.heartbeat("a") == []


def test_another_cluster_is_refused(world):
    world.registrations["x"] = world.registration("x", 1, cluster="CID-other")
    world.storage_counts["x"] = 1
    for call in (
        lambda: world.heartbeat("x"),
        lambda: world.full_report("x", []),
        lambda: world.received("x", world.block(0)),
    ):
        with pytest.raises(UnregisteredNode):
            call()


def test_a_lifeline_keeps_a_node_alive(worlds):
    world = worlds(heartbeat_recheck_ms=1_000, heartbeat_interval_ms=100)
    nodes(world, "a")
    world.now_ms += 2_900
    world.lifeline("a")
    world.tick(200)
    assert world.manager.datanodes.get("uuid-a").alive

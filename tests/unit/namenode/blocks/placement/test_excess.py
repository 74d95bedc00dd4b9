from __future__ import annotations

import pytest

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.namenode.blocks.placement.excess import choose_excess_replica
from hdfsd.protocol.wire.messages import hdfs

SILENT_MS = 4 * 3_000 + 1


def storages(world, names):
    return [world.storage(name) for name in names]


def excess_replica(world, names, hint=None):
    node = None if hint is None else world.manager.datanodes.get(f"uuid-{hint}")
    return choose_excess_replica(storages(world, names), world.manager.datanodes, node).node.host


def test_the_fullest_storage_loses_its_replica_when_all_nodes_are_heard(world):
    for name, remaining in (("a", 3 << 30), ("b", 1 << 30), ("c", 2 << 30)):
        world.add_node(name, remaining=remaining)
    assert excess_replica(world, "abc") == "b"
    assert excess_replica(world, "abc", hint="c") == "c"


@pytest.mark.parametrize("hint", [None, "a"])
def test_nodes_with_more_than_four_missed_heartbeats_lose_theirs_first(world, hint):
    for name in "abc":
        world.add_node(name)
    world.now_ms += 1
    world.heartbeat("b")
    world.now_ms += SILENT_MS - 1
    world.heartbeat("a")
    assert excess_replica(world, "abc", hint) == "c", "b missed four, not more"
    world.now_ms += 1
    world.heartbeat("a")
    assert excess_replica(world, "ab", hint) == "b"
    assert excess_replica(world, "abc", hint) == "c", "the longest silent of both"


def test_no_rack_loses_its_only_replica_to_silence(worlds):
    world = worlds(racks={"a": "/r1", "b": "/r1", "c": "/r2"})
    for name in "abc":
        world.add_node(name)
    world.now_ms += SILENT_MS
    world.heartbeat("a")
    world.heartbeat("b")
    assert excess_replica(world, "abc") in "ab"
    assert excess_replica(world, "ac") == "c"


@pytest.mark.parametrize(
    ("racks", "target", "spreads", "chosen"),
    [
        ("1223", "d", False, "a"),
        ("1223", "d", True, "b"),
        ("1223", "c", False, "b"),
        ("1222", "d", False, "b"),
        ("1223", "a", False, "b"),
        ("1223", "e", False, "b"),
        ("1223", None, False, "b"),
        ("1234", None, False, "a"),
    ],
)
def test_the_source_of_a_move_loses_its_replica_only_if_the_spread_stays(
    worlds, racks, target, spreads, chosen
):
    world = worlds(racks={name: f"/{rack}" for name, rack in zip("abcde", racks + "2")})
    nodes = {name: world.add_node(name, remaining=space) for space, name in enumerate("bcdae")}
    found = choose_excess_replica(
        storages(world, "abcd"),
        world.manager.datanodes,
        nodes["a"],
        added=nodes.get(target),
        rules=PlacementPolicy(spreads_racks=spreads),
    )
    assert found.node.host == chosen


@pytest.mark.parametrize("names", ["ab", "abc", "abcd"])
def test_an_unwanted_storage_type_goes_before_the_source_of_a_move(world, names):
    for name in names:
        world.add_node(name, types=[hdfs.ARCHIVE if name == "b" else hdfs.DISK])
    assert excess_replica(world, names, hint="a") == "b"

from __future__ import annotations

import pytest

from hdfsd.protocol.wire.messages import hdfs
from tests.unit.namenode.blocks.manager_parts.arrange import nodes


@pytest.mark.parametrize("reader", ["10.0.0.3", "c"])
def test_a_reader_finds_its_own_node_first(world, reader):
    nodes(world, "abc")
    what = world.add_block()
    for name in "abc":
        world.received(name, what)
    located = [
        world.manager.locations.located_block(what.block_id, 0, reader=reader) for _ in range(20)
    ]
    hosts = [[info.id.hostName for info in proto.locs] for proto in located]
    assert all(order[0] == "c" for order in hosts)
    assert {tuple(order[1:]) for order in hosts} == {("a", "b"), ("b", "a")}


def test_stale_nodes_are_read_last_if_so_configured(worlds):
    world = worlds(avoid_stale_for_read=True)
    nodes(world, "abc")
    what = world.add_block()
    for name in "abc":
        world.received(name, what)
    world.now_ms += 40_000
    world.heartbeat("a")
    world.heartbeat("c")
    for _ in range(10):
        located = world.manager.locations.located_block(what.block_id, 0, reader="b")
        assert located.locs[2].id.hostName == "b"


def test_corrupt_replicas_are_shown_only_when_there_are_no_others(world):
    nodes(world, "ab")
    what = world.add_block(replication=2)
    for name in "ab":
        world.received(name, what)

    def spoil(name):
        world.manager.reports.report_bad_blocks(
            [world.manager.locations.new_located_block(what, [world.storage(name)], 0)]
        )

    spoil("a")
    located = world.manager.locations.located_block(what.block_id, 0)
    assert ([i.id.hostName for i in located.locs], located.corrupt) == (["b"], False)
    spoil("b")
    located = world.manager.locations.located_block(what.block_id, 0)
    assert (len(located.locs), located.corrupt) == (2, True)
    assert world.manager.statistics.fs_stats().corrupt_blocks == 1


def orders(world, reader):
    """Returns the orders in which a reader gets the replicas of a block on a, b and c."""
    what = world.add_block()
    for name in "abc":
        world.received(name, what)
    locate = world.manager.locations.located_block
    found = (locate(what.block_id, 0, reader=reader).locs for _ in range(30))
    return {"".join(info.id.hostName for info in locs) for locs in found}


def native_order(world, reader):
    """Returns the order that the extension derives from the ranks of the storages."""
    prepared = world.manager.locations.prepared_location
    ranks = {name: prepared(world.storage(name).index, reader)[0] for name in "abc"}
    assert max(ranks.values()) < 256
    return "".join(sorted(ranks, key=ranks.get))


def test_a_reader_gets_its_rack_and_then_its_data_centre(worlds):
    world = worlds(racks={"a": "/y/r1", "b": "/x/r2", "c": "/x/r1", "10.9.9.9": "/x/r1"})
    nodes(world, "abc")
    assert orders(world, "10.9.9.9") == {native_order(world, "10.9.9.9")} == {"cba"}


def test_faster_types_come_first_only_among_equally_near_replicas(worlds):
    world = worlds(read_considers_storage_type=True)
    nodes(world, "abc")
    world.storage("c").storage_type, world.storage("b").storage_type = hdfs.SSD, hdfs.ARCHIVE
    assert native_order(world, "10.9.9.9") == "cab"
    assert native_order(world, "b") == "bca"


def test_a_random_order_ignores_where_the_reader_is(worlds):
    world = worlds(read_order_is_random=True)
    nodes(world, "abc")
    assert {order[0] for order in orders(world, "a")} == set("abc")


def test_lower_loads_come_first_only_among_equally_near_replicas(worlds):
    world = worlds(read_considers_load=True)
    nodes(world, "abc")
    for name, load in zip("abc", (9, 5, 1), strict=True):
        world.heartbeat(name, xceivers=load)
    assert orders(world, "a") == {"acb"}
    assert world.manager.locations.prepared_location(world.storage("a").index, "a") is None


@pytest.mark.parametrize(("avoids", "expected"), [(True, {"bca", "cba"}), (False, {"abc", "acb"})])
def test_slow_nodes_are_read_last_if_so_configured(worlds, avoids, expected):
    world = worlds(avoid_slow_for_read=avoids)
    nodes(world, "abc")
    world.manager.datanodes.slow_nodes = frozenset([world.storage("a").node])
    assert orders(world, "a") == expected


def test_the_extension_gets_the_figures_of_the_last_heartbeat(world):
    nodes(world, "a")
    for load in (3, 4):
        world.heartbeat("a", xceivers=load)
        node = world.manager.locations.prepared_location(world.storage("a").index, "a")[1]
        assert hdfs.DatanodeInfoProto.FromString(node).xceiverCount == load

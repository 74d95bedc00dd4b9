from __future__ import annotations

import itertools

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hdfsd.namenode.blocks.placement.choice import Placement

MB = 1 << 20
RACKS = {f"n{number}": f"/rack{number % 3}" for number in range(12)}


def placement_of(world, seed=0):
    manager = world.manager
    return Placement(world.settings, manager.datanodes, type(world).Dice(seed))


def build(worlds, names, **settings):
    world = worlds(**settings)
    for name in names:
        world.add_node(name)
    return world


def names(storages):
    return [storage.node.host for storage in storages]


@settings(derandomize=True, deadline=None, max_examples=150)
@given(
    node_count=st.integers(0, 9),
    wanted=st.integers(1, 5),
    held=st.sets(st.integers(0, 8), max_size=3),
    excluded=st.sets(st.integers(0, 8), max_size=4),
    writer=st.integers(0, 12),
    flat=st.booleans(),
    seed=st.integers(0, 99),
)
def test_never_two_on_a_node_never_an_excluded_one(
    worlds, node_count, wanted, held, excluded, writer, flat, seed
):
    all_names = [f"n{number}" for number in range(node_count)]
    world = build(worlds, all_names, racks={} if flat else RACKS)
    chosen = [world.storage(f"n{number}") for number in sorted(held) if number < node_count]
    out = {f"uuid-n{number}" for number in excluded}
    writer_node = world.manager.datanodes.get(f"uuid-n{writer}")
    found = placement_of(world, seed).choose(
        wanted, MB, world.now_ms, writer=writer_node, chosen=chosen, excluded=out
    )
    uuids = [storage.node.uuid for storage in (*found, *chosen)]
    assert len(set(uuids)) == len(uuids)
    assert not {storage.node.uuid for storage in found} & out
    free = node_count - len(
        {s.node.uuid for s in chosen} | (out & {f"uuid-{n}" for n in all_names})
    )
    if flat:
        assert len(found) == min(wanted, free)
    else:
        assert len(found) <= min(wanted, free)
        assert found or not free or chosen
    if writer_node and not chosen and writer_node.uuid not in out:
        assert found[0].node is writer_node


def test_three_replicas_live_on_two_racks(worlds):
    world = build(worlds, RACKS, racks=RACKS)
    for seed in range(30):
        found = placement_of(world, seed).choose(
            3, MB, world.now_ms, writer=world.manager.datanodes.get("uuid-n4")
        )
        racks = [storage.node.location for storage in found]
        assert names(found)[0] == "n4"
        assert racks[1] == racks[2] != racks[0]


def test_a_lost_replica_is_replaced_on_another_rack_than_the_only_one_left(worlds):
    world = build(worlds, RACKS, racks=RACKS)
    for seed in range(20):
        (found,) = placement_of(world, seed).choose(
            1, MB, world.now_ms, chosen=[world.storage("n0")]
        )
        assert found.node.location != "/rack0"


def test_one_rack_left_takes_them_all(worlds):
    world = build(worlds, ["n0", "n3", "n6"], racks=RACKS)
    assert len(placement_of(world).choose(3, MB, world.now_ms)) == 3


def test_full_read_only_and_failed_storages_are_left_out(worlds):
    world = worlds()
    world.add_node("full", remaining=MB - 1)
    world.add_node("fails")
    world.heartbeat("fails", failed=(0,))
    world.add_node("read-only").storages["read-only-s0"].read_only = True
    world.add_node("fine", remaining=MB)
    assert names(placement_of(world).choose(3, MB, world.now_ms)) == ["fine"]


def test_blocks_on_their_way_take_room(worlds):
    world = worlds()
    node = world.add_node("a", remaining=3 * MB)
    node.block_scheduled()
    node.block_scheduled()
    assert len(placement_of(world).choose(1, MB, world.now_ms)) == 1
    node.block_scheduled()
    assert placement_of(world).choose(1, MB, world.now_ms) == []


def test_an_overloaded_node_is_left_out_if_load_counts(worlds):
    for limits, expected in (
        ({}, ["b", "c", "d"]),
        ({"load_factor": 4.0}, ["a", "b", "c", "d"]),  # 100 is below 4 times the average of 25.75.
        ({"consider_load": False}, ["a", "b", "c", "d"]),
    ):
        world = worlds(**limits)
        world.add_node("a", xceivers=100)
        for name in "bcd":
            world.add_node(name, xceivers=1)
        assert sorted(names(placement_of(world).choose(4, MB, world.now_ms))) == expected


def test_stale_nodes_are_avoided_if_there_are_others(worlds):
    world = worlds(avoid_stale_for_write=True)
    for name in "abc":
        world.add_node(name)
    world.now_ms += 40_000
    world.heartbeat("b")
    world.heartbeat("c")
    for seed in range(10):
        found = placement_of(world, seed).choose(2, MB, world.now_ms)
        assert sorted(names(found)) == ["b", "c"]
    assert sorted(names(placement_of(world).choose(3, MB, world.now_ms))) == ["a", "b", "c"]


def test_dead_nodes_are_left_out(worlds):
    world = build(worlds, "ab")
    world.manager.datanodes.get("uuid-a").alive = False
    assert names(placement_of(world).choose(2, MB, world.now_ms)) == ["b"]


def test_favored_nodes_come_first(worlds):
    world = build(worlds, "abcdef")
    for seed in range(10):
        favored = [world.manager.datanodes.get(f"uuid-{name}") for name in "ec"]
        found = placement_of(world, seed).choose(3, MB, world.now_ms, favored=favored)
        assert {"e", "c"} < set(names(found))


@pytest.mark.parametrize(
    ("host", "expected"), [("10.0.0.2", "b"), ("b", "b"), ("10.9.9.9", None), (None, None)]
)
def test_the_writer_is_a_node_if_one_is_on_its_machine(worlds, host, expected):
    world = build(worlds, "ab")
    node = placement_of(world).writer_node(host)
    assert (node.host if node else None) == expected


def test_the_pipeline_starts_at_the_writer_and_stays_near(worlds):
    world = build(worlds, RACKS, racks=RACKS)
    for seed in range(10):
        found = placement_of(world, seed).choose(
            4, MB, world.now_ms, writer=world.manager.datanodes.get("uuid-n1")
        )
        racks = [storage.node.location for storage in found]
        assert names(found)[0] == "n1"
        changes = sum(a != b for a, b in itertools.pairwise(racks))
        assert changes == len(set(racks)) - 1


def without_connection(world, name):
    node = world.manager.datanodes.get(f"uuid-{name}")
    assert world.manager.heartbeats.disconnected(node.uuid, node.link, world.now_ms)


def chosen(world, count=3, **kwargs):
    found = world.manager.targets.choose_targets(count, 1 << 20, writer=None, **kwargs)
    return sorted(storage.node.host for storage in found)


def test_a_node_whose_connection_ended_gets_no_new_blocks_while_others_are_left(world):
    for name in "abc":
        world.add_node(name)
    without_connection(world, "b")
    assert chosen(world) == ["a", "c"]
    assert chosen(world, favored=["b:9866"]) == ["a", "c"]
    assert chosen(world, 1, excluded=["uuid-a", "uuid-c"]) == ["b"], "it may have come back"
    pipeline = [world.storage("a"), world.storage("c")]
    (more,) = world.manager.targets.choose_additional(1, 1 << 20, writer=None, existing=pipeline)
    assert more.node.host == "b"
    world.heartbeat("b")
    assert chosen(world) == ["a", "b", "c"]


def test_when_all_connections_ended_they_are_all_alike(world):
    for name in "abc":
        world.add_node(name)
        without_connection(world, name)
    assert chosen(world) == ["a", "b", "c"]


def test_blocks_are_not_copied_to_a_node_whose_connection_ended(world):
    what = world.add_block(replication=2)
    world.add_node("a")
    world.add_node("b")
    world.received("a", what)
    without_connection(world, "b")
    world.tick()
    assert world.transfers(world.heartbeat("a")) == []
    world.heartbeat("b")
    world.tick()
    assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["b"])]


def test_an_idle_connection_that_ends_does_not_count(world):
    node = world.add_node("a")
    world.now_ms += 10_000
    assert not world.manager.heartbeats.disconnected("uuid-a", node.link, world.now_ms)
    assert node.connected


def test_readers_are_sent_elsewhere_first(world):
    what = world.add_block()
    for name in "abc":
        world.add_node(name)
        world.received(name, what)
    without_connection(world, "b")
    for _ in range(9):
        located = world.manager.locations.located_block(what.block_id, 0, reader="b")
        assert located.locs[2].id.hostName == "b"


def test_every_node_is_chosen_about_equally_often(worlds):
    world = build(worlds, RACKS, racks=RACKS)
    placement = placement_of(world)
    found = [name for _ in range(600) for name in names(placement.choose(3, MB, world.now_ms))]
    assert all(110 < found.count(name) < 190 for name in RACKS)

"""Targets under the placement policies and storage policies. The node `b2` is in the rack /b."""

from __future__ import annotations

from collections import Counter

import pytest

from hdfsd.base.config.replicas.outliers import OutlierSettings
from hdfsd.base.config.replicas.placement import PlacementPolicy, SpacePreference
from hdfsd.base.errors import IOFault
from hdfsd.namenode.blocks.placement.choice import Placement, _Choice
from hdfsd.protocol.wire import storage_policies
from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.storage_policies import ALL_SSD, ARCHIVE, DISK, HOT, SSD, TYPE_NAMES

MB = 1 << 20
BLOCK = 128 * MB
NINE = [f"{rack}{number}" for rack in "abc" for number in range(3)]


def build(worlds, names=NINE, types=(), **rules):
    racks = {name: f"/{name[0]}" for name in [*names, "b-client"]}
    world = worlds(racks=racks, placement=PlacementPolicy(**rules))
    for name in names:
        world.add_node(name, types=types)
    return world


def choices(world, count, times=20, writer=None, **options):
    placement = Placement(world.settings, world.manager.datanodes, world.Dice(1))
    node = placement.writer_node(writer)
    return [
        placement.choose(count, BLOCK, world.now_ms, writer=node, **options) for _ in range(times)
    ]


def hosts(world, count, **options):
    return Counter(s.node.host for found in choices(world, count, **options) for s in found)


def type_names(storages):
    return " ".join(sorted(TYPE_NAMES[storage.storage_type] for storage in storages))


@pytest.mark.parametrize(
    ("names", "count", "expected"),
    [(NINE, 3, [1, 1, 1]), (NINE, 5, [1, 2, 2]), ([*NINE[:3], "a3", "b0"], 5, [1, 4])],
)
def test_the_rack_fault_tolerant_policy_spreads_replicas_evenly(worlds, names, count, expected):
    for found in choices(build(worlds, names, spreads_racks=True), count, writer="a1"):
        assert found[0].node.host == "a1"
        assert sorted(Counter(s.node.location for s in found).values()) == expected


def test_each_replica_is_in_another_upgrade_domain_up_to_the_factor(worlds):
    world = build(worlds, upgrade_domains=3)
    for node in world.manager.datanodes.nodes():
        node.upgrade_domain = node.host[1]
    for count in (3, 5):
        for found in choices(world, count):
            assert (len(found), len({s.node.domain for s in found})) == (count, 3)
            assert len({s.node.location for s in found}) > 1


@pytest.mark.parametrize(
    ("space", "writer", "share"),
    [
        (SpacePreference(fraction=1), None, 0.75),
        (SpacePreference(), None, 0.55),
        (SpacePreference(fraction=1, tolerance=20), None, 0.5),
        (SpacePreference(fraction=1, tolerance=20, tolerance_limit=60), None, 0.75),
        (SpacePreference(fraction=1), "a0", 0),
        (SpacePreference(fraction=1, balances_local_node=True), "a0", 1),
    ],
)
def test_the_available_space_policy_prefers_the_emptier_node(worlds, space, writer, share):
    world = build(worlds, ["a0", "a1"], space=space)
    for name, used in (("a0", 70), ("a1", 55)):
        world.storage(name).capacity, world.storage(name).dfs_used = 100, used
    found = hosts(world, 1, times=2_000, writer=writer)
    assert found["a1"] / 2_000 == pytest.approx(share, abs=0.024)


def test_a_writer_without_a_datanode_gets_the_first_replica_in_its_rack(worlds):
    targets = build(worlds).manager.targets
    for _ in range(20):
        assert targets.choose_targets(3, MB, writer="b-client")[0].node.location == "/b"


def test_a_writer_can_avoid_its_own_node_while_there_are_enough_others(worlds):
    choose = build(worlds, NINE[:3]).manager.targets.choose_targets
    for count, expected in [(2, {"a0", "a2"}), (3, {"a0", "a1", "a2"})] * 10:
        assert {s.node.host for s in choose(count, MB, writer="a1", avoids_writer=True)} == expected


def test_without_the_preference_for_the_local_node_its_rack_takes_the_first_replica(worlds):
    assert set(hosts(build(worlds, prefers_local_node=False), 1, writer="b1")) == {"b0", "b1", "b2"}


def test_a_storage_needs_room_for_the_configured_number_of_blocks(worlds):
    world = build(worlds, ["a0", "a1"], blocks_free_min=5)
    world.heartbeat("a0", remaining=5 * BLOCK - 1)
    world.heartbeat("a1", remaining=5 * BLOCK)
    assert set(hosts(world, 2)) == {"a1"}


@pytest.mark.parametrize(("by_type", "expected"), [(False, 0), (True, 1)])
def test_load_is_compared_within_a_storage_type(worlds, by_type, expected):
    world = build(worlds, load_by_storage_type=by_type)
    world.add_node("fast", types=[SSD], xceivers=50)
    assert hosts(world, 1, times=1, policy=ALL_SSD)["fast"] == expected


@pytest.mark.parametrize(("by_volume", "expected"), [(False, 1), (True, 0)])
def test_load_is_compared_per_volume(worlds, by_volume, expected):
    world = build(worlds, [], load_by_volume=by_volume)
    world.add_node("small", xceivers=10)
    world.add_node("large", storages=9, xceivers=10)
    assert hosts(world, 2, times=1) == Counter(large=1, small=expected)


@pytest.mark.parametrize(("ratio", "expected"), [(0.5, {"a0", "a1", "a2"}), (0.7, {"a0"})])
def test_stale_nodes_are_avoided_only_while_they_are_few(worlds, ratio, expected):
    world = build(worlds, NINE[:3], stale_ratio_max=ratio)
    world.settings.avoid_stale_for_write = True
    world.now_ms += 40_000
    world.heartbeat("a0")
    world.tick()
    assert set(hosts(world, 1)) == expected


@pytest.mark.parametrize("excludes", [False, True])
def test_slow_nodes_are_left_out_on_request(worlds, excludes):
    world = build(worlds, NINE[:3], excludes_slow_nodes=excludes)
    world.settings.outliers = OutlierSettings(finds_slow_nodes=True)
    report = datanode.HeartbeatRequestProto(slowPeers=[{"dataNodeId": "a1:9864"}])
    world.manager.slow.heartbeat(report, world.now_ms)
    world.tick()
    assert ("a1" in hosts(world, 3)) != excludes


@pytest.mark.parametrize(
    ("name", "present", "created", "copied"),
    [
        ("HOT", "DISK SSD ARCHIVE", "DISK DISK DISK", "DISK DISK DISK"),
        ("HOT", "ARCHIVE", "", "ARCHIVE ARCHIVE ARCHIVE"),
        ("HOT", "SSD", "", ""),
        ("WARM", "DISK SSD ARCHIVE", "ARCHIVE ARCHIVE DISK", "ARCHIVE ARCHIVE DISK"),
        ("WARM", "DISK", "DISK DISK DISK", "DISK DISK DISK"),
        ("WARM", "ARCHIVE", "ARCHIVE ARCHIVE ARCHIVE", "ARCHIVE ARCHIVE ARCHIVE"),
        ("COLD", "DISK ARCHIVE", "ARCHIVE ARCHIVE ARCHIVE", "ARCHIVE ARCHIVE ARCHIVE"),
        ("COLD", "DISK", "", ""),
        ("ALL_SSD", "DISK SSD", "SSD SSD SSD", "SSD SSD SSD"),
        ("ALL_SSD", "DISK", "DISK DISK DISK", "DISK DISK DISK"),
        ("ONE_SSD", "DISK SSD", "DISK DISK SSD", "DISK DISK SSD"),
        ("ONE_SSD", "SSD", "SSD SSD SSD", "SSD SSD SSD"),
        ("ONE_SSD", "DISK", "DISK DISK DISK", "DISK DISK DISK"),
        ("ALL_NVDIMM", "DISK NVDIMM", "NVDIMM NVDIMM NVDIMM", "NVDIMM NVDIMM NVDIMM"),
        ("ALL_NVDIMM", "DISK SSD", "DISK DISK DISK", "DISK DISK DISK"),
        ("LAZY_PERSIST", "DISK RAM_DISK", "DISK DISK DISK", "DISK DISK DISK"),
    ],
)
def test_storage_policies_and_their_fallbacks(worlds, name, present, created, copied):
    world = build(worlds, types=[getattr(storage_policies, each) for each in present.split()])
    policy = storage_policies.POLICY_BY_NAME[name]
    for is_copy, expected in ((False, created), (True, copied)):
        found = choices(world, 3, policy=policy, is_copy=is_copy)
        assert set(map(type_names, found)) == {expected}


def test_a_pipeline_gets_a_replacement_of_the_type_that_it_lost(worlds):
    world = build(worlds, types=[DISK, SSD])
    for index, expected in ((0, "SSD"), (1, "DISK")):
        left = [world.storage("a0"), world.storage("b0", index)]
        more = world.manager.targets.choose_additional(
            1, MB, writer=None, existing=left, policy=storage_policies.ONE_SSD
        )
        assert type_names(more) == expected


def test_scheduled_blocks_take_room_only_on_their_storage_type(worlds):
    world = worlds()
    world.add_node("a", types=[DISK, SSD], remaining=BLOCK)
    choose = world.manager.targets.choose_targets
    assert type_names(choose(1, BLOCK, writer=None, policy=HOT)) == "DISK"
    assert type_names(choose(1, BLOCK, writer=None, policy=ALL_SSD)) == "SSD"
    with pytest.raises(IOFault, match=r"written to 0 of the 1 minReplication .* operation\.$"):
        choose(1, BLOCK, writer=None, policy=ALL_SSD)


def test_a_failed_write_names_the_storage_type_that_the_cluster_lacks(worlds):
    choose = build(worlds, types=[DISK]).manager.targets.choose_targets
    with pytest.raises(IOFault, match="policy COLD needs a volume of the type ARCHIVE, which no"):
        choose(3, BLOCK, writer=None, policy=storage_policies.COLD)


def test_the_work_of_a_choice_does_not_grow_with_the_cluster(worlds, monkeypatch):
    """One rack has nearly all nodes, three nodes have ARCHIVE, and all SSDs are full."""
    world = build(worlds, [])
    for number in range(1_000):
        types = [DISK, SSD, ARCHIVE] if number % 333 == 1 else [DISK, SSD]
        node = world.add_node(f"n{number}", types=types, report=False)
        node.location = "/small" if number < 3 else "/large"
        world.storage(node.host, 1).remaining = MB
        world.manager.datanodes.node_changed(node)
    monkeypatch.delattr(world.manager.datanodes, "_nodes")
    visits, is_good = [], _Choice._is_good
    monkeypatch.setattr(_Choice, "_is_good", lambda *args: visits.append(1) or is_good(*args))
    for policy in (HOT, ALL_SSD, storage_policies.COLD):
        for number in range(100):
            visits.clear()
            found = world.manager.targets.choose_targets(
                3, BLOCK, writer=f"n{number}", favored=[], policy=policy
            )
            assert (len(found), len({s.node.location for s in found})) == (3, 2)
            assert len(visits) < 30

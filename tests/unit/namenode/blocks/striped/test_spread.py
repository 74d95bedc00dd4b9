"""The places of a group's units."""

from __future__ import annotations

from collections import Counter

import pytest

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.base.errors import IOFault
from hdfsd.namenode.blocks.rack_copies import copy_to_another_rack
from hdfsd.protocol.erasure.layout import BUILT_IN
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.storage_policies import ALL_SSD, COLD, ONE_SSD, WARM
from tests.unit.namenode.blocks.striped.arrange import GROUP_ID, RS_3_2, RS_6_3, Groups, kinds


def choose(world, layout=RS_3_2, **options):
    targets = world.manager.targets
    return targets.choose_targets(1, 1 << 20, writer=None, path="/f", layout=layout, **options)


def per_rack(nodes):
    return sorted(Counter(node.location for node in nodes).values())


@pytest.mark.parametrize("seed", range(5))
def test_a_new_group_is_spread_evenly_over_the_racks(seed):
    world = Groups(16, racks="xxxxxxxxxyyyyzzz", stored=False, seed=seed)
    nodes = [storage.node for storage in choose(world, RS_6_3)]
    assert (len(set(nodes)), per_rack(nodes)) == (9, [3, 3, 3])


def test_a_group_needs_a_datanode_for_each_data_unit():
    assert len(choose(Groups(7, stored=False), RS_6_3)) == 7
    with pytest.raises(IOFault) as raised:
        choose(Groups(5, stored=False), BUILT_IN[1])
    assert str(raised.value).endswith(
        "File /f could only be written to 5 of the 6 required nodes for RS-6-3-1024k. There are 5"
        " datanode(s) running and 5 node(s) are excluded in this operation."
    )


def test_a_busy_datanode_is_better_than_a_missing_unit():
    world = Groups(5, stored=False)
    world.heartbeat("a", xceivers=50)
    assert len(choose(world)) == 5
    world.add_node("f")
    assert world.storage("a") not in choose(world)


@pytest.mark.parametrize(
    ("policy", "kind"),
    [(COLD, hdfs.ARCHIVE), (ALL_SSD, hdfs.SSD), (WARM, hdfs.DISK), (ONE_SSD, hdfs.DISK)],
)
def test_all_units_get_the_same_storage_type(policy, kind):
    world = Groups(0, stored=False)
    for name in "abcde":
        world.add_node(name, types=(hdfs.DISK, hdfs.SSD, hdfs.ARCHIVE))
    assert [storage.storage_type for storage in choose(world, policy=policy)] == [kind] * 5


def test_a_rebuilt_unit_goes_to_the_emptiest_rack():
    world = Groups(9, racks="xxyyzxyzx")
    world.down.add("e")
    world.lose("e")
    world.manager.losses.remove_node(world.node("e"), "test")
    assert world.run() == [("rebuild", 4, "h")]


@pytest.mark.parametrize("seed", range(5))
def test_a_group_in_too_few_racks_is_mended_by_copies(seed):
    world = Groups(8, racks="xxxxyxzw", seed=seed)
    assert copy_to_another_rack(world.manager, GROUP_ID)
    assert [kind for kind, _ in kinds(world.run(12))] == ["copy", "copy", "delete", "delete"]
    assert per_rack(world.census.places()) == [1, 1, 1, 2]
    world.check()


def test_a_new_rack_gets_a_unit():
    world = Groups(5, racks="xxxyyz")
    assert world.run() == []
    world.add_node("f")
    assert world.run()[0][2] == "f"
    assert per_rack(world.census.places()) == [1, 2, 2]


@pytest.mark.parametrize(("racks", "is_checked"), [("vwxyyz", True), ("uvwxyz", False)])
def test_a_new_rack_starts_a_check_only_if_a_group_can_use_it(monkeypatch, racks, is_checked):
    world = Groups(5, racks=racks)
    assert world.run() == []
    judge, judged = world.manager.redundancy.judge, []
    verdicts = judge.verdicts
    monkeypatch.setattr(judge, "verdicts", lambda rows: judged.append(rows) or verdicts(rows))
    world.add_node("f")
    world.run()
    assert bool(judged) == is_checked
    assert per_rack(world.census.places()) == [1] * 5


def test_the_configured_policy_decides_how_many_racks_are_enough():
    assert Groups(8, racks="xxxxyxzw", ec_placement=PlacementPolicy()).run() == []


@pytest.mark.parametrize(("source", "index", "deleted"), [("a", 0, "a"), ("e", 4, "f")])
def test_the_hint_of_a_move_counts_unless_it_costs_a_rack(source, index, deleted):
    world = Groups(racks="xxyyzy")
    world.put("f", index, hint=f"uuid-{source}")
    assert world.run() == [("delete", index, deleted)]
    world.check()

"""The units that readers, balancers and bad-block reports refer to."""

from __future__ import annotations

import pytest

from hdfsd.protocol.wire.messages import hdfs, namenode
from tests.support.steps import finished
from tests.unit.namenode.blocks.striped.arrange import CELL, GROUP_ID, Groups, kinds


def listed(world, name):
    identity = hdfs.DatanodeIDProto(datanodeUuid=f"uuid-{name}")
    request = namenode.GetBlocksRequestProto(datanode=identity, size=1 << 40, minBlockSize=0)
    return list(finished(world.manager.movable.listing(request, lambda _: False)).blocks.blocks)


def test_readers_get_the_good_units_and_a_decommissioned_copy_last():
    world = Groups(length=CELL + 1)
    assert world.located() == [(0, "a"), (1, "b"), (3, "d"), (4, "e")]
    world.leave("a")
    ((_, _, target),) = world.run()
    world.damage("d")
    assert world.located() == [(0, target), (1, "b"), (4, "e"), (0, "a")]


@pytest.mark.parametrize(
    ("suspects", "options", "offered"),
    [
        ("a", {}, "bcde"),
        ("ab", {}, "cdeab"),
        ("a", {"length": CELL}, "de"),
        ("a", {"avoid_suspects_for_read": False}, "abcde"),
    ],
)
def test_readers_get_no_suspect_while_they_have_a_unit_to_spare(suspects, options, offered):
    world = Groups(**options)
    for name in suspects:
        world.node(name).suspect = True
    assert "".join(name for _, name in world.located()) == offered


def test_a_group_is_corrupt_when_its_good_units_are_too_few():
    world = Groups()
    for name, is_corrupt in zip("abc", (False, False, True)):
        world.damage(name)
        assert world.manager.locations.located_block(GROUP_ID, 0).corrupt == is_corrupt
    assert [index for index, _ in world.located()] == [3, 4, 0, 1, 2]


@pytest.mark.parametrize("form", ["unit", "group", "indices"])
def test_17003_a_bad_block_report_costs_only_the_bad_unit(form):
    world = Groups()
    named = None if form == "unit" else world.group
    world.damage("c", named=named, indices=b"\x02" if form == "indices" else None)
    assert world.run() == [("rebuild", 2, "f"), ("delete", 2, "c")]
    world.check()


@pytest.mark.parametrize("length", [7 * CELL, CELL], ids=["long", "as long as its first unit"])
def test_a_report_of_a_unit_that_the_datanode_does_not_have_marks_no_other(length):
    world = Groups(length=length)
    bad = world.manager.locations.new_located_block(world.unit(0), (), 0)
    bad.locs.add().id.datanodeUuid = "uuid-d"
    assert not world.manager.reports.report_bad_blocks([bad])
    assert world.figures.corrupt == 0


def test_16333_a_balancer_moves_the_right_unit_during_a_decommission():
    world = Groups(7)
    world.leave("a")
    (entry,) = listed(world, "d")
    assert (entry.block.numBytes, entry.dataBlockNum) == (world.group.num_bytes, 3)
    assert entry.cellSize == CELL
    # Hadoop's balancer drops leaving DataNodes from the list, but not their indices.
    staying = [uuid for uuid in entry.datanodeUuids if uuid != "uuid-a"]
    index = entry.indices[staying.index("uuid-d")]
    world.put("g", index, world.disks["d"][index], hint="uuid-d")
    assert kinds(world.run()) == [("copy", 0), ("delete", 3)]
    assert not world.disks["d"]
    world.check()


def test_a_balancer_gets_each_datanode_once():
    world = Groups()
    world.lose("b")
    world.put("a", 1)
    entries = listed(world, "a")
    assert sorted(entry.indices for entry in entries) == [b"\0\2\3\4", b"\1\2\3\4"]
    assert all(entry.datanodeUuids[0] == "uuid-a" for entry in entries)

"""The repairs of a group, carried out on real bytes. The numbers are those of Hadoop's bugs."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations

import pytest

from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.datanodes import Reconstruction, Transfer
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.integers import int64
from tests.unit.namenode.blocks.striped.arrange import (
    CELL,
    GROUP_ID,
    INODE,
    RS_6_3,
    Groups,
    States,
    kinds,
)


def occupy(world, name, streams=4):
    """Gives a DataNode so many copies to make that it is busy until its next heartbeat."""
    world.node(name).transfers.extend([Transfer(BlockId(1), ())] * streams)


def tasks(world, names, **options):
    commands = [command for name in names for command in world.heartbeat(name, **options)]
    return [task for c in commands for task in c.blkECReconstructionCmd.blockECReconstructioninfo]


@pytest.mark.parametrize("length", [1, CELL, CELL + 1, 3 * CELL, 7 * CELL + 5])
def test_any_two_lost_units_are_rebuilt(length):
    for lost in combinations("abcde", 2):
        world = Groups(length=length)
        indices = [index for name in lost for index in world.disks[name]]
        world.lose(*lost)
        assert kinds(world.run(3)) == [("rebuild", index) for index in indices]
        world.check()


@pytest.mark.parametrize("layout", [Layout("xor", 2, 1, CELL), Layout("rs-legacy", 6, 3, CELL)])
def test_the_unit_of_a_dead_datanode_is_rebuilt(layout):
    world = Groups(layout.units + 1, layout=layout, heartbeat_recheck_ms=1)
    world.down.add("b")
    assert kinds(world.run(14)) == [("rebuild", 1)]
    world.check()


@pytest.mark.parametrize("lost", ["e", "de"])
def test_a_suspected_datanode_is_the_last_source_of_a_reconstruction(lost):
    world = Groups()
    world.lose(*lost)
    world.node("a").suspect = True
    world.tick()
    (task,) = tasks(world, "def")
    assert [node.id.hostName for node in task.sourceDnInfos.datanodes][-1] == "a"


def test_fewer_targets_than_lost_units_get_the_right_ones():
    world = Groups()
    world.down |= {"b", "e"}
    world.lose("b", "e")
    for name in "be":
        world.manager.losses.remove_node(world.node(name), "test")
    assert world.run() == [("rebuild", 1, "f")]
    world.add_node("g")
    assert world.run() == [("rebuild", 4, "g")]
    world.check()


def test_a_lost_group_gets_no_orders_and_loses_nothing():
    world = Groups()
    world.lose("a", "b")
    world.damage("c")
    assert world.run() == []
    assert world.figures.missing == 1


def test_an_order_that_is_not_carried_out_is_repeated_after_its_time():
    world = Groups(pending_timeout_ms=20_000)
    world.lose("a")
    world.tick()
    assert len(tasks(world, "abcdef")) == 1
    assert world.run(3) == []
    assert kinds(world.run()) == [("rebuild", 0)]
    world.check()


def test_a_task_waits_for_a_free_stream_and_ends_with_its_group():
    world = Groups()
    world.lose("a")
    world.tick()
    assert tasks(world, "abcdef", xmits=2) == []
    world.manager.edits.remove_blocks([GROUP_ID])
    assert tasks(world, "abcdef") == []


def add_groups(world, count, names):
    """Adds groups whose first units are on these DataNodes, and returns their ids."""
    first = GROUP_ID + 16 * len(world.blocks)
    ids = [BlockId(first + 16 * number) for number in range(count)]
    for group_id in ids:
        group = replace(world.group, block_id=group_id)
        world.manager.edits.add_block(INODE, group, 1, False, layout=world.layout)
        for index, name in enumerate(names):
            world.received(name, world.layout.unit(group, index))
    return ids


def test_the_most_urgent_groups_get_the_streams():
    world = Groups(5)
    add_groups(world, 20, "abcd")
    urgent = add_groups(world, 3, "abc")
    world.tick()
    first = [int64(task.block.blockId) for task in tasks(world, "de")]
    assert set(urgent) <= set(first)
    assert len(first) <= 4
    for _ in range(5):
        world.tick()
    assert len(world.node("e").reconstructions) == world.settings.streams_max


def test_groups_without_a_target_do_not_keep_other_work_waiting():
    world = Groups(3)
    add_groups(world, 20, "abc")
    block = world.add_block(replication=3)
    world.received("a", block)
    world.received("b", block)
    world.tick()
    assert world.transfers(world.heartbeat("a") + world.heartbeat("b")) == [(block.block_id, ["c"])]


def test_a_corrupt_unit_is_deleted_after_it_is_rebuilt():
    world = Groups()
    world.damage("b")
    assert world.run() == [("rebuild", 1, "f"), ("delete", 1, "b")]
    world.check()


def test_corrupt_units_make_room_where_no_datanode_is_free():
    world = Groups(5)
    world.damage("b")
    world.damage("e")
    assert kinds(world.run(10)) == [("delete", 1), ("delete", 4), ("rebuild", 1), ("rebuild", 4)]
    world.check()


def test_a_corrupt_unit_stays_while_the_others_may_have_stopped():
    world = Groups(5)
    world.damage("b")
    world.down |= {"c", "d"}
    assert world.run(10) == []


def test_14768_a_decommission_with_a_busy_holder_writes_no_wrong_parity():
    world = Groups(12, layout=RS_6_3)
    world.leave("de")
    world.lose("i")
    occupy(world, "g")
    assert kinds(world.run()) == [("copy", 3), ("copy", 4), ("rebuild", 8)]
    world.check()


def test_15186_a_unit_on_two_leaving_datanodes_is_one_source():
    world = Groups(13, layout=RS_6_3)
    world.leave("abj")
    world.put("j", 0)
    world.lose("h")
    assert kinds(world.run()) == [("copy", 0), ("copy", 1), ("rebuild", 7)]
    world.check()
    assert {world.node(name).admin_state for name in "abj"} == {States.DECOMMISSIONED}


@pytest.mark.parametrize("nodes", [5, 6])
def test_14699_a_missing_unit_is_rebuilt_beside_a_doubled_one(nodes):
    world = Groups(nodes)
    world.lose("c")
    world.put("c", 0)
    assert kinds(world.run()) == [("delete", 0), ("rebuild", 2)]
    world.check()


def test_16566_the_missing_unit_is_rebuilt_and_not_a_busy_one():
    world = Groups()
    world.lose("e")
    occupy(world, "a")
    assert kinds(world.run(1)) == [("rebuild", 4)]
    world.check()


def test_a_group_waits_while_too_many_of_its_sources_are_busy():
    world = Groups()
    world.lose("e")
    occupy(world, "a")
    occupy(world, "b")
    assert world.run(1) == []
    assert kinds(world.run(1)) == [("rebuild", 4)]


def test_14847_14849_each_leaving_unit_is_copied_once():
    world = Groups(14, layout=RS_6_3)
    world.leave("ab")
    occupy(world, "b")
    assert kinds(world.run(1)) == [("copy", 0)]
    assert world.node("b").admin_state == States.DECOMMISSION_INPROGRESS
    assert kinds(world.run(20)) == [("copy", 1)]
    assert {world.node(name).admin_state for name in "ab"} == {States.DECOMMISSIONED}
    world.check()


def test_a_missing_unit_gets_the_last_free_datanode_before_a_leaving_one():
    world = Groups()
    world.leave("ab")
    world.lose("b")
    assert world.run() == [("rebuild", 1, "f")]
    assert world.node("a").admin_state == States.DECOMMISSION_INPROGRESS
    assert world.manager.decommission.blocking_files() == {INODE}
    assert world.manager.decommission.leaving[world.node("a")].without_others == 0


@pytest.mark.parametrize("cause", ["failover", "move", "recommission"])
def test_16420_only_second_copies_are_deleted(cause):
    world = Groups(7)
    if cause == "recommission":
        world.leave("ab")
        world.run()
        world.leave("")
    else:
        if cause == "failover":
            world.fail_over()
        # The hints name the only holders of other units.
        world.put("f", 0, hint="uuid-c")
        world.put("g", 1, hint="uuid-d")
    assert kinds(world.run()) == [("delete", 0), ("delete", 1)]
    world.check()


def test_16420_a_copy_that_the_last_active_deleted_does_not_cost_the_other():
    world = Groups()
    world.put("f", 0)
    world.fail_over()
    del world.disks["f"][0]
    assert world.run() == []
    world.check()


def test_17365_a_group_written_with_only_its_data_units_is_repaired_first():
    world = Groups(stored=False)
    world.open_group("abc")
    for index, name in enumerate("abc"):
        world.put(name, index)
    world.close_group()
    assert world.figures.highest_priority == 1
    assert kinds(world.run(1)) == [("rebuild", 3), ("rebuild", 4)]
    world.lose("a", "b")
    world.run()
    world.check()


def test_units_whose_reports_are_on_their_way_are_not_rebuilt():
    world = Groups(stored=False)
    world.open_group("abcde")
    for index, name in enumerate("abc"):
        world.put(name, index)
    world.close_group()
    assert world.run() == []


def test_maintenance_copies_only_what_readers_need():
    world = Groups(8)
    world.leave(maintained="ab")
    assert world.run() == []
    world.leave(maintained="abc")
    assert world.node("c").admin_state == States.ENTERING_MAINTENANCE
    assert [kind for kind, _, _ in world.run()] == ["copy"]
    assert {world.node(name).admin_state for name in "abc"} == {States.IN_MAINTENANCE}
    assert len({index for index, _ in world.located()}) == 3
    world.leave()
    world.run()
    world.check()


def test_a_unit_in_maintenance_is_not_rebuilt_in_place_of_a_lost_one():
    world = Groups()
    world.leave(maintained="a")
    world.run()
    world.down.add("a")
    world.run()
    world.lose("d")
    assert kinds(world.run()) == [("rebuild", 3)]
    world.down.clear()
    world.leave()
    world.run()
    world.check()


def test_two_units_that_two_namenodes_sent_to_one_datanode_are_parted():
    world = Groups()
    world.lose("b")
    world.put("a", 1)
    assert world.census.live == 5
    assert [kind for kind, _, _ in world.run()] == ["copy", "delete"]
    world.check()


def test_a_group_that_one_more_loss_would_destroy_overtakes_other_orders():
    world = Groups()
    world.lose("d", "e")
    for name in world.registrations:
        occupy(world, name)
        world.node(name).reconstructions.append(Reconstruction(BlockId(-16), {}, {}))
    world.tick()
    (worker,) = [node for node in world.manager.datanodes.nodes() if node.urgent_count]
    assert [task.group_id for task in worker.reconstructions] == [GROUP_ID, -16]
    assert len(tasks(world, [worker.host], xmits=world.settings.streams_max - 1)) == 1

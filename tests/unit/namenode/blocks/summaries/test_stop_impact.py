"""These tests check how stopping some DataNodes would affect each kind of block."""

from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.summaries.datanode_totals import totals_of
from hdfsd.namenode.blocks.summaries.stop_impact import stop_impact
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.support.steps import finished
from tests.unit.namenode.blocks.conftest import block
from tests.unit.namenode.blocks.striped.arrange import INODE, Groups


def impact(world, stopping, doubted=""):
    lists = ([world.node(name).xfer_address for name in names] for names in (stopping, doubted))
    return finished(stop_impact(world.manager, *lists))


@pytest.mark.parametrize("is_open", [False, True])
def test_a_replica_must_stay_on_a_running_datanode(is_open):
    world = Groups(4, stored=False)
    if is_open:
        targets = [world.storage(name) for name in "ab"]
        world.manager.edits.add_block(INODE, block(0, 0, 1001), 3, True, targets)
    else:
        world.add_replicas("ab", world.add_block())
    assert [impact(world, names).unreadable for names in ("a", "ab", "cd")] == [0, 1, 0]
    assert impact(world, "a", doubted="b").unreadable == 1
    world.node("b").quiet = True
    assert impact(world, "a").unreadable == 1


@pytest.mark.parametrize("is_lost", [False, True])
def test_a_restarted_datanode_must_report_its_open_replica_again(is_lost):
    world, written = Groups(3, stored=False), block(0, 0, 1001)
    world.manager.edits.add_block(INODE, written, 3, True, [world.storage(n) for n in "ab"])
    world.register("b")
    world.full_report("b", [] if is_lost else [(written, ReplicaState.RWR)])
    assert impact(world, "a").unreadable == is_lost
    assert finished(totals_of(world.manager, world.now_ms)).open_on_one_node == is_lost


def test_a_group_needs_as_many_good_units_as_it_has_data_units():
    world = Groups()
    assert [impact(world, names).unreadable for names in ("ab", "abc")] == [0, 1]
    world.damage("e")
    assert impact(world, "ab").unreadable == 1


def test_a_short_group_needs_fewer_units():
    world = Groups(length=10)
    assert [impact(world, names).unreadable for names in ("abcd", "ade")] == [0, 1]


def test_an_open_group_needs_all_data_units():
    world = Groups(stored=False)
    world.open_group("abcde")
    assert [impact(world, names).unreadable for names in ("ab", "abc")] == [0, 1]
    assert impact(world, "a").needed == 3


def test_writers_need_two_datanodes_with_room():
    world = Groups(3, stored=False)
    world.heartbeat("c", remaining=0)
    found = impact(world, "a")
    assert (found.remaining, found.writable, found.needed) == (2, 1, 2)
    assert impact(world, "").needed == 0


def test_a_datanode_without_a_report_may_hold_anything():
    world = Groups(2, stored=False)
    world.add_node("c", report=False)
    assert (impact(world, "c").unreported, impact(world, "a").remaining) == (1, 1)

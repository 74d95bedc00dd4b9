"""Sums over DataNodes: only those in service count for the capacity."""

from __future__ import annotations

from hdfsd.base.ids import Block
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.blocks.summaries.datanode_totals import DataNodeTotals, totals_of
from hdfsd.protocol.wire.messages import hdfs
from tests.support.steps import finished
from tests.unit.namenode.blocks.conftest import block
from tests.unit.namenode.blocks.striped.arrange import INODE, Groups

States = hdfs.DatanodeInfoProto


def totals(world) -> DataNodeTotals:
    return finished(totals_of(world.manager, world.now_ms))


def test_capacity_and_states(world) -> None:
    for name in "abcd":
        world.add_node(name)
        world.heartbeat(name)
    one = totals(world).space.capacity // 4
    assert one > 0
    _, leaving, stale, dead = world.manager.datanodes.nodes()
    leaving.set_admin_state(States.DECOMMISSION_INPROGRESS)
    stale.last_update_ms -= 60_000
    dead.alive = False
    found = totals(world)
    assert (found.live, found.dead, found.stale, found.in_service) == (3, 1, 1, 2)
    assert found.space.capacity == 2 * one
    assert found.state(States.DECOMMISSION_INPROGRESS) == 1
    assert found.state(States.DECOMMISSION_INPROGRESS, live=False) == 0
    assert found.by_type[hdfs.DISK].nodes == 2
    assert found.versions == {"3.4.1": 3}


def test_datanodes_that_never_came_are_dead(world) -> None:
    expected = [HostEntry("10.0.0.1"), HostEntry("10.0.0.2")]
    world.manager.decommission.set_lists(HostLists(expected))
    world.add_node("a")
    assert (totals(world).live, totals(world).dead) == (1, 1)


def test_no_datanodes(world) -> None:
    assert (totals(world).live, totals(world).usages) == (0, [])


def report_damage(world: Groups, name: str, damaged: Block) -> None:
    bad = world.manager.locations.new_located_block(damaged, (), 0)
    bad.locs.add().id.datanodeUuid = f"uuid-{name}"
    world.manager.reports.report_bad_blocks([bad])


def unreadable(world: Groups) -> tuple[int, list[int]]:
    found = totals(world)
    return found.open_unreadable, found.open_damaged


def test_an_open_block_is_unreadable_if_all_replicas_are_damaged_or_silent() -> None:
    world, written = Groups(3, stored=False), block(0, 0, 1001)
    world.manager.edits.add_block(INODE, written, 3, True, [world.storage(n) for n in "ab"])
    world.node("a").quiet = True
    assert unreadable(world) == (0, [])
    world.node("b").quiet = True
    assert unreadable(world) == (1, [])
    world.node("b").quiet = False
    report_damage(world, "b", written)
    assert unreadable(world) == (1, [INODE])
    world.node("a").quiet = False
    assert unreadable(world) == (0, [])
    # A restarted DataNode that does not report its replica has lost it.
    world.register("a")
    assert unreadable(world) == (1, [INODE])
    world.register("b")
    assert unreadable(world) == (0, [])


def test_an_open_group_is_unreadable_if_more_units_are_lost_than_it_has_parity() -> None:
    world = Groups(stored=False)
    world.open_group("abcde")
    for index, name in enumerate("abc"):
        assert unreadable(world) == (0, [])
        report_damage(world, name, world.unit(index))
    assert unreadable(world) == (1, [INODE])

"""Each test lets an event overtake a long job during one of its pauses."""

from __future__ import annotations

from collections.abc import Generator, Iterator
from dataclasses import fields

import pytest

from hdfsd.base.config.sizes import Sizes
from hdfsd.base.errors import UnregisteredNode
from hdfsd.base.ids import Block, InodeId
from hdfsd.namenode.blocks.blockmap import CorruptReason
from hdfsd.namenode.blocks.host_lists import FOR_EVER_MS, HostEntry, HostLists
from hdfsd.namenode.blocks.summaries.metasave import MetaSave
from hdfsd.namenode.blocks.summaries.stop_impact import stop_impact
from hdfsd.protocol.wire.messages import hdfs
from tests.support.steps import finished
from tests.unit.namenode.blocks.conftest import World, block

States = hdfs.DatanodeInfoProto
SMALLEST = Sizes(**{one.name: 1 for one in fields(Sizes)})
A, B = HostEntry("10.0.0.1"), HostEntry("10.0.0.2")


def cluster(*, active: bool = True, **settings: int) -> World:
    world = World(active=active, sizes=SMALLEST, **settings)
    for name in "abc":
        world.add_node(name, storages=2)
    return world


def paused_report(world: World, *disks: list[Block]) -> Iterator[None]:
    request = world.report_request("a", [])
    del request.reports[:]
    for index, replicas in enumerate(disks):
        rows = [(one.block_id, one.num_bytes, one.gen_stamp, 0) for one in replicas]
        request.reports.extend(world.report_request("a", rows, storage=index).reports)
    steps: Iterator[None] = world.manager.reports.process_report(request, world.now_ms, 0)
    next(steps)
    return steps


def test_a_report_from_before_a_failover_leaves_its_disks_stale() -> None:
    world = cluster(active=False)
    steps = paused_report(world, [world.add_block(0)], [world.add_block(1)])
    world.activate()
    world.heartbeat("a")
    list(steps)
    assert all(world.storage("a", index).contents_stale for index in (0, 1))


def test_a_lifeline_does_not_make_the_next_report_current() -> None:
    world = cluster(active=False)
    world.activate()
    world.lifeline("a")
    world.full_report("a", [])
    assert world.storage("a").contents_stale


def test_a_report_undoes_no_newer_change_on_any_of_its_disks() -> None:
    world = cluster()
    first, deleted, new = map(world.add_block, range(3))
    world.received("a", deleted, storage=1)
    steps = paused_report(world, [first], [deleted])
    world.deleted("a", deleted, storage=1)
    world.received("a", new, storage=1)
    list(steps)
    assert [world.holders(one) for one in (first, deleted, new)] == [["a"], [], ["a"]]


def test_a_report_does_not_undo_a_newer_one_of_its_next_disk() -> None:
    world = cluster()
    first, new = map(world.add_block, range(2))
    steps = paused_report(world, [first], [])
    world.full_report("a", [new], storage=1)
    with pytest.raises(UnregisteredNode):
        list(steps)
    assert world.holders(new) == ["a"]


def test_an_older_queued_message_does_not_outlast_a_report() -> None:
    world = cluster(active=False)
    first = world.add_block(0)
    world.received("a", lost := block(1, stamp=1002))
    steps = paused_report(world, [first])
    world.add_block(1, stamp=1002)
    list(steps)
    assert world.holders(lost) == []


def test_deletions_that_are_dropped_during_a_report_are_found_later() -> None:
    world = cluster()
    world.add_block(5)
    steps = paused_report(world, [block(0), block(1)])
    world.manager.lifecycle.become_standby()
    list(steps)
    assert world.storage("a").node.dropped_deletions


def paused_check(world: World, lists: HostLists) -> Iterator[None]:
    """Returns a check of the DataNode "a" that has passed all rows so far."""
    last = world.add_block(9, replication=1)
    world.add_replicas("abc", last)
    world.manager.decommission.set_lists(lists)
    steps: Iterator[None] = world.manager.decommission.check(world.now_ms)
    for _ in range(world.storage("a").rows.count):
        next(steps)
    return steps


def test_a_check_for_maintenance_does_not_end_a_decommission() -> None:
    world = cluster()
    world.add_replicas("ab", world.add_block(replication=2))
    steps = paused_check(world, HostLists(maintained=[(A, FOR_EVER_MS)]))
    world.manager.decommission.set_lists(HostLists(excluded=[A]))
    list(steps)
    assert world.storage("a").node.admin_state == States.DECOMMISSION_INPROGRESS


def test_a_write_that_ends_during_the_check_keeps_its_datanode() -> None:
    world, written = cluster(), block(0)
    world.manager.edits.add_block(InodeId(16386), written, 1, True, [world.storage("a")])
    steps = paused_check(world, HostLists(excluded=[A]))
    world.received("a", written)
    world.manager.writes.commit_block(written)
    list(steps)
    assert world.storage("a").node.admin_state == States.DECOMMISSION_INPROGRESS


def test_a_check_that_a_standby_has_begun_does_not_count_after_the_failover() -> None:
    world = cluster(active=False)
    only = world.add_block(replication=1)
    steps = paused_check(world, HostLists(excluded=[A]))
    world.received("a", only)
    world.activate()
    list(steps)
    assert world.storage("a").node.admin_state == States.DECOMMISSION_INPROGRESS


def test_a_dead_datanode_whose_maintenance_ends_lets_no_other_leave() -> None:
    world = World(default_replication=1)
    world.add_replicas("ab", world.add_block(replication=2))
    world.manager.decommission.set_lists(HostLists(maintained=[(B, FOR_EVER_MS)]))
    world.tick()
    world.manager.losses.remove_node(world.storage("b").node, "it is off", keeps_replicas=True)
    world.manager.decommission.set_lists(HostLists(excluded=[A]))
    world.tick()
    assert world.storage("a").node.admin_state == States.DECOMMISSION_INPROGRESS


def test_a_planned_stop_sees_a_write_that_ends_meanwhile() -> None:
    world, written = cluster(), block(0)
    world.manager.edits.add_block(InodeId(16386), written, 1, True, [world.storage("a")])
    world.add_replicas("ab", world.add_block(1))
    steps = stop_impact(world.manager, [world.storage("a").node.xfer_address])
    next(steps)
    world.received("a", written)
    world.manager.writes.commit_block(written)
    assert finished(steps).unreadable == 1


def test_metasave_does_not_blame_the_next_block_in_a_row() -> None:
    world = cluster()
    blocks, storage = world.manager.blocks, world.storage("a")
    for number in range(2):
        bad = world.add_block(number)
        world.manager.redundancy.mark_corrupt(number, storage, bad, CorruptReason.REPORTED)
    report = MetaSave(world.manager, 1, str)
    steps: Generator[None] = report.run(world.now_ms, 0)
    while not (report.lines and report.lines[-1].startswith("Block=")):
        next(steps)
    world.manager.edits.remove_blocks([blocks.block_id(1)])
    world.received("a", world.add_block(2))
    list(steps)
    assert sum(line.startswith("Block=") for line in report.lines) == 1


def test_a_recovery_stores_no_replica_on_a_datanode_that_has_died() -> None:
    world, written = cluster(), block(0)
    targets = [world.storage(name) for name in "ab"]
    world.manager.edits.add_block(InodeId(16386), written, 2, True, targets)
    world.manager.losses.remove_node(targets[1].node, "it has died")
    world.tick()
    world.manager.edits.update_block(InodeId(16386), written, written, True)
    world.manager.recoveries.finish_recovery(written, targets)
    assert world.holders(written) == ["a"]

"""Replicas that nobody needs are deleted without waiting for the next periodic report (P22)."""

from __future__ import annotations

import pytest

from hdfsd.datanode.namenodes.messages import incremental_report
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.namenode.blocks.blockmap import CorruptReason
from hdfsd.protocol.wire.messages import datanode

OVERDUE_MS = 61_000


def with_nodes(world):
    for name in "ab":
        world.add_node(name)
    return world


def later(world):
    world.now_ms += OVERDUE_MS
    return world.commanded_deletions("a", "b")


def deleted_block(world):
    what = with_nodes(world).add_block()
    world.received("a", what)
    world.manager.edits.remove_blocks([what.block_id])
    return what


@pytest.mark.parametrize("is_confirmed", [False, True])
def test_a_standby_remembers_reported_replicas_of_deleted_blocks(worlds, is_confirmed):
    what = deleted_block(world := worlds(active=False))
    world.full_report("b", [what])
    assert world.commanded_deletions("b") == []
    if is_confirmed:
        world.deleted("b", what)
    world.activate()
    assert world.commanded_deletions("b") == ([] if is_confirmed else [what.block_id])


def test_a_standby_remembers_outdated_replicas_when_their_block_is_deleted(worlds):
    world = with_nodes(worlds(active=False))
    what = world.add_block()
    world.full_report("a", [world.block(0, stamp=1000)])
    world.manager.edits.remove_blocks([what.block_id])
    world.activate()
    assert world.commanded_deletions("a") == [what.block_id]


@pytest.mark.parametrize("catches_up", [False, True])
def test_a_standby_remembers_a_replica_that_its_pipeline_has_left(worlds, catches_up):
    world = with_nodes(worlds(active=False))
    old, new = world.add_block(open_=True), world.block(0, stamp=1002)
    world.change("b", world.RECEIVING, old)
    world.manager.edits.update_block(16386, old, new, True)
    for name in "ab" if catches_up else "a":
        world.received(name, new)
    world.activate()
    assert world.commanded_deletions("a", "b") == ([] if catches_up else [old.block_id])


def test_a_replica_that_an_append_leaves_out_is_deleted(world):
    old, new = with_nodes(world).add_block(), world.block(0, stamp=1002)
    for name in "ab":
        world.received(name, old)
    world.manager.edits.reopen_block(old.block_id, [world.storage("a")])
    world.manager.edits.update_block(16386, old, new, True)
    world.received("a", new)
    world.tick()
    assert world.commanded_deletions("b") == [old.block_id]


def test_a_good_duplicate_does_not_inherit_the_mark_of_a_corrupt_replica(world):
    world.add_node("a", storages=2)
    world.received("a", what := world.add_block())
    row = world.manager.blocks.row(what.block_id)
    world.manager.redundancy.mark_corrupt(row, world.storage("a"), what, CorruptReason.REPORTED)
    change = BlockChange("a-s1", BlockStatus.RECEIVED, what, was_corrupt=True, moved_from="a-s0")
    report = incremental_report(world.registrations["a"], "", [change], {"a-s1": "DISK"})
    world.manager.reports.received_and_deleted(report, world.now_ms)
    assert (world.counts(what).live, world.counts(what).corrupt) == (1, 0)


def test_an_unconfirmed_deletion_is_ordered_three_times(world):
    deleted_block(world)
    assert [len(later(world)) for _ in range(4)] == [1, 1, 1, 0]


def test_a_confirmed_deletion_is_not_repeated(world):
    what = deleted_block(world)
    assert later(world) == [what.block_id]
    world.deleted("a", what)
    assert later(world) == []


def test_a_deletion_is_not_repeated_when_the_other_replica_is_lost(world):
    what = with_nodes(world).add_block(replication=1)
    for name in "ab":
        world.received(name, what)
    (keeper,) = [name for name in "ab" if not world.commanded_deletions(name)]
    assert later(world) == [what.block_id]
    world.deleted(keeper, what)
    assert later(world) == []


@pytest.mark.parametrize("is_kept_first", [False, True])
def test_a_deletion_is_not_repeated_after_the_surplus_replica_was_lost(world, is_kept_first):
    """The DataNode may have received a new copy meanwhile, which it has not reported yet."""
    what = with_nodes(world).add_block(replication=1)
    for name in "ab":
        world.received(name, what)
    (chosen,) = [name for name in "ab" if world.commanded_deletions(name)]
    world.manager.edits.set_replication([what.block_id], 2)
    if is_kept_first:
        world.full_report(chosen, [what])
        assert world.commanded_deletions(chosen) == []
        assert world.counts(what).live == 2
    world.full_report(chosen, [])
    assert later(world) == []


def test_the_unfinished_replica_of_a_deleted_file_goes_after_a_while(worlds):
    world = worlds(heartbeat_interval_ms=100)
    what = with_nodes(world).add_block(open_=True)
    world.change("a", world.RECEIVING, what)
    world.manager.edits.remove_blocks([what.block_id])
    world.now_ms += 10_000
    assert world.commanded_deletions("a") == []
    assert later(world) == [what.block_id]


def test_reports_after_the_deletion_neither_end_nor_extend_the_writers_time(worlds):
    world = worlds(heartbeat_interval_ms=100)
    what = with_nodes(world).add_block(open_=True)
    world.manager.edits.remove_blocks([what.block_id])
    for expected in ([], [], [what.block_id]):
        world.change("a", world.RECEIVING, what)
        world.now_ms += 25_000
        assert world.commanded_deletions("a") == expected


def test_deletions_of_an_earlier_term_are_found_by_a_report(world):
    deleted_block(world)
    world.manager.lifecycle.become_standby()
    world.activate()
    assert later(world) == []
    world.tick()
    kinds = [[command.cmdType for command in world.heartbeat(name)] for name in "ab"]
    assert kinds == [[datanode.DatanodeCommandProto.RegisterCommand], []]


def test_a_report_visits_only_the_work_of_its_own_storage(world):
    what = with_nodes(world).add_block()
    excess, queued = world.manager.redundancy.excess, world.manager.reconciler.queued_messages
    for number in range(1, 2_000):
        excess.add(what.block_id + number, world.storage("a"), 0)
        queued.add(world.storage("a"), world.block(number), None)
    report = world.report_request("b", [])
    assert list(world.manager.reports.process_report(report, world.now_ms, 0)) == []

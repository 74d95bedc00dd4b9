"""Blocks under construction while DataNodes leave, restart and report damage."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import NotReplicatedYet
from hdfsd.base.ids import Block, GenStamp, InodeId
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.blocks.manager_parts.lifecycle import LATE_REPORTS_MS
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.replica_state import ReplicaState

States = hdfs.DatanodeInfoProto


def exclude_first(world: Any) -> Any:
    world.manager.decommission.set_lists(HostLists(excluded=[HostEntry("10.0.0.1")]))
    return world.manager.datanodes.get("uuid-a")


def report_bad(world: Any, name: str, block: Block) -> bool:
    located = world.manager.locations.new_located_block(block, [world.storage(name)], 0)
    return bool(world.manager.reports.report_bad_blocks([located]))


def started(worlds: Any, names: str, **settings: Any) -> Any:
    world = worlds(decommission_interval_ms=0, **settings)
    for name in names:
        world.add_node(name, storages=2)
    return world


@pytest.mark.parametrize(
    ("pipeline", "state"), [("a", States.DECOMMISSION_INPROGRESS), ("ab", States.DECOMMISSIONED)]
)
def test_a_datanode_stays_while_only_it_has_an_open_block(
    worlds: Any, pipeline: str, state: int
) -> None:
    world = started(worlds, "ab")
    block = world.add_block(open_=True)
    for name in pipeline:
        world.change(name, world.RECEIVING, block)
    node = exclude_first(world)
    world.tick()
    assert node.admin_state == state
    assert bool(world.manager.decommission.blocking_files()) == (pipeline == "a")


def test_a_datanode_has_not_left_if_a_pipeline_shrinks_to_it(worlds: Any) -> None:
    world = started(worlds, "ab")
    block = world.add_block(open_=True)
    for name in "ab":
        world.change(name, world.RECEIVING, block)
    node = exclude_first(world)
    world.tick()
    world.manager.writes.set_expected(block.block_id, [world.storage("a")])
    world.tick()
    assert node.admin_state == States.DECOMMISSION_INPROGRESS


def test_a_new_active_checks_again_what_it_decided_as_a_standby(worlds: Any) -> None:
    world = started(worlds, "ab", active=False)
    node = exclude_first(world)
    world.tick()
    assert node.admin_state == States.DECOMMISSIONED
    world.received("a", world.add_block(replication=1))
    world.activate()
    world.tick()
    assert node.admin_state == States.DECOMMISSION_INPROGRESS


def test_an_outdated_replica_makes_room_for_the_copy_from_a_leaving_datanode(worlds: Any) -> None:
    world = started(worlds, "ab")
    block = world.add_block(replication=1, stamp=1002)
    world.received("a", block)
    exclude_first(world)
    world.full_report("b", [world.block(0, 50, 1001)])
    assert world.commanded_deletions("b") == [block.block_id]
    world.tick()
    assert world.transfers(world.heartbeat("a")) == [(block.block_id, ["b"])]


def test_a_corrupt_replica_makes_room_if_no_other_datanode_is_left(worlds: Any) -> None:
    world = started(worlds, "abc")
    block = world.add_block()
    for name in "abc":
        world.received(name, block)
    assert report_bad(world, "c", block)
    world.tick()
    assert world.commanded_deletions("a", "b", "c") == [block.block_id]
    assert world.holders(block) == ["a", "b"]


def test_reports_of_unknown_or_changed_replicas_are_not_accepted(worlds: Any) -> None:
    world = started(worlds, "ab")
    block = world.add_block(stamp=1002)
    world.received("a", block)
    assert not report_bad(world, "a", world.block(1))
    assert not report_bad(world, "b", block)
    assert not report_bad(world, "a", world.block(0, stamp=1001))
    assert world.counts(block).corrupt == 0


def test_an_append_gets_each_good_datanode_once(worlds: Any) -> None:
    world = started(worlds, "abc")
    block = world.add_block(open_=True)
    world.manager.writes.set_expected(block.block_id, [world.storage(name) for name in "abc"])
    for name in "abc":
        world.received(name, block, storage=1)  # A DataNode chooses its volume itself.
    world.manager.writes.commit_block(block)
    assert world.manager.redundancy.pending.count == 0
    report_bad(world, "c", block)
    world.manager.edits.reopen_block(block.block_id)
    assert world.manager.status.expected(block.block_id) == [
        world.storage(name, 1) for name in "ab"
    ]


def test_a_block_counts_as_unwritten_only_when_no_datanode_can_be_late(worlds: Any) -> None:
    world = started(worlds, "a")
    block = world.add_block(length=0, open_=True)
    assert not world.manager.status.is_unwritten(block.block_id)
    world.now_ms += world.settings.dead_after_ms + 1
    world.heartbeat("a")
    assert world.manager.status.is_unwritten(block.block_id)
    world.add_node("b", report=False)
    assert not world.manager.status.is_unwritten(block.block_id)
    world.full_report("b", [(block, ReplicaState.RWR)])
    assert not world.manager.status.is_unwritten(block.block_id)


def test_after_a_failover_only_new_full_reports_show_that_a_block_is_unwritten(worlds: Any) -> None:
    world = started(worlds, "a")
    block, manager = world.add_block(length=0, open_=True), world.manager
    node = manager.datanodes.get("uuid-a")
    world.now_ms += world.settings.dead_after_ms + 1
    world.heartbeat("a")
    manager.lifecycle.become_standby()
    world.activate()
    world.heartbeat("a")
    assert not manager.status.is_unwritten(block.block_id)
    manager.lifecycle.want_current_reports(world.now_ms + LATE_REPORTS_MS - 1)
    assert not node.report_wanted
    manager.lifecycle.want_current_reports(world.now_ms + LATE_REPORTS_MS)
    assert node.report_wanted
    for storage in range(2):
        assert not manager.status.is_unwritten(block.block_id)
        world.full_report("a", [], storage=storage)
    assert manager.status.is_unwritten(block.block_id)


def test_a_recovery_may_be_repeated_when_its_primary_is_silent(worlds: Any) -> None:
    world = started(worlds, "ab")
    block, manager = world.add_block(open_=True), world.manager
    manager.writes.set_expected(block.block_id, [world.storage(name) for name in "ab"])
    manager.recoveries.start_recovery(block.block_id, GenStamp(1002), world.now_ms)
    assert world.heartbeat("a")[0].HasField("recoveryCmd")
    assert not manager.status.can_recover(block.block_id)
    world.now_ms += world.settings.silent_after_ms + 1
    world.heartbeat("b")
    assert manager.status.can_recover(block.block_id)


def test_the_source_of_a_truncation_outlives_its_snapshot(worlds: Any) -> None:
    world = started(worlds, "a")
    source, manager = world.add_block(), world.manager
    world.received("a", source)
    copy = world.block(1, 10, 1002)
    manager.edits.add_copy(InodeId(16386), copy, 1, source.block_id)
    manager.edits.remove_blocks([source.block_id])
    assert world.commanded_deletions("a") == []
    manager.edits.update_block(InodeId(16386), copy, copy, complete=True)
    assert world.commanded_deletions("a") == [source.block_id]


@pytest.mark.parametrize("best_effort", [True, False])
@pytest.mark.parametrize("is_retry", [True, False])
def test_a_writer_that_can_continue_waits_for_a_restart_only_with_its_last_replica(
    worlds: Any, best_effort: bool, is_retry: bool
) -> None:
    world = worlds(writers_continue=best_effort)
    for name in "abc":
        world.add_node(name)
    world.manager.heartbeats.stop_announced(world.registrations["a"], world.now_ms)

    def waits(pipeline: str, excluded: str) -> bool:
        storages, uuids = list(map(world.storage, pipeline)), [f"uuid-{n}" for n in excluded]
        return bool(world.manager.targets.holds_writer(storages, uuids, is_retry=is_retry))

    assert waits("bc", "a") != best_effort
    assert waits("bc", "bca") != best_effort
    assert not waits("bc", "abc")
    assert waits("b", "ac")
    assert waits("b", "acb")


def test_writers_wait_for_a_datanode_that_restarts_and_then_get_it_again(worlds: Any) -> None:
    world = started(worlds, "a")
    manager = world.manager
    manager.heartbeats.stop_announced(world.registrations["a"], world.now_ms)
    with pytest.raises(NotReplicatedYet, match="a DataNode is restarting"):
        manager.targets.choose_targets(1, 100, writer=None)
    world.tick(world.settings.restart_ms)
    assert not manager.targets.awaits_restart()
    world.register("a")
    found = manager.targets.choose_additional(1, 100, writer=None, existing=[], excluded=["uuid-a"])
    assert [storage.node.host for storage in found] == ["a"]


def test_a_recovery_does_not_ask_a_datanode_whose_volume_has_failed(worlds: Any) -> None:
    world = started(worlds, "a")
    block = world.add_block(open_=True)
    world.change("a", world.RECEIVING, block)
    manager = world.manager
    assert manager.recoveries.start_recovery(block.block_id, 1005, world.now_ms)
    world.storage("a").failed = True
    assert manager.recoveries.take_recoveries(manager.datanodes.get("uuid-a")) == []
    assert manager.status.location_count(block.block_id) == 0
    assert not manager.status.is_unwritten(block.block_id)


@pytest.mark.parametrize(("has_failed", "holders"), [(False, ["a"]), (True, [])])
def test_a_queued_report_adds_no_replica_to_a_volume_that_has_failed_since(
    worlds: Any, has_failed: bool, holders: list[str]
) -> None:
    world = started(worlds, "a", active=False)
    block = world.block(0)
    world.received("a", block)
    world.storage("a").failed = has_failed
    world.add_block(0)
    world.activate()
    assert world.holders(block) == holders

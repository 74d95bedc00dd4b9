"""The messages of DataNodes arrive late, or in an order that hides what has happened."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.base.ids import GenStamp, InodeId
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.protocol.wire.messages import datanode, hdfs
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.unit.namenode.blocks.conftest import RECEIVING, World, block, registration
from tests.unit.namenode.blocks.striped.arrange import Groups

States = hdfs.DatanodeInfoProto
REGISTER = datanode.DatanodeCommandProto.RegisterCommand


def deleted_stamps(world: World, name: str) -> set[int]:
    """Returns the stamps that the DataNode must delete, once writers have had their time."""
    commands = world.heartbeat(name)
    world.now_ms += 61_000
    return {one.genStamp for cmd in commands + world.heartbeat(name) for one in cmd.blkCmd.blocks}


def test_a_report_that_overtakes_the_return_of_its_disk_is_asked_for_again(world: World) -> None:
    world.add_node("a")
    world.heartbeat("a", failed=[0])
    world.full_report("a", [only := world.add_block()])
    world.heartbeat("a")
    assert [one.cmdType for one in world.heartbeat("a")] == [REGISTER]
    world.register("a")
    assert world.heartbeat("a") == []
    world.full_report("a", [only])
    assert world.holders(only) == ["a"]


def test_a_datanode_leaves_only_after_it_has_reported_to_the_new_active_namenode() -> None:
    world = World(active=False)
    node, only = world.add_node("a"), world.add_block(replication=1)
    world.activate()
    world.manager.decommission.set_lists(HostLists(excluded=[HostEntry(node.ip)]))
    world.tick()
    assert node.admin_state == States.DECOMMISSION_INPROGRESS
    assert [one.cmdType for one in world.heartbeat("a")] == [REGISTER]
    world.register("a")
    world.heartbeat("a")
    world.full_report("a", [only])
    world.tick()
    assert world.manager.decommission.leaving[node].blocks == [only.block_id]


def test_a_replaced_datanode_is_no_longer_leaving(world: World) -> None:
    old = world.add_node("a")
    world.manager.decommission.set_lists(HostLists(excluded=[HostEntry(old.ip)]))
    world.manager.heartbeats.register(registration("b", 1), old.ip, world.now_ms)
    assert [node.host for node in world.manager.decommission.leaving] == ["b"]


def test_a_replica_is_deleted_with_the_stamp_that_an_append_has_given_it(world: World) -> None:
    world.add_replicas("a", old := world.add_block(replication=1))
    world.manager.edits.reopen_block(old.block_id)
    world.manager.edits.update_gen_stamp(GenStamp(1002))
    world.change("a", RECEIVING, block(0, stamp=1002))
    world.manager.edits.remove_blocks([old.block_id])
    assert deleted_stamps(world, "a") == {1002}


def test_an_outdated_unit_is_deleted_with_its_own_stamp_after_a_recovery() -> None:
    world = Groups(5, stored=False)
    world.open_group()
    world.full_report("e", [(replace(world.unit(4), gen_stamp=1000), ReplicaState.RWR)])
    world.manager.recoveries.start_recovery(world.group.block_id, GenStamp(1002), world.now_ms)
    world.manager.edits.remove_blocks([world.group.block_id])
    assert deleted_stamps(world, "e") == {1000}


def test_a_guessed_stamp_does_not_replace_the_reported_one(world: World) -> None:
    world.add_replicas("ab", old := world.add_block(replication=1, stamp=1000))
    edits, new = world.manager.edits, block(0, stamp=1005)
    edits.reopen_block(old.block_id, [world.storage("a")])
    edits.update_gen_stamp(new.gen_stamp)
    world.received("a", new)
    edits.update_block(InodeId(16386), old, new, True)
    world.received("b", block(0, stamp=1003))
    world.tick()
    world.now_ms += 1
    world.heartbeat("a")
    assert deleted_stamps(world, "b") == {1003}


def test_a_standby_does_not_keep_a_replica_that_was_moved_and_then_deleted() -> None:
    world, ahead = World(active=False), block(0, stamp=1002)
    world.add_node("a", storages=2)
    world.received("a", ahead)
    world.received("a", ahead, storage=1)
    world.deleted("a", ahead, storage=1)
    world.add_block(stamp=1002)
    assert world.holders(ahead) == []


def test_a_lost_deletion_is_repeated_after_the_replica_has_moved() -> None:
    world = World(excess_timeout_ms=5000)
    world.add_node("a", storages=2, remaining=1)
    world.add_replicas("ab", surplus := world.add_block(replication=1))
    world.received("a", surplus, storage=1)
    assert world.commanded_deletions("a") == [surplus.block_id]
    world.tick(6000)
    assert world.commanded_deletions("a") == [surplus.block_id]


def test_an_outdated_replica_on_a_failed_disk_does_not_start_recoveries_for_ever(
    world: World,
) -> None:
    world.add_node("a")
    written = world.add_block(open_=True)
    world.change("a", RECEIVING, block(0, stamp=1000))
    assert world.manager.recoveries.start_recovery(written.block_id, GenStamp(1002), world.now_ms)
    assert world.heartbeat("a", failed=[0]) == []
    assert not world.manager.status.can_recover(written.block_id)


def test_the_last_replica_counts_again_if_its_deletion_was_lost(world: World) -> None:
    world.add_node("a", remaining=1)
    world.add_replicas("ab", only := world.add_block(replication=1))
    assert world.commanded_deletions("a") == [only.block_id]
    world.heartbeat("b", failed=[0])
    world.tick(61_000)
    assert world.heartbeat("a") == []
    assert [one.cmdType for one in world.heartbeat("a")] == [REGISTER]
    world.register("a")
    world.full_report("a", [only])
    assert world.heartbeat("a") == []
    assert (world.counts(only).live, world.manager.redundancy.needed.missing_count) == (1, 0)


def test_the_deletion_of_an_outdated_replica_ends_when_it_is_up_to_date(world: World) -> None:
    node, only = world.add_node("a"), world.add_block(replication=1)
    world.manager.redundancy.removals.invalidate(node, block(0, stamp=1000))
    world.received("a", only)
    assert world.manager.redundancy.removals.deletion_count == 0


def test_a_late_report_of_an_older_stamp_does_not_hide_a_surplus_replica(world: World) -> None:
    world.add_node("a", remaining=1)
    world.add_replicas("ab", surplus := world.add_block(replication=1))
    world.storage("b").contents_stale = True
    world.change("a", RECEIVING, block(0, stamp=1000))
    world.received("a", surplus)
    assert not world.manager.blocks.corrupt


def test_the_result_of_a_recovery_does_not_undo_a_reported_move(world: World) -> None:
    world.add_node("a", storages=2)
    written = world.add_block(replication=1, open_=True)
    world.received("a", written, storage=1)
    world.manager.edits.update_block(InodeId(16386), written, written, True)
    world.manager.recoveries.finish_recovery(written, [world.storage("a", 0)])
    assert [world.storage("a", index).rows.count for index in (0, 1)] == [0, 1]

from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.namenode.blocks.blockmap import BlockState
from tests.unit.namenode.blocks.manager_parts.arrange import Kind, nodes, open_block


def test_any_recovery_finishes_a_truncation(world):
    """A standby learns of a truncation from the journal; recovery starts once it is active."""
    nodes(world, "a")
    what = world.add_block()
    world.received("a", what)
    assert world.manager.status.truncating_to(what.block_id) is None
    world.manager.edits.reopen_block(what.block_id, truncate_to=40)
    assert world.manager.status.truncating_to(what.block_id) == 40
    assert world.manager.recoveries.start_recovery(what.block_id, 1002, world.now_ms)
    ((recovering,),) = (command.recoveryCmd.blocks for command in world.heartbeat("a"))
    assert (recovering.truncateBlock.numBytes, recovering.newGenStamp) == (40, 1002)
    agreed = world.block(0, 40, 1002)
    world.manager.edits.update_block(16386, what, agreed, True)
    world.manager.recoveries.finish_recovery(agreed, [world.storage("a")])
    assert world.manager.status.is_complete(what.block_id)
    assert world.manager.status.truncating_to(what.block_id) is None


def test_a_replica_does_not_count_if_its_volume_failed_during_the_recovery(world):
    nodes(world, "ab")
    what, agreed = open_block(world, "ab"), world.block(0, 40, 1005)
    assert world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    good, failed = world.storage("a"), world.storage("b")
    failed.failed = True
    world.manager.edits.update_block(16386, what, agreed, True)
    world.manager.recoveries.finish_recovery(agreed, [good, failed])
    blocks = world.manager.blocks
    assert list(blocks.holders(blocks.row(what.block_id))) == [good]


def test_a_recovery_from_command_to_agreement(world):
    nodes(world, "ab")
    what = open_block(world, "ab")
    assert world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    assert world.manager.status.is_under_recovery(what.block_id)
    assert world.manager.status.recovery_id(what.block_id) == 1005
    assert world.manager.status.truncating_to(what.block_id) is None
    commands = world.heartbeat("a") + world.heartbeat("b")
    (recovering,) = commands[0].recoveryCmd.blocks
    assert recovering.newGenStamp == 1005
    assert not recovering.HasField("truncateBlock")
    assert sorted(info.id.hostName for info in recovering.block.locs) == ["a", "b"]
    assert world.heartbeat("a") + world.heartbeat("b") == []
    agreed = world.block(0, 77, 1005)
    world.manager.edits.update_block(16386, what, agreed, True)
    world.manager.recoveries.finish_recovery(agreed, [world.storage("b")])
    assert world.manager.status.is_complete(what.block_id)
    assert world.holders(what) == ["b"]
    assert world.manager.status.recovery_id(what.block_id) is None


def test_a_recovery_that_leaves_the_file_open(world):
    nodes(world, "ab")
    what = open_block(world, "ab")
    world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms, new_length=3)
    assert world.manager.status.truncating_to(what.block_id) == 3
    agreed = world.block(0, 77, 1005)
    world.manager.edits.update_block(16386, what, agreed, False)
    world.manager.recoveries.finish_recovery(agreed, [world.storage("a")])
    assert world.manager.status.state(what.block_id) == BlockState.UNDER_CONSTRUCTION
    assert world.manager.status.recovery_id(what.block_id) is None
    assert [s.node.host for s in world.manager.status.expected(what.block_id)] == ["a"]


def test_a_recovery_without_replicas_can_not_be_led(world):
    what = world.add_block(open_=True)
    assert not world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    with pytest.raises(KeyError):
        world.manager.recoveries.start_recovery(world.add_block(1).block_id, 1006, world.now_ms)
    with pytest.raises(KeyError):
        world.manager.recoveries.start_recovery(world.block(9).block_id, 1006, world.now_ms)


def test_a_recovery_is_tried_again_after_thirty_heartbeats(world):
    nodes(world, "ab")
    what = open_block(world, "ab")
    assert world.manager.status.can_recover(what.block_id)
    assert world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    assert not world.manager.status.can_recover(what.block_id)
    world.now_ms += 90_000
    world.heartbeat("a")
    assert not world.manager.status.can_recover(what.block_id)
    world.now_ms += 1
    world.heartbeat("a")
    assert world.manager.status.can_recover(what.block_id)


def test_a_recovery_may_start_again_once_its_primary_has_registered_again(world):
    nodes(world, "ab")
    what = open_block(world, "ab")
    world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    (primary,) = [name for name in "ab" if world.heartbeat(name)]
    world.register(primary)
    assert world.manager.status.can_recover(what.block_id)


def test_a_recovery_that_waits_for_a_silent_primary_gets_another_one(world):
    nodes(world, "ab")
    what = open_block(world, "ab")
    world.now_ms += 1
    world.heartbeat("a")  # "a" becomes the primary, but sends no further heartbeat.
    world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    world.tick(12_000)
    assert world.heartbeat("b") == []
    world.tick(1)
    (command,) = world.heartbeat("b")
    assert command.recoveryCmd.blocks[0].newGenStamp == 1005
    assert world.heartbeat("a") == []


def test_a_recovery_keeps_a_silent_primary_if_there_is_no_other_node(world):
    nodes(world, "a")
    what = open_block(world, "a")
    world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    world.tick(13_000)
    (command,) = world.heartbeat("a")
    assert command.cmdType == Kind.BlockRecoveryCommand


def test_a_committed_block_without_replicas_is_recovered(world):
    nodes(world, "ab")
    what = open_block(world, "ab")
    done = world.block(0, 77)
    assert world.manager.writes.commit_block(done)
    assert world.manager.status.is_committed(done.block_id)
    assert world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    with pytest.raises(IOFault, match="whereas it is under recovery"):
        world.manager.writes.commit_block(done)
    agreed = world.block(0, 77, 1005)
    world.manager.edits.update_block(16386, done, agreed, True)
    world.manager.recoveries.finish_recovery(agreed, [world.storage("b")])
    assert world.manager.status.is_complete(what.block_id)


def test_a_recovery_of_a_removed_block_is_not_commanded(world):
    nodes(world, "a")
    what = open_block(world, "a")
    world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    world.manager.edits.remove_blocks([what.block_id])
    assert world.heartbeat("a") == []


def test_a_second_primary_gets_the_whole_time(world):
    nodes(world, "ab")
    what = open_block(world, "ab")
    world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    world.now_ms += 15_000
    assert world.heartbeat("b") == []
    world.tick(0)
    for step_ms, may_repeat in ((world.settings.recovery_timeout_ms, False), (1, True)):
        world.now_ms += step_ms
        world.heartbeat("b")
        assert world.manager.status.can_recover(what.block_id) == may_repeat


def test_recoveries_that_have_become_impossible_hold_up_no_other(world):
    nodes(world, "a", storages=2)
    ids = [world.add_block(number, open_=True).block_id for number in range(3)]
    for block_id, volume in zip(ids, (0, 1, 0), strict=True):
        world.manager.writes.set_expected(block_id, [world.storage("a", volume)])
        world.manager.recoveries.start_recovery(block_id, 1005, world.now_ms)
    world.manager.edits.remove_blocks(ids[:1])
    commands = world.heartbeat("a", failed=[1])
    assert [one.block.b.blockId for c in commands for one in c.recoveryCmd.blocks] == ids[2:]


def test_a_recovery_also_asks_holders_outside_the_pipeline(world):
    world.add_replicas("ab", what := world.add_block())
    world.manager.edits.reopen_block(what.block_id, [world.storage("a")])
    world.manager.blocks.add_replica(world.manager.blocks.row(what.block_id), world.storage("b"))
    world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    world.tick(0)
    (task,) = world.manager.recoveries.take_recoveries(world.storage("a").node)
    assert task.storages == [world.storage("a"), world.storage("b")]


def test_the_recovery_of_a_removed_block_gets_no_other_primary(world):
    nodes(world, "ab")
    what = open_block(world, "ab")
    world.manager.recoveries.start_recovery(what.block_id, 1005, world.now_ms)
    world.manager.edits.remove_blocks([what.block_id])
    world.tick(13_000)
    assert world.heartbeat("a") + world.heartbeat("b") == []

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.blocks import SafemodeSettings
from hdfsd.namenode.blocks.safemode import SafeModeStatus
from tests.unit.namenode.blocks.striped.arrange import Groups


def loaded(worlds, count, **settings):
    """A NameNode that has just loaded `count` blocks."""
    world = worlds(active=False, **settings)
    safe_mode = world.manager.safe_mode
    safe_mode.status = SafeModeStatus.LOADING
    for number in range(count):
        world.add_block(number)
    world.manager.lifecycle.finish_loading(world.now_ms)
    return world, safe_mode


def test_an_empty_namespace_is_never_in_safe_mode(worlds):
    world, safe_mode = loaded(worlds, 0, safemode=SafemodeSettings(extension_ms=30_000))
    assert not safe_mode.active
    assert safe_mode.message(world.now_ms) == ""


def test_without_extension_it_is_left_with_the_last_needed_report(worlds):
    world, safe_mode = loaded(worlds, 10, safemode=SafemodeSettings(threshold=0.8, extension_ms=0))
    world.add_node("a")
    for number in range(8):
        assert safe_mode.is_startup
        world.received("a", world.block(number))
    assert not safe_mode.active


def test_the_text_counts_down(worlds):
    world, safe_mode = loaded(
        worlds, 10, safemode=SafemodeSettings(datanodes_min=1, extension_ms=30_000)
    )
    assert safe_mode.message(world.now_ms) == (
        "The reported blocks 0 needs additional 9 blocks to reach the threshold 0.9990 of total "
        "blocks 10.\nThe number of live datanodes is not calculated since reported blocks hasn't "
        "reached the threshold. Safe mode will be turned off automatically once the thresholds "
        "have been reached."
    )
    world.add_node("a")
    world.full_report("a", [world.block(number) for number in range(10)])
    assert safe_mode.status is SafeModeStatus.EXTENSION
    assert safe_mode.message(world.now_ms + 1) == (
        "The reported blocks 10 has reached the threshold 0.9990 of total blocks 10. The number "
        "of live datanodes 1 has reached the minimum number 1. In safe mode extension. Safe mode "
        "will be turned off automatically in 29 seconds."
    )
    world.tick(29_999)
    assert safe_mode.active
    world.tick(1)
    assert not safe_mode.active


def test_the_extension_ends_only_while_the_thresholds_hold(worlds):
    world, safe_mode = loaded(
        worlds, 1, safemode=SafemodeSettings(threshold=1.0, extension_ms=1_000)
    )
    world.add_node("a")
    world.received("a", world.block(0))
    assert safe_mode.status is SafeModeStatus.EXTENSION
    world.deleted("a", world.block(0))
    world.tick(2_000)
    assert safe_mode.active
    world.received("a", world.block(0))
    assert not safe_mode.active


@pytest.mark.parametrize(
    ("share", "total", "needed"), [(0.999, 1000, 999), (0.999, 1, 0), (0.5, 3, 1), (1.5, 10, 15)]
)
def test_the_threshold_is_rounded_down(worlds, share, total, needed):
    _, safe_mode = loaded(worlds, total, safemode=SafemodeSettings(threshold=share, extension_ms=0))
    assert safe_mode.block_threshold == needed
    assert safe_mode.active == (needed > 0)


def test_min_datanodes_alone_can_hold_it(worlds):
    world, safe_mode = loaded(worlds, 0, safemode=SafemodeSettings(datanodes_min=2, extension_ms=0))
    world.add_node("a")
    assert safe_mode.active
    world.add_node("b")
    assert not safe_mode.active


def test_safe_replication_may_be_more_than_one(worlds):
    world, safe_mode = loaded(
        worlds, 1, safemode=SafemodeSettings(threshold=1.0, replication_min=2, extension_ms=0)
    )
    world.add_node("a")
    world.received("a", world.block(0))
    assert safe_mode.active
    world.add_node("b")
    world.received("b", world.block(0))
    assert not safe_mode.active


def test_blocks_that_come_and_go_by_edits_move_the_total(worlds):
    world, safe_mode = loaded(worlds, 2, safemode=SafemodeSettings(threshold=1.0, extension_ms=0))
    world.add_node("a")
    world.received("a", world.block(0))
    world.add_block(2, open_=True)
    assert safe_mode.block_threshold == 2
    world.manager.edits.remove_blocks([world.block(1).block_id])
    world.tick()
    assert not safe_mode.active


def test_by_hand_and_for_low_resources(worlds):
    world, safe_mode = loaded(worlds, 0)
    world.manager.safe_mode.enter()
    assert safe_mode.active
    assert not safe_mode.is_startup
    assert safe_mode.message(0) == (
        'It was turned on manually. Use "hdfs dfsadmin -safemode leave" to turn safe mode off.'
    )
    world.tick()
    assert safe_mode.active
    safe_mode.resources_low = True
    assert safe_mode.message(0).startswith("Resources are low on NN. Please add or free up")
    for _ in world.manager.lifecycle.leave_safe_mode(world.now_ms):
        pass
    assert not safe_mode.active


def test_leaving_by_hand_ends_the_startup_kind_too(worlds):
    world, safe_mode = loaded(worlds, 5)
    assert safe_mode.is_startup
    list(world.manager.lifecycle.leave_safe_mode(world.now_ms))
    assert not safe_mode.active


def restored(worlds, *, extension_ms=0):
    """A NameNode that knows only block 0 of the two blocks that a DataNode reports."""
    world, safe_mode = loaded(worlds, 1, safemode=SafemodeSettings(extension_ms=extension_ms))
    world.activate()
    world.add_node("a", report=False)
    world.full_report("a", [world.block(0), world.block(1, length=77, stamp=1002)])
    return world, safe_mode


def test_blocks_from_the_future_keep_it_on(worlds):
    world, safe_mode = restored(worlds)
    world.tick(60_000)
    assert safe_mode.is_startup
    assert safe_mode.message(world.now_ms) == (
        "The reported blocks 1 has reached the threshold 0.9990 of total blocks 1. The minimum "
        "number of live datanodes is not required. Name node detected blocks with generation "
        "stamps in future. This means that Name node metadata is inconsistent. This can happen if "
        "Name node metadata files have been manually replaced. Exiting safe mode will cause loss "
        "of 77 byte(s). Please restart name node with right metadata or use "
        '"hdfs dfsadmin -safemode forceExit" if you are certain that the NameNode was started with '
        "the correct FsImage and edit logs. If you encountered this during a rollback, it is safe "
        "to exit with -safemode forceExit."
    )
    assert world.manager.statistics.fs_stats().blocks_in_future == 77


def test_a_datanode_without_its_block_from_the_future_ends_it(worlds):
    """It was restarted without the replica: there is no more to lose."""
    world, safe_mode = restored(worlds)
    world.register("a")
    world.heartbeat("a")
    world.full_report("a", [world.block(0)])
    assert world.manager.reconciler.bytes_in_future == 0
    assert not safe_mode.active


def test_only_force_accepts_the_loss_of_blocks_from_the_future(worlds):
    world, safe_mode = restored(worlds)
    world.manager.safe_mode.enter()
    list(world.manager.lifecycle.leave_safe_mode(world.now_ms))
    assert safe_mode.active
    assert "forceExit" in safe_mode.message(world.now_ms)
    assert world.commanded_deletions("a") == []
    list(world.manager.lifecycle.leave_safe_mode(world.now_ms, force=True))
    assert not safe_mode.active
    assert world.manager.reconciler.bytes_in_future == 0
    assert world.commanded_deletions("a") == [world.block(1).block_id]
    world.full_report("a", [world.block(0), world.block(2, stamp=1003)])
    assert not safe_mode.active


def test_a_late_datanode_with_blocks_from_the_future_turns_it_on_again(worlds):
    world, safe_mode = loaded(worlds, 1)
    world.activate()
    world.add_node("a", report=False)
    world.full_report("a", [world.block(0)])
    assert not safe_mode.active
    world.add_node("b", report=False)
    world.full_report("b", [world.block(1, stamp=1002)])
    assert safe_mode.active
    assert world.commanded_deletions("b") == []


@pytest.mark.parametrize("forced", [False, True])
def test_a_standby_finds_blocks_from_the_future_when_it_becomes_active(worlds, forced):
    world, safe_mode = loaded(worlds, 1)
    world.add_node("a", report=False)
    world.full_report("a", [world.block(0), world.block(1, stamp=1002)])
    assert not safe_mode.active, "the edits may be on their way"
    if forced:
        list(world.manager.lifecycle.leave_safe_mode(world.now_ms, force=True))
    world.activate()
    assert safe_mode.active != forced
    assert world.commanded_deletions("a") == ([world.block(1).block_id] if forced else [])


def test_a_former_active_that_was_behind_learns_what_it_took_for_the_future(worlds):
    world, safe_mode = restored(worlds)
    world.manager.lifecycle.become_standby()
    newer = world.add_block(1, length=77, stamp=1002)
    assert world.holders(newer) == ["a"]
    world.activate()
    assert not safe_mode.active


def test_blocks_are_copied_once_no_replica_from_the_future_is_left(worlds):
    world, safe_mode = loaded(worlds, 1, safemode=SafemodeSettings(threshold=1.0, extension_ms=0))
    world.activate()
    world.add_node("a", report=False)
    world.full_report("a", [world.block(0), world.block(1, stamp=1002)])
    assert safe_mode.active
    world.deleted("a", world.block(1, stamp=1002))
    assert not safe_mode.active
    world.add_node("b")
    world.tick()
    assert world.transfers(world.heartbeat("a")) == [(world.block(0).block_id, ["b"])]


@pytest.mark.parametrize(("share", "counted"), [(None, 0), (0.75, 0), (0.5, 2)])
def test_missing_blocks_are_counted_in_safe_mode_from_the_queue_threshold(worlds, share, counted):
    world, safe_mode = loaded(
        worlds, 4, safemode=SafemodeSettings(queue_threshold=share, extension_ms=0)
    )
    world.activate()
    world.add_node("a", report=False)
    world.full_report("a", [world.block(0), world.block(1)])
    world.tick()
    assert safe_mode.is_startup
    assert world.manager.redundancy.needed.missing_count == counted
    assert not world.manager.lifecycle.sends_commands


def ends_early(world, after_ms=3_000):
    safe_mode = world.manager.safe_mode
    assert safe_mode.status is SafeModeStatus.EXTENSION
    list(safe_mode.shorten_extension(world.now_ms + after_ms))
    return safe_mode.check(world.now_ms + after_ms)


def reported(worlds, counts, options=None):
    """Returns a NameNode with 10 blocks, and a DataNode for each number of reported replicas."""
    settings = SafemodeSettings.from_configuration(Configuration.parse([], options or {}))
    world, _ = loaded(worlds, 10, safemode=settings)
    for name, count in zip("abcd", counts, strict=False):
        world.add_node(name, report=False)
        if count is not None:
            world.full_report(name, [world.block(number) for number in range(count)])
    return world


@pytest.mark.parametrize(
    ("counts", "ends"),
    [
        ((10, 10, 10), True),
        ((10, 10, 10, 0), True),
        ((10, 10), True),
        ((10,), False),
        ((10, 10, 9), False),
        ((9, 9, 9), False),
        ((10, 10, 10, None), False),
    ],
)
def test_the_extension_ends_early_if_no_replica_would_be_copied(worlds, counts, ends):
    world = reported(worlds, counts)
    assert not ends_early(world, after_ms=2_999)
    assert ends_early(world) is ends


def test_an_extension_that_a_site_has_set_is_kept(worlds):
    options = {"dfs.namenode.safemode.extension": "30000"}
    assert not ends_early(reported(worlds, (10, 10, 10), options))


def test_the_extension_waits_for_every_unit_of_a_group():
    world = Groups(
        0, stored=False, active=False, safemode=SafemodeSettings(threshold=1.0, may_end_early=True)
    )
    world.open_group()
    world.close_group()
    world.manager.safe_mode.start(world.now_ms)
    for index, name in enumerate("abcde"):
        world.add_node(name)
        world.disks[name][index] = world.contents[index]
        world.report_all(name)
        if name >= "c":
            assert ends_early(world) is (name == "e")

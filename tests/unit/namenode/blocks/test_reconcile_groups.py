"""The reports of the units of block groups."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.config.replicas.blocks import SafemodeSettings
from hdfsd.namenode.blocks.manager import BlockManager
from tests.unit.namenode.blocks.striped.arrange import CELL, GROUP_ID, INODE, STAMP, Groups, kinds


def test_a_group_is_complete_with_as_many_different_units_as_it_has_data():
    world = Groups(stored=False, committed_allowed=1, replication_min=2)
    world.open_group("abcde")
    world.manager.writes.commit_block(world.group)
    for name, index in (("a", 0), ("f", 0), ("e", 4)):
        world.put(name, index)
    assert world.manager.status.check_complete([GROUP_ID]) == GROUP_ID
    world.put("c", 2)
    assert world.manager.status.check_complete([GROUP_ID]) is None
    assert kinds(world.run()) == [("delete", 0)]


def test_empty_units_are_not_awaited_and_reserve_no_space():
    world = Groups(5, length=1, stored=False)
    targets = world.manager.targets.choose_targets(1, CELL, writer=None, layout=world.layout)
    world.open_group([storage.node.host for storage in targets])
    for index in (0, 3, 4):
        world.put(targets[index].node.host, index)
    world.close_group()
    assert world.manager.redundancy.pending.count == 0
    assert [storage.node.scheduled for storage in targets] == [0] * 5


def test_a_unit_of_another_length_in_a_full_report_is_corrupt():
    world = Groups()
    world.report_all("a")
    world.full_report("b", [replace(world.unit(1), num_bytes=world.unit(0).num_bytes)])
    assert world.run() == [("rebuild", 1, "f"), ("delete", 1, "b")]
    world.check()


@pytest.mark.parametrize("active", [True, False])
def test_a_short_unit_that_was_finalized_before_the_commit_is_corrupt(active):
    world = Groups(stored=False, active=active)
    world.open_group()
    for index, name in enumerate("abcde"):
        world.put(name, index, world.contents[index][: -1 if name == "d" else None])
    world.close_group()
    assert (3, "d") not in world.located()
    world.activate()
    assert ("rebuild", 3, "f") in world.run(1)
    world.run()
    world.check()


def test_units_that_are_longer_than_a_group_that_was_given_up_are_no_sources():
    world = Groups(stored=False)
    world.open_group()
    for index, name in enumerate("abcd"):
        world.put(name, index, world.contents[index] + b"more")
    world.manager.edits.update_block(INODE, world.group, world.group, False)
    world.manager.edits.give_up(GROUP_ID)
    assert world.figures.missing == 1
    assert world.run() == []


def test_an_outdated_replica_of_an_empty_unit_is_deleted():
    world = Groups(length=1)
    world.disks["b"][1] = b"old"
    world.received("b", replace(world.unit(1), num_bytes=3, gen_stamp=STAMP - 1))
    assert world.run() == [("delete", 1, "b")]
    world.check()


def test_units_from_the_future_are_counted_and_kept():
    world = Groups(stored=False)
    world.put("a", 1)
    assert world.figures.bytes_in_future == world.unit(1).num_bytes
    assert world.manager.statistics.replicated().bytes_in_future == 0
    assert world.run() == []


@pytest.mark.parametrize("stamp_is_logged", [False, True])
def test_14687_a_standby_that_restarts_during_a_write_leaves_safe_mode(stamp_is_logged):
    world = Groups(
        0, stored=False, active=False, safemode=SafemodeSettings(threshold=1.0, extension_ms=0)
    )
    world.manager = BlockManager(world.settings, world.Dice(), world.INFO)
    world.blocks, old = world.manager.blocks, world.add_block(stamp=STAMP - 1, replication=1)
    world.manager.lifecycle.finish_loading(world.now_ms)
    if stamp_is_logged:
        world.manager.edits.update_gen_stamp(STAMP)
    for index, name in enumerate("abcde"):
        world.add_node(name)
        world.disks[name][index] = world.contents[index]
        world.report_all(name)
    world.open_group()
    world.close_group()
    assert world.manager.reconciler.queued_messages.count == 0
    assert world.manager.safe_mode.active
    world.received("a", old)
    world.tick()
    assert not world.manager.safe_mode.active
    world.manager.edits.remove_blocks([old.block_id])
    world.deleted("a", old)
    world.activate()
    assert world.run() == []
    world.check()


def test_a_loaded_group_is_safe_with_enough_different_units():
    world = Groups(stored=False, active=False)
    world.manager.edits.add_block(INODE, world.group, 1, False, layout=world.layout)
    for name, index in zip("abcd", (1, 1, 2, 4)):
        assert world.blocks.safe_count == 0
        world.full_report(name, [world.unit(index)])
    assert world.blocks.safe_count == 1
    world.full_report("d", [])
    assert world.blocks.safe_count == 0

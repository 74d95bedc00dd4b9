"""The recovery of a group whose writer has died."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.namenode.blocks.striped.recovery import has_no_stripe
from hdfsd.protocol.erasure.layout import layout_of
from tests.support.real.units import encode
from tests.unit.namenode.blocks.striped.arrange import CELL, GROUP_ID, INODE, STAMP, Groups, kinds

RECOVERY_ID = STAMP + 1


def abandoned(started="abcde", *, expected="abcde"):
    world = Groups(length=6 * CELL + 7, stored=False)
    world.open_group(expected)
    for name in started:
        index = "abcde".index(name)
        world.disks[name][index] = world.contents[index]
        world.change(name, world.RECEIVING, world.unit(index))
    world.run(4)
    return world


def recovery_task(world):
    assert world.manager.status.can_recover(GROUP_ID)
    world.manager.edits.update_gen_stamp(RECOVERY_ID)
    assert world.manager.recoveries.start_recovery(GROUP_ID, RECOVERY_ID, world.now_ms)
    running = [name for name in world.disks if name not in world.down]
    (task,) = [t for name in running for c in world.heartbeat(name) for t in c.recoveryCmd.blocks]
    assert task.IsInitialized()
    return task


def recover(world, task):
    """Cuts the units of the task to whole stripes, and commits them by index."""
    layout = layout_of(task.ecPolicy)
    names = dict(
        zip(task.blockIndices, (info.id.hostName for info in task.block.locs), strict=True)
    )
    lengths = sorted((len(world.disks[name][index]) for index, name in names.items()), reverse=True)
    stripes = lengths[layout.data_units - 1] // CELL
    cells = (unit[at * CELL :][:CELL] for at in range(stripes) for unit in world.contents[:3])
    world.contents = encode(layout, b"".join(cells))
    old = world.group
    world.group = replace(old, num_bytes=stripes * layout.stripe_bytes, gen_stamp=task.newGenStamp)
    for index, name in names.items():
        world.disks[name][index] = world.disks[name][index][: stripes * CELL]
    world.manager.edits.update_block(INODE, old, world.group, True)
    uuids = [f"uuid-{names[index]}" if index in names else "" for index in range(layout.units)]
    storages = [f"{names[index]}-s0" if index in names else "" for index in range(layout.units)]
    targets = world.manager.datanodes.select_with_gaps(uuids, storages)
    world.manager.recoveries.finish_recovery(world.group, targets)


@pytest.mark.parametrize("expected", ["abcde", ""], ids=["same NameNode", "after a failover"])
def test_a_recovery_closes_the_group_at_its_whole_stripes(expected):
    world = abandoned(expected=expected)
    assert not world.manager.status.is_unwritten(GROUP_ID)
    recover(world, recovery_task(world))
    assert world.manager.status.is_complete(GROUP_ID)
    assert world.group.num_bytes == 6 * CELL
    assert world.run() == []
    world.check()


def test_17094_a_stale_datanode_does_not_shift_the_indices():
    world = abandoned()
    world.down.add("b")
    world.run(11)
    task = recovery_task(world)
    assert task.blockIndices == b"\0\2\3\4"
    recover(world, task)
    assert world.located() == [(0, "a"), (2, "c"), (3, "d"), (4, "e")]
    world.down.clear()
    assert kinds(world.run()) == [("delete", 1), ("rebuild", 1)]
    world.check()


def test_stale_datanodes_take_part_if_the_others_are_too_few():
    world = abandoned()
    world.down |= set("bcd")
    world.run(11)
    assert recovery_task(world).blockIndices == b"\0\1\2\3\4"


def test_17150_a_group_with_too_few_units_is_dropped():
    world = abandoned("ad", expected="")
    assert world.manager.status.is_unwritten(GROUP_ID)
    assert not world.manager.status.can_recover(GROUP_ID)


def test_a_group_is_not_dropped_while_a_silent_datanode_may_have_the_last_unit_needed():
    world = abandoned("ad", expected="")
    world.down.add("b")
    world.run(5)
    assert not world.manager.status.is_unwritten(GROUP_ID)
    assert not world.manager.status.can_recover(GROUP_ID)


@pytest.mark.parametrize(("started", "is_dropped"), [("ad", True), ("ade", False)])
def test_17358_units_that_were_never_started_count_only_until_a_recovery_fails(started, is_dropped):
    world = abandoned(started)
    recovery_task(world)
    assert not world.manager.status.is_unwritten(GROUP_ID)
    world.run(31)
    assert world.manager.status.is_unwritten(GROUP_ID) == is_dropped


@pytest.mark.parametrize(
    ("started", "silent", "is_dropped"),
    [
        ("", "ab", True),
        ("", "abc", False),
        ("a", "ab", True),
        ("a", "bc", False),
        ("ad", "bc", False),
    ],
)
def test_each_silent_datanode_may_have_one_unknown_unit(started, silent, is_dropped):
    world = abandoned(started, expected="")
    world.down |= set(silent)
    world.run(5)
    assert world.manager.status.is_unwritten(GROUP_ID) == is_dropped


def test_a_recovery_needs_no_more_than_the_data_units():
    world = abandoned()
    world.down |= set("bd")
    world.run(11)
    assert recovery_task(world).blockIndices == b"\0\2\4"
    assert recovery_task(abandoned("ace", expected="")).blockIndices == b"\0\2\4"


@pytest.mark.parametrize("doubt", ["silent", "outdated", "not reported"])
def test_a_failed_recovery_drops_no_group_whose_last_unit_may_exist(doubt):
    world = abandoned("ad")
    recovery_task(world)
    if doubt == "silent":
        world.down.add("b")
    elif doubt == "outdated":
        world.change("f", world.RECEIVING, replace(world.unit(1), gen_stamp=STAMP - 1))
    world.run(31)
    if doubt == "not reported":
        world.add_node("g", report=False)
    assert not has_no_stripe(world.blocks, world.row, world.manager.datanodes)


def test_one_heartbeat_vouches_for_a_volume_that_only_a_report_has_named():
    world = abandoned("ad", expected="")
    world.full_report("b", [], storage=1)
    assert has_no_stripe(world.blocks, world.row, world.manager.datanodes)


def test_expected_units_count_to_the_last_millisecond_of_a_recovery():
    recovery_task(world := abandoned("ad"))
    for step_ms, is_dropped in ((world.settings.recovery_timeout_ms, False), (1, True)):
        world.now_ms += step_ms
        for name in world.disks:
            world.heartbeat(name)
        assert has_no_stripe(world.blocks, world.row, world.manager.datanodes) == is_dropped

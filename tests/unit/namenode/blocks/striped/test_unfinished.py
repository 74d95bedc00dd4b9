"""A unit that its writer has given up at the very end, in a cluster without a spare DataNode."""

from __future__ import annotations

import pytest

from tests.unit.namenode.blocks.striped.arrange import DAMAGED, Groups


def with_unfinished_unit(*, reported_first=True, active=True):
    world = Groups(5, stored=False, active=active, pending_timeout_ms=30_000)
    world.open_group("abcde" if active else "")
    for index, name in enumerate("abcd"):
        world.put(name, index)
    if not reported_first:
        world.close_group()
    world.disks["e"][4] = DAMAGED
    world.change("e", world.RECEIVING, world.unit(4))
    if reported_first:
        world.close_group()
    return world


@pytest.mark.parametrize("active", [True, False])
@pytest.mark.parametrize("reported_first", [True, False])
def test_an_unfinished_unit_makes_room_for_the_rebuilt_one(reported_first, active):
    world = with_unfinished_unit(reported_first=reported_first, active=active)
    if not active:
        world.run(20)
        world.activate()
    assert world.run(30)[-2:] == [("delete", 4, "e"), ("rebuild", 4, "e")]
    world.check()


def test_a_unit_whose_report_is_only_late_is_kept():
    world = with_unfinished_unit()
    world.down.add("e")
    world.run(20)
    world.down.clear()
    world.run(2)
    assert world.figures.corrupt == 0
    world.put("e", 4)
    assert ("delete", 4, "e") not in world.run(20)
    world.check()


def test_an_unfinished_unit_is_deleted_with_its_group() -> None:
    world = with_unfinished_unit()
    world.manager.edits.remove_blocks([world.group.block_id])
    world.tick()
    world.tick(61_000)
    assert len(world.deletions(world.heartbeat("e"))) == 1


@pytest.mark.parametrize("reported_first", [True, False])
def test_an_unfinished_replica_is_kept_until_its_given_up_block_is_deleted(world, reported_first):
    world.add_node("a")
    what = world.add_block(open_=True)
    if reported_first:
        world.change("a", world.RECEIVING, what)
    world.manager.edits.give_up(what.block_id)
    if not reported_first:
        world.change("a", world.RECEIVING, what)
    for _ in range(10):
        world.tick(61_000)
        assert world.deletions(world.heartbeat("a")) == []
    world.manager.edits.remove_blocks([what.block_id])
    world.tick()
    world.tick(61_000)
    assert world.deletions(world.heartbeat("a")) == [what.block_id]

"""The counts and the urgency of a group."""

from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.striped.census import Urgency
from hdfsd.namenode.blocks.summaries.metasave import MetaSave
from hdfsd.protocol.erasure.layout import Layout
from tests.support.steps import finished
from tests.unit.namenode.blocks.striped.arrange import CELL, GROUP_ID, NAMES, RS_6_3, Groups


@pytest.mark.parametrize(
    ("layout", "urgencies"),
    [
        (RS_6_3, "LOW VERY_LOW HIGHEST LOST"),
        (Layout("rs", 10, 4, CELL), "LOW LOW VERY_LOW HIGHEST"),
    ],
)
def test_each_loss_makes_a_group_more_urgent(layout, urgencies):
    world = Groups(layout.units, layout=layout)
    assert world.census.urgency() is None
    for name, urgency in zip(NAMES, urgencies.split()):
        world.lose(name)
        assert world.census.urgency() is Urgency[urgency]


def test_a_second_copy_does_not_replace_another_unit():
    world = Groups()
    world.fail_over()
    world.put("f", 0)
    world.lose("b", "c", "d")
    assert (world.census.live, world.census.is_lost) == (2, True)
    assert world.manager.redundancy.needed.missing() == [GROUP_ID]


def test_a_short_group_needs_as_many_units_as_it_has_cells():
    world = Groups(length=10)
    assert [unit.index for unit in world.census.units] == [0, 3, 4]
    world.lose("a", "d")
    assert world.census.urgency() is Urgency.HIGHEST


def test_leaving_units_keep_a_group_from_being_lost():
    world = Groups()
    world.leave("abc")
    assert (world.census.live, world.census.urgency()) == (2, Urgency.HIGHEST)


def test_groups_and_replicated_blocks_are_counted_apart():
    world = Groups()
    single = world.add_block(replication=2)
    world.received("a", single)
    world.damage("a")
    world.damage("b")
    assert world.figures == (1, 1, 1, 0, 1, 0, 0, 0)
    assert world.manager.statistics.replicated() == (1, 1, 0, 0, 1, 0, 0, 0)
    total = world.manager.statistics.fs_stats()
    assert (total.under_replicated, total.corrupt_blocks) == (2, 1)
    world.manager.edits.remove_blocks([GROUP_ID, single.block_id])
    assert world.figures == (0, 0, 0, 0, 0, 0, 5, 0)
    assert world.manager.statistics.replicated() == (0, 0, 0, 0, 0, 0, 1, 0)


def test_metasave_lists_a_lost_group_with_its_units():
    world = Groups()
    world.lose("a", "b")
    world.damage("c")
    report = MetaSave(world.manager, 1, lambda _: "/f")
    finished(report.run(world.now_ms, 0))
    assert "Metasave: Blocks currently missing: 1" in report.lines
    (line,) = [line for line in report.lines if line.startswith("/f")]
    assert line.startswith(f"/f: {world.group} MISSING (replicas: live: 2 ")
    assert "corrupt: 1 " in line
    assert "10.0.0.3:9866(corrupt) : " in line
    assert any(line.startswith(f"Block={world.unit(2)}\t") for line in report.lines)

from __future__ import annotations

from hdfsd.namenode.ha.fitness import LAG_TXNS_MAX, obstacle_to_serving
from tests.unit.namenode.blocks.conftest import World


def obstacle(world: World, lag_txns: int | None = 0) -> str:
    return obstacle_to_serving(world.manager, lag_txns, world.now_ms)


def test_safe_mode_by_command_is_an_obstacle_too():
    world = World(active=False)
    world.manager.safe_mode.enter()
    assert obstacle(world) == "it is in safe mode"


def test_a_standby_must_reach_the_journalnodes_and_be_near_their_end():
    world = World(active=False)
    assert obstacle(world, LAG_TXNS_MAX) == ""
    assert obstacle(world, LAG_TXNS_MAX + 1) == "it is 100001 transactions behind"
    assert obstacle(world, None) == "it reaches no majority of the JournalNodes"


def test_a_standby_with_blocks_needs_a_datanode_that_has_reported_and_is_not_stale():
    world = World(active=False)
    world.add_block(open_=True)
    world.add_node("a", report=False)
    assert obstacle(world) == "no DataNode reports to it"
    world.full_report("a", [])
    assert obstacle(world) == ""
    world.now_ms += world.settings.stale_interval_ms
    assert obstacle(world) == "no DataNode reports to it"


def test_one_datanode_that_reports_is_enough():
    world = World(active=False)
    world.add_block(open_=True)
    world.add_node("a", report=False)
    world.add_node("b")
    assert obstacle(world) == ""

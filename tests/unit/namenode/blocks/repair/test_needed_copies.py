from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.repair.needed_copies import (
    HIGHEST,
    LOW,
    MISSING,
    MISSING_SINGLE,
    VERY_LOW,
    priority,
)


@pytest.mark.parametrize(
    ("live", "replication", "queue"),
    [
        (0, 3, MISSING),
        (0, 1, MISSING_SINGLE),
        (1, 2, HIGHEST),
        (1, 3, HIGHEST),
        (2, 7, VERY_LOW),
        (2, 6, LOW),
        (2, 3, LOW),
    ],
)
def test_fewer_replicas_give_a_more_urgent_queue(live, replication, queue):
    assert priority(live, replication) == queue


def test_the_only_replica_is_kept_though_corrupt(world):
    what = world.add_block(replication=1)
    world.add_replicas("a", what)
    world.add_node("b")
    world.manager.reports.report_bad_blocks(
        [world.manager.locations.new_located_block(what, [world.storage("a")], 0)]
    )
    world.tick()
    assert world.manager.redundancy.needed.missing() == [what.block_id]
    assert world.manager.redundancy.needed.missing_single_count == 1
    assert world.commanded_deletions("a") == []
    assert world.holders(what) == ["a"]

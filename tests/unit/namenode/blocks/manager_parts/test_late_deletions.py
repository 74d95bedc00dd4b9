"""The deletion of a surplus replica is ordered again when its command was lost."""

from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.manager_parts.late_deletions import LateDeletions


def with_lost_commands(worlds, **settings):
    """Returns a world with three surplus replicas whose DataNodes have ignored the commands."""
    world = worlds(**settings)
    world.add_node("a")
    world.add_node("b")
    blocks = [world.add_block(number, replication=1) for number in range(3)]
    for what in blocks:
        world.received("a", what)
        world.received("b", what)
    assert len(world.commanded_deletions("a", "b")) == 3
    return world, blocks


def after(world, ms):
    world.now_ms += ms
    world.commanded_deletions()
    world.tick(0)
    return world.commanded_deletions("a", "b")


@pytest.mark.parametrize(
    ("settings", "timeout_ms", "counts"),
    [
        ({}, 60_000, [3, 0]),
        ({"excess_timeout_ms": 60_000}, 60_000, [3, 0]),
        ({"excess_timeout_ms": -1_000}, 3_600_000, [3, 0]),
        ({"excess_checks_max": -1}, 3_600_000, [3, 0]),
        ({"excess_checks_max": 2}, 3_600_000, [2, 1]),
    ],
)
def test_overdue_deletions_are_ordered_again(worlds, settings, timeout_ms, counts):
    world, _ = with_lost_commands(worlds, **settings)
    assert after(world, timeout_ms - 1_000) == []
    assert [len(after(world, 1_000)) for _ in range(2)] == counts


def test_a_replica_that_is_no_longer_surplus_is_left_alone(worlds):
    world, (gone, removed, late) = with_lost_commands(worlds, excess_timeout_ms=60_000)
    (index,) = world.manager.redundancy.excess_storages(gone.block_id)
    world.deleted("a" if world.storage("a").index == index else "b", gone)
    world.manager.edits.remove_blocks([removed.block_id])
    world.commanded_deletions("a", "b")
    for name in "ab":
        world.deleted(name, removed)
    assert after(world, 60_000) == [late.block_id]


@pytest.mark.parametrize(("timeout_ms", "due_ms"), [(77, 77), (0, 3_600_000), (None, 3_600_000)])
def test_each_replica_has_its_own_time_and_the_search_pauses(worlds, set_sizes, timeout_ms, due_ms):
    set_sizes(evaluated_blocks_step=3)
    world = worlds(excess_timeout_ms=timeout_ms, excess_checks_max=0)
    ledger = world.manager.redundancy
    late = LateDeletions(world.settings, world.manager.blocks, ledger)
    for number in range(8):
        world.now_ms = world.manager.datanodes.now_ms = 1023 + (number > 0)
        world.add_replicas("ab", world.add_block(number, replication=1))
    assert len(world.commanded_deletions("a", "b")) == 8
    for ms, at_pauses, count in ((1022, [], 0), (1023, [], 1), (1024, [4, 7], 8)):
        assert [ledger.removals.deletion_count for _ in late.order_again(due_ms + ms)] == at_pauses
        assert ledger.removals.deletion_count == count

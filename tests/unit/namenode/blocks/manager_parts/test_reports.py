from __future__ import annotations

import pytest

from hdfsd.base.errors import InvalidReportLease
from tests.unit.namenode.blocks.manager_parts.arrange import Kind, nodes


def test_a_corrupt_replica_that_is_received_anew_counts_again(world):
    nodes(world, "a")
    what = world.add_block()
    world.received("a", what)
    storage = world.storage("a")
    world.manager.reports.report_bad_blocks(
        [world.manager.locations.new_located_block(what, [storage], 0)]
    )
    assert world.manager.locations.located_block(what.block_id, 0).corrupt
    world.deleted("a", what)
    world.received("a", what)
    located = world.manager.locations.located_block(what.block_id, 0)
    assert (len(located.locs), located.corrupt) == (1, False)


def test_a_bad_block_report_for_a_node_without_the_replica_is_ignored(world):
    nodes(world, "ab")
    what = world.add_block()
    world.received("a", what)
    manager = world.manager
    manager.reports.report_bad_blocks(
        [manager.locations.new_located_block(what, [world.storage("b")], 0)]
    )
    manager.reports.report_bad_blocks(
        [manager.locations.new_located_block(world.block(9), [world.storage("a")], 0)]
    )
    assert not manager.blocks.corrupt
    assert world.holders(what) == ["a"]


def test_a_full_report_needs_a_valid_lease(worlds):
    world = worlds(report_leases_max=1)
    nodes(world, "ab")
    what = world.add_block()
    world.heartbeat("a", lease=True)
    lease = world.lease
    world.heartbeat("b", lease=True)
    assert world.lease == 0
    with pytest.raises(InvalidReportLease) as refused:
        world.full_report("a", [what], lease=lease + 1)
    reason = f"Block report 0x1 was rejected as lease 0x{lease + 1:x} is invalid"
    assert refused.value.message == reason
    assert world.holders(what) == []
    world.full_report("a", [what], lease=lease)
    assert world.holders(what) == ["a"]
    world.heartbeat("b", lease=True)
    assert world.lease != 0


def test_a_report_under_an_expired_lease_is_refused_and_taken_under_a_new_one(worlds):
    world = worlds(report_lease_ms=100)
    nodes(world, "a")
    what = world.add_block()
    world.heartbeat("a", lease=True)
    world.now_ms += 100
    with pytest.raises(InvalidReportLease):
        world.full_report("a", [what], lease=world.lease)
    world.heartbeat("a", lease=True)
    world.full_report("a", [what], lease=world.lease)
    assert world.holders(what) == ["a"]


def test_the_finalize_command_waits_until_all_storages_have_reported(world):
    world.add_node("a", storages=2, report=False)
    assert world.full_report("a", [], storage=0) is None
    assert world.full_report("a", [], storage=1).cmdType == Kind.FinalizeCommand

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.namenode.blocks.repair.removals import WRITER_GRACE_MS
from hdfsd.protocol.wire.messages import datanode


def test_the_hint_of_a_balancer_decides_which_replica_is_deleted(world):
    what = world.add_block(replication=2)
    world.add_replicas("ab", what)
    world.add_node("c")
    world.received("c", what, hint="uuid-a")
    assert world.commanded_deletions("a") == [what.block_id]


def test_a_replica_that_is_restamped_while_its_file_is_deleted_is_deleted_with_that_stamp(world):
    world.add_replicas("a", what := world.add_block())
    world.manager.edits.update_gen_stamp(what.gen_stamp + 1)
    world.manager.edits.remove_blocks([what.block_id])
    world.change("a", world.RECEIVING, replace(what, gen_stamp=what.gen_stamp + 1))
    stamps = []
    for step_ms in 1, WRITER_GRACE_MS, 1:
        world.now_ms += step_ms
        stamps += [one.genStamp for order in world.heartbeat("a") for one in order.blkCmd.blocks]
    assert stamps == [what.gen_stamp + 1]


def test_a_surplus_replica_that_returns_before_its_deletion_is_reported_is_deleted_again(world):
    what = world.add_block(replication=2)
    world.add_replicas("ab", what)
    world.add_node("c")
    world.received("c", what, hint="uuid-a")
    assert world.commanded_deletions("a") == [what.block_id]
    world.received("a", what, hint="uuid-b")
    assert world.commanded_deletions("b", "c") == []
    assert world.commanded_deletions("a") == [what.block_id]


@pytest.mark.parametrize("source", "ab")
def test_a_move_that_a_standby_saw_ends_with_the_deletion_of_its_source(world, source):
    what = world.add_block(replication=2)
    world.add_replicas("ab", what)
    world.add_node("c", remaining=1 << 30)
    world.manager.lifecycle.become_standby()
    world.received("c", what, hint=f"uuid-{source}")
    world.activate()
    for name in "abc":
        world.heartbeat(name, remaining=1 << (30 if name == "c" else 40))
        world.register(name)
        world.full_report(name, [what])
    world.tick()
    assert world.commanded_deletions(source) == [what.block_id]


def test_the_surplus_replica_is_taken_from_the_crowded_rack(worlds):
    racks = {"a": "/r1", "b": "/r2", "c": "/r2"}
    world = worlds(racks=racks)
    what = world.add_block(replication=2)
    for name in "abc":
        world.add_node(name, remaining=1 << 30 if name == "a" else 1 << 40)
    world.add_replicas("abc", what)
    assert world.commanded_deletions("a") == []
    assert world.commanded_deletions("b", "c") == [what.block_id]


def test_p5_no_excess_replica_is_deleted_while_a_storage_is_stale(world):
    what = world.add_block(replication=1)
    world.add_replicas("ab", what)
    assert world.manager.redundancy.excess.count == 1
    world.manager.lifecycle.become_standby()
    assert world.deletions(world.heartbeat("a") + world.heartbeat("b")) == []
    world.activate()
    assert world.manager.redundancy.removals.postponed_count == 1
    for name in "ab":
        world.heartbeat(name)
    world.full_report("a", [what])
    world.tick()
    assert world.manager.redundancy.excess.count == 0
    world.full_report("b", [what])
    world.tick()
    assert len(world.commanded_deletions("a", "b")) == 1


def test_a_missing_full_report_is_requested_until_the_datanode_obeys(world):
    what = world.add_block(replication=1)
    world.add_replicas("ab", what)
    world.add_node("c")
    world.manager.lifecycle.become_standby()
    world.activate()
    register = datanode.DatanodeCommandProto.RegisterCommand
    commands = {name: [c.cmdType for c in world.heartbeat(name)] for name in "abc"}
    assert commands == {"a": [register], "b": [register], "c": []}
    world.tick()
    assert {name: [c.cmdType for c in world.heartbeat(name)] for name in "abc"} == commands
    for name in "ab":
        world.register(name)
        world.tick()
        assert world.heartbeat(name) == []
        world.full_report(name, [what])
    world.tick()
    assert len(world.commanded_deletions("a", "b")) == 1
    world.manager.lifecycle.become_standby()
    world.activate()
    asked = [c.cmdType for name in "abc" for c in world.heartbeat(name)]
    assert asked == [register, register]


def test_p5_the_last_good_copy_stays_when_the_others_die_first(worlds):
    world = worlds(heartbeat_recheck_ms=1_000, heartbeat_interval_ms=100)
    what = world.add_block(replication=1)
    world.add_replicas("ab", what)
    row = world.manager.blocks.require_row(what.block_id)
    (keeper,) = [s.node.host for s in world.manager.blocks.holders(row) if not s.node.invalidate]
    excess_replica = "b" if keeper == "a" else "a"
    world.now_ms += 2_900
    assert world.manager.datanodes.get(f"uuid-{excess_replica}").invalidate
    world.manager.datanodes.get(f"uuid-{excess_replica}").last_update_ms = world.now_ms
    world.tick(200)
    assert not world.manager.datanodes.get(f"uuid-{keeper}").alive
    assert world.deletions(world.heartbeat(excess_replica)) == []
    assert world.counts(what).live == 1


def test_a_corrupt_replica_goes_only_when_enough_good_ones_are_there(world):
    what = world.add_block(replication=2)
    world.add_replicas("ab", what)
    world.add_node("c")
    bad = world.manager.locations.new_located_block(what, [world.storage("a")], 0)
    world.manager.reports.report_bad_blocks([bad])
    assert (world.counts(what).live, world.counts(what).corrupt) == (1, 1)
    assert world.commanded_deletions("a") == []
    world.tick()
    assert world.transfers(world.heartbeat("a")) == [], "a corrupt replica is no source"
    assert world.transfers(world.heartbeat("b")) == [(what.block_id, ["c"])]
    world.received("c", what)
    assert world.commanded_deletions("a") == [what.block_id]
    assert world.holders(what) == ["b", "c"]


def test_p5_a_corrupt_replica_waits_for_stale_storages(world):
    what = world.add_block(replication=1)
    world.add_replicas("ab", what)
    world.manager.lifecycle.become_standby()
    world.activate()
    world.manager.reports.report_bad_blocks(
        [world.manager.locations.new_located_block(what, [world.storage("a")], 0)]
    )
    assert world.commanded_deletions("a") == []
    world.heartbeat("b")
    world.full_report("a", [what])
    world.full_report("b", [what])
    world.tick()
    assert world.commanded_deletions("a") == [what.block_id]
    assert world.commanded_deletions("b") == []


def test_a_corrupt_replica_waits_for_the_reports_after_a_failover(worlds):
    world = worlds()
    what = world.add_block(replication=1)
    world.add_node("a")
    world.add_replicas("b", what)
    world.manager.lifecycle.become_standby()
    world.activate()
    world.received("a", world.block(0, stamp=1000))
    assert world.commanded_deletions("a", "b") == []
    assert world.holders(what) == ["a", "b"]


def test_a_heartbeat_carries_a_limited_number_of_deletions(worlds):
    world = worlds(invalidate_limit=2)
    world.add_node("a")
    blocks = [world.add_block(number) for number in range(5)]
    for what in blocks:
        world.received("a", what)
    world.manager.edits.remove_blocks([what.block_id for what in blocks])
    assert world.manager.redundancy.removals.deletion_count == 5
    assert [len(world.deletions(world.heartbeat("a"))) for _ in range(4)] == [2, 2, 1, 0]


def run_on(world, names, rounds=8):
    """Only these nodes send heartbeats and obey. Returns (node, block id) of each deletion."""
    done = []
    for _ in range(rounds):
        world.tick()
        for name in names:
            for block_id in world.deletions(world.heartbeat(name)):
                done.append((name, block_id))
                world.deleted(name, world.block(block_id - world.FIRST))
    return done


@pytest.mark.parametrize("frozen", "abc")
@pytest.mark.parametrize("silent_rounds", [0, 1, 5])
def test_p5_the_copy_on_a_frozen_node_is_not_the_one_that_stays(world, frozen, silent_rounds):
    what = world.add_block()
    world.add_replicas("abc", what)
    running = [name for name in "abc" if name != frozen]
    run_on(world, running, silent_rounds)
    world.manager.edits.set_replication([what.block_id], 1)
    ((first, _),) = run_on(world, running)
    assert first in running
    (left,) = (name for name in running if name != first)
    assert run_on(world, "abc") == [(frozen, what.block_id)]
    assert world.holders(what) == [left]


def test_p5_a_node_that_returns_deletes_nothing_while_the_others_are_silent(world):
    what = world.add_block(replication=2)
    world.add_replicas("abc", what)
    assert world.counts(what).excess == 1
    assert run_on(world, "a", 20) == []
    assert world.counts(what).live + world.counts(what).excess == 3


def surplus_on_a(world):
    """Returns a block whose replica on `a` awaits its deletion, which needs a heartbeat of `b`."""
    what = world.add_block(replication=2)
    world.add_node("a", storages=2)
    world.add_replicas("ab", what)
    world.add_node("c")
    run_on(world, "ac", 1)
    world.received("c", what, hint="uuid-a")
    return what


@pytest.mark.parametrize("full_reports", [(), (1, 0), (0, 1)])
def test_a_surplus_replica_that_stays_is_known_on_its_new_volume(world, full_reports):
    what = surplus_on_a(world)
    for storage in full_reports:
        world.full_report("a", [what] if storage == 1 else [], storage=storage)
    if not full_reports:
        world.received("a", what, storage=1)
    assert run_on(world, "ac") == []
    assert [world.storage("a", index).rows.count for index in (0, 1)] == [0, 1]
    assert world.counts(what).corrupt == 0


@pytest.mark.parametrize("storage", [0, 1])
def test_a_surplus_replica_that_has_lost_bytes_never_counts_as_good_again(world, storage):
    what = surplus_on_a(world)
    world.full_report("a", [replace(what, num_bytes=what.num_bytes - 1)], storage=storage)
    assert world.manager.redundancy.excess.count == 0
    run_on(world, "ac")
    assert ("b", what.block_id) not in run_on(world, "abc")
    assert world.holders(what) == ["b", "c"]


def test_p5_a_balancer_moves_away_no_replica_that_is_needed(world):
    what = world.add_block(replication=2)
    world.add_replicas("ab", what)
    world.add_node("c")
    run_on(world, "ac", 1)
    world.received("c", what, hint="uuid-a")
    assert run_on(world, "ac") == []
    assert run_on(world, "abc") == [("b", what.block_id)]


@pytest.mark.parametrize("stamp", [1001, 1000])
def test_p5_a_corrupt_or_old_replica_stays_while_the_good_ones_are_silent(world, stamp):
    what = world.add_block(replication=2)
    world.add_replicas("ab", what)
    world.add_node("c")
    run_on(world, "c", 1)
    world.full_report("c", [world.block(0, 99, stamp)])
    assert run_on(world, "c") == []
    assert run_on(world, "abc") == [("c", what.block_id)]
    assert world.holders(what) == ["a", "b"]


def test_of_two_racks_the_one_with_a_single_replica_keeps_it(worlds):
    world = worlds(racks={"a": "/r1", "b": "/r1", "c": "/r2"})
    what = world.add_block()
    world.add_replicas("abc", what)
    run_on(world, "ab", 5)
    world.manager.edits.set_replication([what.block_id], 2)
    assert run_on(world, "ab") == [], "the silent one may come back"
    assert len(run_on(world, "abc")) == 1
    assert "c" in world.holders(what)


def test_postponed_deletions_do_not_delay_others(worlds):
    world = worlds(invalidate_limit=2)
    waiting = [world.add_block(number, replication=2) for number in range(3)]
    deleted = world.add_block(9, replication=2)
    for what in [*waiting, deleted]:
        world.add_replicas("ab", what)
    world.add_node("c")
    run_on(world, "c", 1)
    world.full_report("c", [world.block(number, 99) for number in range(3)])
    world.received("c", deleted)
    world.manager.edits.remove_blocks([deleted.block_id])
    assert run_on(world, "c") == [("c", deleted.block_id)]
    assert sorted(run_on(world, "abc")) == [
        ("a", deleted.block_id),
        ("b", deleted.block_id),
        *(("c", what.block_id) for what in waiting),
    ]


def test_a_replica_on_a_failed_volume_is_no_reason_to_delete_the_other(world):
    nodes = {name: world.add_node(name, storages=2) for name in "ab"}
    block = world.add_block(replication=1)
    for name in nodes:
        world.received(name, block)
    surplus, kept = sorted(nodes, key=lambda one: nodes[one].invalidate.get(block.block_id) is None)
    world.now_ms += 1
    world.heartbeat(kept, failed=[0])
    assert world.heartbeat(surplus) == []
    world.tick()
    assert world.heartbeat(surplus) == []
    assert world.holders(block) == [surplus]

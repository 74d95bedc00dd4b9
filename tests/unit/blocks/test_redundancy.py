from __future__ import annotations

import pytest

from hdfsd.blocks.copy_orders import (
    HIGHEST,
    LOW,
    MISSING,
    MISSING_SINGLE,
    VERY_LOW,
)
from hdfsd.blocks.redundancy import priority
from hdfsd.wire.messages import datanode

MINUTE = 60_000


def spread(world, names, what):
    for name in names:
        if world.manager.datanodes.get(f"uuid-{name}") is None:
            world.add_node(name)
    for name in names:
        world.received(name, what)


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
def test_the_fewer_replicas_the_sooner(live, replication, queue):
    assert priority(live, replication) == queue


def test_a_lost_replica_is_copied_from_a_live_node(world):
    what = world.add_block()
    spread(world, "abc", what)
    assert world.manager.redundancy.low_redundancy_count == 0
    world.add_node("d")
    world.deleted("b", what)
    assert world.manager.redundancy.low_redundancy_count == 1
    world.tick()
    commands = {name: world.transfers(world.heartbeat(name)) for name in "acd"}
    tasks = [task for name in "ac" for task in commands[name]]
    assert len(tasks) == 1
    assert tasks[0][0] == what.block_id
    assert tasks[0][1] in (["b"], ["d"])
    assert commands["d"] == []
    assert world.manager.redundancy.low_redundancy_count == 0
    assert world.manager.redundancy.pending_count == 1
    world.received(tasks[0][1][0], what)
    assert world.manager.redundancy.pending_count == 0
    assert world.counts(what).live == 3


def test_a_copy_that_never_arrives_is_needed_again(worlds):
    world = worlds(pending_timeout_ms=MINUTE)
    what = world.add_block(replication=2)
    spread(world, "a", what)
    world.add_node("b")
    world.tick()
    assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["b"])]
    world.tick(MINUTE - 1)
    assert world.transfers(world.heartbeat("a")) == []
    world.tick(1)
    assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["b"])]


def test_work_of_a_dead_target_is_given_anew(worlds):
    world = worlds(heartbeat_recheck_ms=1_000, heartbeat_interval_ms=100)
    what = world.add_block(replication=2)
    spread(world, "a", what)
    world.add_node("b")
    world.tick()
    assert world.manager.redundancy.pending_count == 1
    world.now_ms += 2_900
    assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["b"])]
    world.add_node("c")
    world.tick(200)
    assert not world.manager.datanodes.get("uuid-b").alive
    assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["c"])]


def test_the_emptiest_node_keeps_its_surplus_replica(world):
    what = world.add_block(replication=2)
    spread(world, "abc", what)
    for name, remaining in (("a", 5 << 30), ("b", 1 << 30), ("c", 9 << 30)):
        world.heartbeat(name, remaining=remaining)
    world.manager.redundancy.clear()
    world.manager.redundancy.populating = True
    world.received("c", what)
    assert world.commanded_deletions("b") == [what.block_id]
    assert world.commanded_deletions("a") == []
    assert world.counts(what).excess == 1
    world.deleted("b", what)
    assert (world.counts(what).live, world.counts(what).excess) == (2, 0)


def test_the_hint_of_a_balancer_decides_which_replica_is_deleted(world):
    what = world.add_block(replication=2)
    spread(world, "ab", what)
    world.add_node("c")
    world.received("c", what, hint="uuid-a")
    assert world.commanded_deletions("a") == [what.block_id]


@pytest.mark.parametrize("source", "ab")
def test_a_move_that_a_standby_saw_ends_with_the_deletion_of_its_source(world, source):
    what = world.add_block(replication=2)
    spread(world, "ab", what)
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


def test_a_crowded_rack_gives_up_first(worlds):
    racks = {"a": "/r1", "b": "/r2", "c": "/r2"}
    world = worlds(racks=racks)
    what = world.add_block(replication=2)
    for name in "abc":
        world.add_node(name, remaining=1 << 30 if name == "a" else 1 << 40)
    spread(world, "abc", what)
    assert world.commanded_deletions("a") == []
    assert world.commanded_deletions("b", "c") == [what.block_id]


def test_lowering_the_replication_deletes_raising_it_copies(world):
    what = world.add_block(replication=2)
    spread(world, "ab", what)
    world.manager.edits.set_replication([what.block_id], 1)
    assert world.counts(what).excess == 1
    world.manager.edits.set_replication([what.block_id], 2)
    commands = [world.deletions(world.heartbeat(name)) for name in "ab"]
    assert commands == [[], []], "the excess replica is needed again before a command was sent"
    assert world.counts(what).live == 2
    assert world.manager.redundancy.low_redundancy_count == 0


def test_p5_no_excess_replica_is_deleted_while_a_storage_is_stale(world):
    what = world.add_block(replication=1)
    spread(world, "ab", what)
    assert world.manager.redundancy.excess_count == 1
    world.manager.lifecycle.become_standby()
    assert world.deletions(world.heartbeat("a") + world.heartbeat("b")) == []
    world.activate()
    assert world.manager.redundancy.postponed_count == 1
    for name in "ab":
        world.heartbeat(name)
    world.full_report("a", [what])
    world.tick()
    assert world.manager.redundancy.excess_count == 0
    world.full_report("b", [what])
    world.tick()
    assert len(world.commanded_deletions("a", "b")) == 1


def test_a_missing_full_report_is_requested_until_the_datanode_obeys(world):
    what = world.add_block(replication=1)
    spread(world, "ab", what)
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
    spread(world, "ab", what)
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
    spread(world, "ab", what)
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


def test_the_only_replica_is_kept_though_corrupt(world):
    what = world.add_block(replication=1)
    spread(world, "a", what)
    world.add_node("b")
    world.manager.reports.report_bad_blocks(
        [world.manager.locations.new_located_block(what, [world.storage("a")], 0)]
    )
    world.tick()
    assert world.manager.redundancy.missing() == [what.block_id]
    assert world.manager.redundancy.missing_single_count == 1
    assert world.commanded_deletions("a") == []
    assert world.holders(what) == ["a"]


def test_p5_a_corrupt_replica_waits_for_stale_storages(world):
    what = world.add_block(replication=1)
    spread(world, "ab", what)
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
    spread(world, "b", what)
    world.manager.lifecycle.become_standby()
    world.activate()
    world.received("a", world.block(0, stamp=1000))
    assert world.commanded_deletions("a", "b") == []
    assert world.holders(what) == ["a", "b"]


def test_only_so_many_deletions_at_a_time(worlds):
    world = worlds(invalidate_limit=2)
    world.add_node("a")
    blocks = [world.add_block(number) for number in range(5)]
    for what in blocks:
        world.received("a", what)
    world.manager.edits.remove_blocks([what.block_id for what in blocks])
    assert world.manager.redundancy.deletion_count == 5
    assert [len(world.deletions(world.heartbeat("a"))) for _ in range(4)] == [2, 2, 1, 0]


def test_a_standby_and_safe_mode_command_nothing(worlds):
    world = worlds(active=False)
    what = world.add_block(replication=2)
    spread(world, "ac", what)
    world.add_node("b")
    world.manager.edits.set_replication([what.block_id], 1)
    world.tick()
    assert [world.heartbeat(name) for name in "abc"] == [[], [], []]
    world.activate()
    for name in "ac":
        world.heartbeat(name)
        world.full_report(name, [what])
    world.tick()
    world.manager.safe_mode.enter()
    assert [world.heartbeat(name) for name in "abc"] == [[], [], []]
    list(world.manager.lifecycle.leave_safe_mode(world.now_ms))
    assert len(world.commanded_deletions(*"abc")) == 1


def test_committed_blocks_wait_for_their_pipeline_before_they_are_copied(world):
    for name in "abcd":
        world.add_node(name)
    what = world.add_block(open_=True, length=0)
    targets = [world.storage(name) for name in "abc"]
    world.manager.writes.set_expected(what.block_id, targets)
    done = world.block(0, length=100)
    world.received("a", done)
    assert world.manager.writes.commit_block(done)
    assert world.manager.status.is_complete(done.block_id)
    assert world.manager.redundancy.low_redundancy_count == 0
    world.tick()
    assert [world.heartbeat(name) for name in "abcd"] == [[]] * 4
    world.received("b", done)
    world.received("c", done)
    assert world.manager.redundancy.pending_count == 0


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
    spread(world, "abc", what)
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
    spread(world, "abc", what)
    assert world.counts(what).excess == 1
    assert run_on(world, "a", 20) == []
    assert world.counts(what).live + world.counts(what).excess == 3


def test_p5_a_balancer_moves_away_no_replica_that_is_needed(world):
    what = world.add_block(replication=2)
    spread(world, "ab", what)
    world.add_node("c")
    run_on(world, "ac", 1)
    world.received("c", what, hint="uuid-a")
    assert run_on(world, "ac") == []
    assert run_on(world, "abc") == [("b", what.block_id)]


@pytest.mark.parametrize("stamp", [1001, 1000])
def test_p5_a_corrupt_or_old_replica_stays_while_the_good_ones_are_silent(world, stamp):
    what = world.add_block(replication=2)
    spread(world, "ab", what)
    world.add_node("c")
    run_on(world, "c", 1)
    world.full_report("c", [world.block(0, 99, stamp)])
    assert run_on(world, "c") == []
    assert run_on(world, "abc") == [("c", what.block_id)]
    assert world.holders(what) == ["a", "b"]


def test_of_two_racks_the_one_with_a_single_replica_keeps_it(worlds):
    world = worlds(racks={"a": "/r1", "b": "/r1", "c": "/r2"})
    what = world.add_block()
    spread(world, "abc", what)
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
        spread(world, "ab", what)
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

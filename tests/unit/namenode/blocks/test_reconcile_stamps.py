"""Replicas with stamps that the NameNode has not reached, has skipped, or has left behind."""

from __future__ import annotations

from dataclasses import replace
from itertools import product
from random import Random
from typing import Any

import pytest

from hdfsd.base.ids import Block
from hdfsd.base.storage.stamp_gaps import StampGap
from hdfsd.namenode.blocks.blockmap import CorruptMark, CorruptReason
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.unit.namenode.blocks.repair.test_removals_limits import both_ways
from tests.unit.namenode.blocks.repair.test_surplus import send
from tests.unit.namenode.blocks.striped.arrange import GROUP_ID, Groups

__all__ = ["both_ways"]
FINALIZED, RBW, RWR, RUR, TEMPORARY = ReplicaState
GAPS = [StampGap(1001, 1005, appends_end=1003), StampGap(1007, 1009)]


def restored(world, gaps=GAPS):
    world.add_node("a")
    world.manager.edits.update_gen_stamp(1010)
    world.manager.reconciler.set_gaps(gaps)
    return world.manager.reconciler


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize("is_known", [False, True])
@pytest.mark.parametrize(
    ("accepted", "waiting"),
    [("nothing", [1002, 1003, 1004, 1008, 1011]), ("first gap", [1008, 1011]), ("any loss", [])],
)
def test_replicas_of_another_history_wait_until_their_loss_is_accepted(
    world, is_known, accepted, waiting
):
    reconciler = restored(world, [replace(GAPS[0], is_accepted=accepted == "first gap"), GAPS[1]])
    reconciler.accepts_loss = accepted == "any loss"
    blocks = [world.block(stamp, stamp=stamp) for stamp in range(1000, 1012)]
    for stamp in range(1000, 1011) if is_known else ():
        world.add_block(stamp, stamp=stamp)
    world.full_report("a", blocks)
    assert reconciler.take_ready() == []
    assert sorted(one - world.FIRST for one in reconciler.queued_messages.block_ids) == waiting
    assert reconciler.bytes_in_future == 100 * len(waiting)
    orphans = [one for one in blocks[-1 if is_known else 0 :] if one.gen_stamp not in waiting]
    assert sorted(world.storage("a").node.invalidate.ids()) == [one.block_id for one in orphans]
    assert len(world.commanded_deletions("a")) == (0 if waiting else len(orphans))
    assert list(filter(reconciler.is_discarded, range(1012))) == [1002, 1003, 1004, 1008]
    reconciler.set_gaps([replace(gap, is_accepted=True) for gap in GAPS])
    assert reconciler.queued_messages.count == waiting.count(1011)


@pytest.mark.parametrize("is_accepted", [False, True])
@pytest.mark.parametrize(
    ("length", "stamp", "state", "is_open", "is_grown"),
    [
        (150, 1002, FINALIZED, False, True),
        (150, 1002, RWR, False, True),
        (150, 1002, RWR, True, False),
        (150, 1003, FINALIZED, False, False),
        (99, 1002, FINALIZED, False, False),
    ],
)
def test_a_replica_with_discarded_appends_is_cut_and_not_deleted(
    world, *, is_accepted, length, stamp, state, is_open, is_grown
):
    reconciler = restored(world, [replace(gap, is_accepted=is_accepted) for gap in GAPS])
    what = world.add_block(open_=is_open)
    world.full_report("a", [(world.block(0, length, stamp), state)])
    assert reconciler.grown.count == is_grown
    assert world.counts(what).live == (is_grown and state is FINALIZED)
    assert world.counts(what).corrupt == (is_accepted and not is_grown and not is_open)
    if is_grown:
        reconciler.grown.advance(what, world.now_ms, 1000)
        (cut,) = world.manager.recoveries.take_recoveries(world.storage("a").node)
        assert cut.truncate_to == what.num_bytes
        world.manager.edits.update_block(16386, what, world.block(0, length, stamp), True)
        assert reconciler.grown.count == 0


def test_only_blocks_without_a_writer_are_never_from_the_future(world):
    reconciler = restored(world, [])
    reconciler.without_writer = {GROUP_ID, 17}
    world.full_report("a", [Block(one, 1, 1011) for one in (GROUP_ID + 2, GROUP_ID + 16, 17, 18)])
    assert set(reconciler.queued_messages.block_ids) == {GROUP_ID + 16, 18}


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize("has_group", [False, True])
@pytest.mark.parametrize("status", [Groups.RECEIVED, Groups.DELETED])
def test_a_standby_waits_only_for_ids_that_it_has_not_seen(has_group, status):
    world = Groups(1, stored=False, active=False)
    seen = [world.FIRST, world.add_block(1).block_id]
    if has_group:
        world.open_group()
    world.manager.edits.remove_blocks([seen[-1], GROUP_ID] if has_group else seen[-1:])
    if has_group:
        seen.append(GROUP_ID - 16)
    world.manager.edits.update_gen_stamp(1002)  # Only older stamps are taken in batches.
    units, ahead = [GROUP_ID, GROUP_ID + 3], [GROUP_ID + 16, world.FIRST + 2]
    send(world, "a", [(0, status, one, 1001) for one in (*seen, *units, *ahead)])
    reconciler = world.manager.reconciler
    assert set(reconciler.queued_messages.block_ids) == set(ahead if has_group else ahead + units)
    assert reconciler.bytes_in_future == 0


@pytest.mark.parametrize(
    ("event", "count"),
    [("nothing", 8), ("catches up", 0), ("fails", 0), ("is reopened", 0), ("is deleted", 8)],
)
def test_a_datanode_that_has_left_a_pipeline_deletes_only_outdated_replicas(
    world, set_sizes, event, count
):
    set_sizes(single_replicas_step=3)
    edits = world.manager.edits
    world.add_node("b")
    for number in range(8):
        old, new = world.add_block(number, open_=True), world.block(number, stamp=1002)
        world.change("b", world.RECEIVING, old)
        edits.update_block(16386 + number, old, new, True)
        world.add_replicas("ab" if event == "catches up" else "a", new)
        if event == "is reopened":
            edits.reopen_block(old.block_id, [world.storage("a")])
        elif event == "is deleted":
            edits.remove_blocks([old.block_id])
    world.storage("b").failed = event == "fails"
    assert len(list(world.manager.reconciler.delete_abandoned_replicas())) == 2
    world.now_ms += 61_000
    assert len(world.commanded_deletions("b")) == count
    assert not world.manager.blocks.corrupt


@pytest.mark.usefixtures("both_ways")
def test_a_known_replica_is_judged_again_by_each_report(worlds):
    for state, stamp, length in product(ReplicaState, (1000, 1001, 1002), (999, 1000, 1001)):
        restored(world := worlds(), [])
        world.received("a", what := world.add_block(length=1000))
        world.full_report("a", [(world.block(0, length, stamp), state)])
        is_good = {
            FINALIZED: (stamp, length) == (1001, 1000),
            RBW: stamp == 1001,
            RUR: stamp > 1000,
        }
        assert world.counts(what).live == is_good.get(state, False), (state, stamp, length)


@pytest.mark.parametrize("state", [FINALIZED, RBW, RWR])
def test_a_finalized_replica_of_an_open_block_is_doubted_after_a_restart(world, state):
    world.add_replicas("a", what := world.add_block(open_=True))
    world.full_report("a", [(what, state)])
    assert world.holders(what) == ([] if state is RWR else ["a"])


@pytest.mark.parametrize("has_failed", [False, True])
def test_a_bad_checksum_follows_its_replica_from_a_working_volume(world, has_failed):
    world.add_node("a", storages=2)
    world.add_node("b", storages=2)
    world.received("a", what := world.add_block())
    bad = world.manager.locations.new_located_block(what, [world.storage("a")], 0)
    world.manager.reports.report_bad_blocks([bad])
    world.received("b", what)
    world.storage("a").failed = has_failed
    world.full_report("a", [what], storage=1)
    assert world.counts(what).live == 1 + has_failed


def history(world, dice):
    """Yields the NameNode's records after each random report, deletion or edit."""
    manager, numbers = world.manager, range(12)
    for name in "abc":
        world.add_node(name, storages=2)
    for turn in range(60):
        name, volume, some = dice.choice("abc"), dice.randrange(2), dice.sample(numbers, 6)
        stamps = dice.choices([1001] * 8 + [1000, 1002], k=6)
        blocks = [world.block(number, stamp=stamp) for number, stamp in zip(some, stamps)]
        if turn % 5 == 0:
            world.add_block(turn // 5, replication=2)
        if turn % 15 == 14:
            manager.edits.update_gen_stamp(1002)
            manager.edits.remove_blocks([world.FIRST + turn // 15])
        if turn % 3:
            world.full_report(name, blocks, storage=volume)
        else:
            send(world, name, [(volume, world.DELETED, one.block_id, 1001) for one in blocks])
        yield [(list(s.rows), sorted(s.deleted_replicas)) for s in manager.datanodes.storages]
        yield manager.reconciler.queued_messages.count, sorted(manager.blocks.corrupt)
        for node in manager.datanodes.nodes():
            yield sorted(node.invalidate.ids())
            yield [node.invalidate.awaits(world.FIRST + number, 1001) for number in numbers]
        if turn % 7 == 0:
            yield world.commanded_deletions(name)


@pytest.mark.parametrize(("active", "draw"), list(product((True, False), range(2))))
def test_reports_have_the_same_effects_in_batches(worlds, active, draw):
    both = (history(worlds(active=active, column_rows_min=n), Random(draw)) for n in (1, 1000))
    for found, expected in zip(*both, strict=True):
        assert found == expected


def test_a_report_pauses_after_each_step_of_single_replicas(world, set_sizes):
    set_sizes(single_replicas_step=3)
    restored(world, [])
    request = world.report_request("a", [(number, 1, 1001, FINALIZED) for number in range(1, 9)])
    steps = world.manager.reports.process_report(request, world.now_ms, 0)
    assert [world.manager.redundancy.removals.deletion_count for _ in steps] == [3, 6, 8]


@pytest.mark.parametrize("is_unit", [False, True])
def test_a_good_report_lifts_only_the_marks_that_it_refutes(is_unit):
    for reason, stamp in product(CorruptReason, (1000, 1001)):
        world = Groups(1, stored=is_unit, active=False)
        world.received("a", what := world.unit(0) if is_unit else world.add_block())
        row, storage = world.blocks.replica_row(what.block_id), world.storage("a")
        world.blocks.mark_corrupt(row, storage, CorruptMark(reason, stamp))
        world.full_report("a", [what])
        refuted = {CorruptReason.GEN_STAMP, *([CorruptReason.STATE] if is_unit else [])}
        assert world.blocks.is_corrupt(row, storage) == (stamp == 1001 and reason not in refuted)


@pytest.mark.parametrize("is_heard", [False, True])
def test_a_report_after_a_failover_is_current_only_after_a_heartbeat(worlds, is_heard):
    world = worlds(active=False)
    world.add_node("a")
    world.activate()
    if is_heard:
        world.heartbeat("a")
    world.full_report("a", [], storage=1)  # No heartbeat has named this volume yet.
    assert world.storage("a", 1).contents_stale != is_heard


@pytest.mark.usefixtures("both_ways")
def test_a_standby_keeps_only_the_deletions_of_replicas_that_are_still_there(worlds):
    world = worlds(active=False)
    ids = [world.add_block(number).block_id for number in range(4)]
    for name in "abc":
        world.add_node(name)
        world.full_report(name, map(world.block, range(4)))
    world.manager.edits.remove_blocks(ids)
    world.manager.edits.update_gen_stamp(1002)
    for name in "abc":
        world.full_report(name, map(world.block, range(3)))
        send(world, name, [(0, world.DELETED, ids[0], 1001)])
    world.activate()
    assert [world.commanded_deletions(name) for name in "abc"] == [ids[1:3]] * 3


@pytest.mark.parametrize(("seen", "holders"), [(1001, []), (1002, ["b"])])
def test_a_received_replica_does_not_displace_a_newer_one(world, seen, holders):
    world.add_node("b")
    what = world.add_block(open_=True)
    world.manager.edits.update_gen_stamp(seen)
    world.change("b", world.RECEIVING, world.block(0, stamp=1002))
    world.add_replicas("a", what)
    assert [s.node.host for s in world.manager.status.expected(what.block_id)] == [*holders, "a"]


def test_a_received_replica_of_a_discarded_history_waits_too(world):
    restored(world)
    world.received("a", what := world.add_block(stamp=1008))
    assert world.holders(what) == []


@pytest.mark.parametrize(("limit", "waiting"), [(0, []), (1000, [1002])])
def test_a_standby_with_random_ids_doubts_only_the_newest_stamp(worlds, limit, waiting):
    world = worlds(active=False)
    world.manager.edits.set_legacy_limit(limit)
    world.add_block(5000, stamp=1002)
    for stamp in (1001, 1002):
        world.add_replicas("a", world.block(stamp, stamp=stamp))
    queued = world.manager.reconciler.queued_messages.block_ids
    assert [one - world.FIRST for one in queued] == waiting


@pytest.mark.parametrize("stamp", [1000, 1001, 1002])
def test_only_a_newer_report_cancels_a_deletion(world, stamp):
    restored(world, [])
    node, what = world.storage("a").node, world.add_block(open_=True)
    world.manager.redundancy.removals.invalidate(node, what)
    world.change("a", world.RECEIVING, world.block(0, stamp=stamp))
    assert bool(node.invalidate) == (stamp <= what.gen_stamp)


@pytest.mark.usefixtures("both_ways")
def test_a_replica_from_the_future_waits_even_if_it_equals_its_block(world: Any) -> None:
    world.add_node("a")
    blocks = [world.add_block(stamp, stamp=stamp) for stamp in (1009, 1010, 1011)]
    world.manager.reconciler.gen_stamp_seen = 1010
    world.full_report("a", blocks)
    assert [world.holders(one) for one in blocks] == [["a"], ["a"], []]


@pytest.mark.parametrize("stamp", [1000, 1001, 1002])
@pytest.mark.parametrize("length", [99, 100])
def test_only_a_replica_with_the_stamp_of_its_block_ends_the_wait_for_it(world, length, stamp):
    reconciler, pending = restored(world, []), world.manager.redundancy.pending
    pending.expect_written(world.add_block().block_id, [world.storage("a")], world.now_ms)
    reconciler.replica_received(world.storage("a"), world.block(0, length, stamp), None)
    assert pending.count == (stamp != 1001)


@pytest.mark.parametrize("rows_min", [1, 1000])
def test_a_standby_queues_the_deletions_of_exactly_the_ids_that_it_has_not_reached(
    worlds, rows_min
):
    reconciler = restored(world := worlds(active=False, column_rows_min=rows_min), [])
    reconciler.block_id_seen, reconciler.group_id_seen = world.FIRST, GROUP_ID + 16
    reached = [GROUP_ID, GROUP_ID + 16, GROUP_ID + 17, 0, world.FIRST - 1, world.FIRST]
    ahead = [GROUP_ID + 32, -1, world.FIRST + 1]
    send(world, "a", [(0, world.DELETED, one, 1001) for one in reached + ahead])
    assert sorted(reconciler.queued_messages.block_ids) == ahead

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest

from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.errors import IOFault, UnregisteredNode
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.namenode.blocks.blockmap import BlockState, CorruptReason
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.support.sizes import draw_default_sizes, kinds_of

FINALIZED, RBW, RWR, RUR, TEMPORARY = ReplicaState
COMPLETE, WRITING, RECOVERING, COMMITTED = BlockState
OLDER, SAME, NEWER = 1000, 1001, 1002

HELD, NOTED, OUTDATED, BAD, NOTHING = "held", "noted", "outdated", "bad", "nothing"
CASES = [
    # (stored state, reported state, generation stamp, length, outcome)
    (COMPLETE, FINALIZED, SAME, 100, HELD),
    (COMPLETE, FINALIZED, SAME, 99, BAD),
    (COMPLETE, FINALIZED, OLDER, 100, BAD),
    (COMPLETE, FINALIZED, NEWER, 100, BAD),
    (COMPLETE, RBW, SAME, 100, NOTHING),
    (COMPLETE, RBW, OLDER, 100, BAD),
    (COMPLETE, RWR, SAME, 100, BAD),
    (COMPLETE, RWR, NEWER, 100, BAD),
    (COMPLETE, RUR, SAME, 100, NOTHING),
    (COMPLETE, RUR, OLDER, 100, BAD),
    (COMPLETE, TEMPORARY, SAME, 100, BAD),
    (COMMITTED, FINALIZED, SAME, 100, HELD),
    (COMMITTED, FINALIZED, SAME, 99, BAD),
    (COMMITTED, FINALIZED, OLDER, 100, BAD),
    (COMMITTED, RBW, SAME, 50, NOTED),
    (COMMITTED, RWR, OLDER, 50, OUTDATED),
    (WRITING, FINALIZED, SAME, 70, HELD),
    (WRITING, FINALIZED, NEWER, 70, HELD),
    (WRITING, FINALIZED, OLDER, 70, BAD),
    (WRITING, RBW, SAME, 7, NOTED),
    (WRITING, RBW, OLDER, 7, OUTDATED),
    (WRITING, RWR, SAME, 7, NOTED),
    (WRITING, RUR, SAME, 7, NOTHING),
    (RECOVERING, FINALIZED, OLDER, 70, BAD),
    (RECOVERING, RBW, NEWER, 7, NOTED),
    (RECOVERING, TEMPORARY, SAME, 7, BAD),
]


@pytest.mark.parametrize(("stored", "state", "stamp", "length", "outcome"), CASES)
def test_replicas_are_checked_against_block_state_stamp_and_length(
    world, stored, state, stamp, length, outcome
):
    world.add_node("a")
    what = world.add_block(open_=True)
    manager = world.manager
    manager.edits.update_gen_stamp(NEWER)
    row = manager.blocks.require_row(what.block_id)
    manager.blocks.set_state(row, stored)
    world.full_report("a", [(world.block(0, length, stamp), state)])
    storage = world.storage("a")
    found = NOTHING
    if manager.blocks.is_corrupt(row, storage):
        found = BAD
    elif manager.blocks.holds(row, storage):
        found = HELD
    elif row in manager.blocks.open and manager.blocks.open[row].replicas:
        found = NOTED
    elif row in manager.blocks.open and manager.blocks.open[row].outdated:
        found = OUTDATED
    assert found == outcome
    assert storage.report_count == 2
    assert manager.blocks.state(row) == (
        COMPLETE if stored == COMMITTED and outcome == HELD else stored
    )


@pytest.mark.parametrize("active", [True, False])
@pytest.mark.parametrize("length", [99, 101])
def test_a_replica_that_was_finalized_with_another_length_does_not_count(worlds, active, length):
    world = worlds(active=active)
    what = world.add_block(open_=True)
    world.add_replicas("a", what)
    world.add_replicas("b", replace(what, num_bytes=length))
    row = world.manager.blocks.require_row(what.block_id)
    world.manager.edits.update_block(world.manager.blocks.inode_id(row), what, what, True)
    assert world.manager.blocks.is_complete(row)
    assert world.manager.blocks.good_holders(row) == [world.storage("a")]
    world.activate()
    assert world.manager.blocks.corrupt_mark(row, world.storage("b")).reason is CorruptReason.SIZE


def test_a_short_replica_does_not_complete_its_block(world):
    what = world.add_block(open_=True)
    world.add_replicas("a", replace(what, num_bytes=99))
    world.manager.writes.commit_block(what)
    assert world.manager.status.check_complete([what.block_id]) == what.block_id
    world.add_replicas("b", what)
    assert world.manager.status.check_complete([what.block_id]) is None


def test_an_active_namenode_deletes_unknown_replicas(world):
    world.add_node("a")
    world.manager.edits.update_gen_stamp(world.block(7).gen_stamp)
    world.full_report("a", [world.block(7), (world.block(8), RBW)])
    assert world.deletions(world.heartbeat("a")) == [world.FIRST + 7]
    world.now_ms += 61_000  # The writer of the unfinished replica has had its time.
    assert world.FIRST + 8 in world.deletions(world.heartbeat("a"))


def test_units_of_an_unknown_block_group_are_deleted(world):
    """In an erasure-coded file, a part's id is the id of its block group plus the part's index."""
    world.add_node("a")
    world.manager.edits.update_gen_stamp(world.block(7).gen_stamp)
    group = Block(BlockId(-(2**63) + 16), 7, GenStamp(1001))
    parts = [replace(group, block_id=BlockId(group.block_id + part)) for part in range(9)]
    world.full_report("a", [*parts, world.block(7)])
    units = [part.block_id & (1 << 64) - 1 for part in parts]
    assert world.deletions(world.heartbeat("a")) == [world.FIRST + 7, *units]


def test_unknown_replicas_with_legacy_random_ids_are_deleted(world):
    """A cluster that comes from Hadoop 1 has replicas with negative ids that are no parts."""
    world.add_node("a")
    world.manager.edits.set_legacy_limit(GenStamp(1001))
    world.manager.edits.update_gen_stamp(GenStamp(1001))
    old = Block(BlockId(-(2**60)), 7, GenStamp(1000))
    world.full_report("a", [old])
    assert world.deletions(world.heartbeat("a")) == [old.block_id & (1 << 64) - 1]


def test_a_replica_queued_for_deletion_is_not_added_again(world):
    what = world.add_block(replication=1)
    for name in "ab":
        world.add_node(name)
        world.received(name, what)
    world.manager.edits.remove_blocks([what.block_id])
    again = world.add_block(replication=1)
    world.received("a", again)
    assert world.holders(again) == []


def test_replicas_missing_from_a_full_report_are_removed(world):
    blocks = [world.add_block(number, replication=1) for number in range(4)]
    world.add_node("a", storages=2)
    world.full_report("a", blocks[:2], storage=0)
    world.full_report("a", blocks[2:], storage=1)
    world.full_report("a", blocks[1:2], storage=0)
    assert [world.holders(what) for what in blocks] == [[], ["a"], ["a"], ["a"]]
    assert world.manager.redundancy.needed.missing() == [blocks[0].block_id]


def test_a_replica_that_moved_between_storages_is_not_lost(world):
    what = world.add_block(replication=1)
    world.add_node("a", storages=2)
    world.full_report("a", [what], storage=0)
    world.full_report("a", [what], storage=1)
    world.full_report("a", [], storage=0)
    assert world.holders(what) == ["a"]


def test_an_invalid_report_removes_no_replica(world):
    what = world.add_block()
    world.add_node("a")
    world.full_report("a", [what])
    request = world.report_request("a", [])
    request.reports[0].blocksBuffers[0] = b"\x02\x02"
    with pytest.raises(IOFault, match="a-s0"):
        list(world.manager.reports.process_report(request, world.now_ms, 0))
    assert world.holders(what) == ["a"]
    world.full_report("a", [])
    assert world.holders(what) == []


def start_long_report(world, name, blocks):
    rows = [(b.block_id, b.num_bytes, b.gen_stamp, 0) for b in blocks]
    steps = world.manager.reports.process_report(world.report_request(name, rows), world.now_ms, 0)
    next(steps)
    return steps


def test_a_long_report_is_processed_in_steps(world):
    count = 3 * ORDINARY.replica_batch + 3
    blocks = [world.add_block(number, replication=1) for number in range(count)]
    world.add_node("a")
    for what in blocks[:3]:
        world.received("a", what)
    steps = start_long_report(world, "a", blocks[2:])
    # Meanwhile one block is removed; a new one reuses its row and arrives on the same storage.
    world.manager.edits.remove_blocks([blocks[0].block_id])
    world.heartbeat("a")
    newcomer = world.add_block(count, replication=1)
    world.received("a", newcomer)
    assert len(list(steps)) == 4, "two more steps add replicas, and two evaluate them"
    assert world.holders(newcomer) == ["a"]
    assert world.holders(blocks[1]) == []
    assert all(world.holders(what) == ["a"] for what in blocks[2:])
    assert not world.storage("a").contents_stale


@pytest.mark.parametrize("event", ["register", "report", "death"])
def test_a_long_report_that_is_outdated_is_dropped(world, event):
    blocks = [
        world.add_block(number, replication=1) for number in range(ORDINARY.replica_batch + 1)
    ]
    world.add_node("a")
    world.received("a", blocks[-1])
    steps = start_long_report(world, "a", blocks[:-1])
    if event == "register":
        world.register("a")
    elif event == "report":
        start_long_report(world, "a", blocks)
    else:
        world.manager.datanodes.get("uuid-a").alive = False
    with pytest.raises(UnregisteredNode, match="is outdated"):
        list(steps)
    assert world.holders(blocks[-1]) == ["a"]


@pytest.mark.parametrize("comes_back", [False, True])
def test_the_report_of_a_disk_ends_when_the_disk_fails(world, comes_back: bool) -> None:
    blocks = [
        world.add_block(number, replication=1) for number in range(2 * ORDINARY.replica_batch)
    ]
    world.add_node("a", storages=2)
    rows = [(one.block_id, one.num_bytes, one.gen_stamp, 0) for one in blocks]
    request = world.report_request("a", rows[1:])
    request.reports.extend(world.report_request("a", rows[:1], storage=1).reports)
    steps = world.manager.reports.process_report(request, world.now_ms, 0)
    next(steps)
    world.heartbeat("a", failed=[0])
    world.tick()
    if comes_back:
        world.heartbeat("a")
    list(steps)
    world.tick()
    assert [world.storage("a", index).rows.count for index in (0, 1)] == [0, 1]
    assert world.manager.redundancy.needed.missing_count == ORDINARY.replica_batch


def test_a_new_report_clears_a_stamp_mismatch_but_not_a_bad_checksum(world):
    what = world.add_block()
    world.add_node("a")
    world.received("a", world.block(0, stamp=OLDER))
    row = world.manager.blocks.require_row(what.block_id)
    mark = world.manager.blocks.corrupt_mark(row, world.storage("a"))
    assert (mark.reason, mark.gen_stamp) == (CorruptReason.GEN_STAMP, OLDER)
    world.received("a", what)
    assert not world.manager.blocks.corrupt
    world.manager.reports.report_bad_blocks(
        [world.manager.locations.new_located_block(what, [world.storage("a")], 0)]
    )
    world.received("a", what)
    world.full_report("a", [what])
    assert world.manager.blocks.is_corrupt(row, world.storage("a"))


# --- standby ------------------------------------------------------------------------------------


@pytest.fixture
def standby(worlds):
    world = worlds(active=False)
    world.add_node("a")
    world.add_block(0)
    return world


def queued(world):
    return world.manager.reconciler.queued_messages.count


def test_a_standby_queues_replicas_ahead_of_its_edits(standby):
    ahead = standby.block(1, stamp=1002)
    standby.received("a", ahead)
    assert queued(standby) == 1
    standby.add_block(1, stamp=1002)
    assert queued(standby) == 0
    assert standby.holders(ahead) == ["a"]


def test_the_stamp_alone_does_not_make_a_block_known(standby):
    ahead = standby.block(1, stamp=1002)
    standby.manager.edits.update_gen_stamp(1002)
    standby.received("a", ahead)
    assert queued(standby) == 1
    standby.add_block(1, stamp=1002)
    assert standby.holders(ahead) == ["a"]


def test_a_random_id_does_not_make_later_blocks_known(standby):
    standby.manager.edits.set_legacy_limit(GenStamp(1001))
    standby.add_block(2**60, stamp=1000)
    standby.manager.edits.update_gen_stamp(1002)
    standby.received("a", standby.block(2**61, stamp=1000))
    assert queued(standby) == 0, "no edit will add it"
    ahead = standby.block(1, stamp=1002)
    standby.received("a", ahead)
    assert queued(standby) == 1
    standby.add_block(1, stamp=1002)
    assert standby.holders(ahead) == ["a"]


def test_an_appended_block_with_a_random_id_does_not_doom_new_replicas(standby):
    standby.manager.edits.set_legacy_limit(GenStamp(1001))
    standby.add_block(2**60, stamp=1001)
    standby.manager.edits.update_gen_stamp(1002)
    ahead = standby.block(1, stamp=1002)
    standby.received("a", ahead)
    standby.add_block(1, stamp=1002)
    standby.activate()
    standby.full_report("a", [ahead])
    assert standby.holders(ahead) == ["a"]


def test_a_longer_finalized_replica_waits_for_the_close(standby):
    what = standby.add_block(1, stamp=1002, length=0, open_=True)
    standby.manager.edits.update_block(16387, what, standby.block(1, 50, 1002), True)
    done = standby.block(1, 100, 1003)
    standby.received("a", done)
    assert queued(standby) == 1
    standby.manager.edits.update_block(16387, standby.block(1, 50, 1002), done, True)
    assert (queued(standby), standby.holders(done)) == (0, ["a"])
    assert not standby.manager.blocks.corrupt


def test_a_standby_queues_seemingly_corrupt_replicas(standby):
    what = standby.block(0)
    standby.received("a", standby.block(0, length=55))
    assert queued(standby) == 1
    assert standby.holders(what) == []
    standby.received("a", what)
    assert (queued(standby), standby.holders(what)) == (0, ["a"])
    standby.activate()
    assert not standby.manager.blocks.corrupt, "the older word counts no longer"


def test_a_deletion_ahead_of_its_edits_is_kept_in_order(standby):
    standby.received("a", standby.block(1, stamp=1002))
    standby.deleted("a", standby.block(1, stamp=1002))
    standby.add_block(1, stamp=1002)
    assert standby.holders(standby.block(1)) == []
    assert queued(standby) == 0


def test_queued_messages_are_processed_at_failover(standby):
    standby.received("a", standby.block(0, length=55))
    standby.received("a", standby.block(5, stamp=1009))
    standby.manager.edits.update_gen_stamp(1009)
    standby.activate()
    assert queued(standby) == 0
    row = standby.manager.blocks.require_row(standby.block(0).block_id)
    assert standby.manager.blocks.is_corrupt(row, standby.storage("a"))
    assert standby.deletions(standby.heartbeat("a")) == [standby.FIRST + 5]


def test_queued_messages_of_a_dead_node_are_dropped(worlds):
    world = worlds(active=False, heartbeat_recheck_ms=1_000, heartbeat_interval_ms=100)
    world.add_node("a")
    world.received("a", world.block(1, stamp=1002))
    assert queued(world) == 1
    world.tick(4_000)
    assert queued(world) == 0


def test_messages_of_a_removed_block_are_dropped(standby):
    standby.received("a", standby.block(0, length=55))
    standby.manager.edits.remove_blocks([standby.block(0).block_id])
    assert queued(standby) == 0


def test_a_standby_never_orders_a_deletion(standby):
    standby.full_report("a", [standby.block(0), standby.block(99, stamp=1000)])
    assert standby.heartbeat("a") == []
    standby.manager.edits.remove_blocks([standby.block(0).block_id])
    assert standby.manager.redundancy.removals.deletion_count == 0


def test_a_full_report_drops_queued_messages_that_it_does_not_renew(standby):
    standby.add_node("b")
    ahead = [standby.block(number, stamp=1002) for number in range(1, 4)]
    for what in ahead:
        standby.received("a", what)
        standby.received("b", what)
    standby.full_report("a", ahead[1:])
    assert queued(standby) == 5
    for number in range(1, 4):
        standby.add_block(number, stamp=1002)
    assert [standby.holders(what) for what in ahead] == [["b"], ["a", "b"], ["a", "b"]]


def test_messages_that_arrive_during_a_long_report_stay_queued(standby):
    blocks = [standby.add_block(number) for number in range(1, ORDINARY.replica_batch + 2)]
    before = standby.block(ORDINARY.replica_batch + 2, stamp=1002)
    during = standby.block(ORDINARY.replica_batch + 3, stamp=1002)
    standby.received("a", before)
    steps = start_long_report(standby, "a", blocks)
    standby.received("a", during)
    list(steps)
    assert queued(standby) == 1
    standby.add_block(ORDINARY.replica_batch + 3, stamp=1002)
    assert standby.holders(during) == ["a"]


def random_event(world, random, kinds):
    """Applies one report or edit to a few blocks."""
    manager, pick = world.manager, random.choice
    number, name, storage = random.randrange(2), pick("abcd"), pick((0, 0, 0, 1))
    what = world.block(number, pick((100,) * 9 + (99,)), pick((SAME,) * 12 + (OLDER, NEWER)))
    kind, row = pick(kinds), manager.blocks.row(what.block_id)
    if kind == "report":
        status = pick((world.RECEIVED,) * 4 + (world.RECEIVING, world.DELETED))
        world.change(name, status, what, storage=storage)
    elif row < 0:
        world.add_block(number, replication=pick((1, 3)), open_=True)
        manager.writes.set_expected(what.block_id, [world.storage(name) for name in "abc"])
    elif kind == "complete":
        manager.edits.update_block(16386 + number, what, what, True)
    elif kind == "heartbeat":
        world.commanded_deletions(*"abcd")
    else:
        manager.edits.remove_blocks([what.block_id])


def knowledge(world):
    """Yields what the NameNode knows and plans about the blocks of `random_event`."""
    blocks, redundancy = world.manager.blocks, world.manager.redundancy
    yield blocks.safe_count, blocks.complete_count, world.manager.reconciler.queued_messages.count
    for row in blocks.rows():
        yield blocks.state(row), [storage.index for storage in blocks.holders(row)]
        yield blocks.corrupt.get(row)
        if (record := blocks.open.get(row)) is not None:
            for replicas in (record.replicas, record.outdated):
                yield [(r.storage.index, r.gen_stamp, r.state, r.length) for r in replicas]
    for block_id in (world.FIRST, world.FIRST + 1):
        yield [storage.index for storage in redundancy.awaited(block_id)]
        yield [block_id in queue for queue in redundancy.needed.queues]
        yield redundancy.excess_storages(block_id)
        for storage in world.manager.datanodes.storages:
            yield storage.node.invalidate.get(block_id), storage.deleted_replicas.get(block_id)


@pytest.mark.parametrize("active", [True, False])
def test_the_shortcut_for_ordinary_replicas_changes_no_outcome(worlds, active):
    taken = []
    for seed in range(25):
        draw_default_sizes(seed)
        short, long = twins = worlds(active=active), worlds(active=active)

        def counted(*values, store=short.manager.reconciler.store_ordinary):
            taken.append(store(*values))
            return taken[-1]

        short.manager.reconciler.store_ordinary = counted
        long.manager.reconciler.store_ordinary = lambda *values: False
        long.manager.redundancy._is_sound = lambda row: False
        for world in twins:
            for name in "abcd":
                world.add_node(name, storages=2)
        weights = {"report": 9, "complete": 3, "heartbeat": 1, "delete": 1}
        kinds = kinds_of(seed, weights, always=("report", "complete"))
        for step in range(60):
            for world in twins:
                random_event(world, Random(seed * 100 + step), kinds)
            assert list(knowledge(short)) == list(knowledge(long)), (seed, step)
    assert min(taken.count(True), taken.count(False)) > 50


def test_a_deletion_on_another_volume_removes_only_the_surplus_replica(world):
    world.add_node("a", storages=3)
    world.received("a", what := world.add_block(replication=1), storage=1)
    world.deleted("a", what, storage=2)
    assert world.holders(what) == ["a"]
    world.add_replicas("b", what)
    assert world.commanded_deletions("a") == [what.block_id]
    world.deleted("a", what, storage=2)
    assert world.holders(what) == ["b"]


def test_an_obsolete_message_holds_up_no_other(standby, set_sizes):
    set_sizes(single_replicas_step=1)
    standby.add_replicas("acb", ahead := standby.block(1, stamp=1002))
    standby.storage("a").failed = True
    steps = start_long_report(standby, "c", [standby.block(0)])
    standby.received("b", ahead)
    standby.add_block(1, stamp=1002)
    list(steps)
    assert (standby.holders(ahead), standby.storage("c").scan) == (["b"], None)


def test_a_long_report_brings_back_no_replica_that_was_deleted_meanwhile(world, set_sizes):
    set_sizes(single_replicas_step=1)
    world.add_node("a")
    steps = start_long_report(world, "a", blocks := [world.add_block(n) for n in range(3)])
    world.deleted("a", blocks[2])
    list(steps)
    assert list(map(world.holders, blocks)) == [["a"], ["a"], []]

"""The counts and times from which a deletion is safe, for single replicas and for batches."""

from __future__ import annotations

from itertools import product

import pytest

from hdfsd.namenode.blocks.blockmap import CorruptMark, CorruptReason
from hdfsd.namenode.blocks.repair import removals
from hdfsd.protocol.wire.messages import hdfs


@pytest.fixture(params=[1, 1000], ids=["in batches", "one by one"])
def both_ways(request, set_sizes):
    set_sizes(block_columns_from=request.param)


def lay(world, kinds, replication, stamp=1001):
    """Stores a replica for each letter, on a DataNode that is named by its position. The replica is
    `g` for good, `c` for corrupt, `l` on a leaving DataNode, or `s` on a silent one."""
    blocks, what = world.manager.blocks, world.add_block(replication=replication)
    row = blocks.row(what.block_id)
    for at, kind in enumerate(kinds):
        node = world.add_node(str(at))
        node.connected = kind != "s"
        blocks.add_replica(row, storage := world.storage(str(at)))
        if kind == "c":
            blocks.mark_corrupt(row, storage, CorruptMark(CorruptReason.REPORTED, stamp))
        if kind == "l":
            node.set_admin_state(hdfs.DatanodeInfoProto.DECOMMISSION_INPROGRESS)
    return world.manager.redundancy.removals, row


@pytest.mark.parametrize(
    ("kinds", "replication", "minimum", "stamp", "outcome"),
    [
        ("cg", 1, 2, 1001, "deleted"),
        ("cgg", 1, 3, 1001, "deleted"),
        ("cgl", 2, 1, 1001, "deleted"),
        ("csl", 2, 1, 1001, "postponed"),
        ("cssl", 3, 1, 1001, "postponed"),
        ("cssl", 4, 1, 1001, "kept"),
        ("cgg", 3, 1, 1001, "kept"),
        ("cg", 3, 1, 1002, "kept"),
        ("cg", 3, 1, 1000, "deleted"),
        ("cg", 3, 2, 1000, "kept"),
        ("ccgg", 3, 1, 1001, "deleted"),
        ("ccgg", 4, 1, 1001, "kept"),
        ("cccg", 3, 1, 1001, "deleted"),
        ("ccc", 1, 1, 1000, "kept"),
    ],
)
def test_a_corrupt_replica_goes_only_beside_enough_good_ones(
    worlds, kinds, replication, minimum, stamp, outcome
):
    world = worlds(replication_min=minimum)
    rules, row = lay(world, kinds, replication, stamp)
    rules.handle_corrupt(row, world.storage("0"), world.block(0, stamp=stamp))
    found = rules.deletion_count, rules.postponed_count
    assert found == (outcome == "deleted", outcome == "postponed")


@pytest.mark.parametrize(("kinds", "count"), [("gcc", 1), ("lc", 1), ("sc", 0), ("cc", 0)])
def test_one_corrupt_replica_makes_room_if_a_good_one_is_confirmed(world, kinds, count):
    rules, row = lay(world, kinds, 3)
    rules.make_room(row)
    assert rules.deletion_count == len(world.storage("1").node.invalidate) == count


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize("other", "glsc")
def test_a_deletion_needs_a_later_heartbeat_from_a_sound_holder(worlds, other):
    for stamp, heard_ms in product((1000, 1001, 1002), (-1, 0, 1)):
        rules, _ = lay(world := worlds(), "g" + other, 1)
        node = world.storage("0").node
        rules.invalidate(node, world.block(0, stamp=stamp))
        stamps = [s for s in range(999, 1004) if rules.is_invalidated(node, world.block(0, 1, s))]
        assert stamps == [stamp]
        world.storage("1").node.last_update_ms = world.now_ms + heard_ms
        counts = other == "g" or (other == "l" and stamp != 1001)
        is_sent, is_kept = counts and heard_ms > 0, not counts and stamp == 1001
        assert len(rules.take_deletions(node)) == is_sent
        assert (rules.postponed_count, rules.deletion_count) == (is_kept, not (is_sent or is_kept))


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize("stamp", [1000, 1001, 1002])
def test_only_the_deletion_of_a_good_replica_waits_for_all_needed_holders(world, stamp):
    rules, _ = lay(world, "ggg", 2)
    rules.invalidate(node := world.storage("0").node, world.block(0, stamp=stamp))
    world.storage("1").node.last_update_ms = world.now_ms + 1
    assert len(rules.take_deletions(node)) == (stamp != 1001)


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize(("racks", "count"), [("122", 0), ("112", 1), ("123", 1), ("1122", 1)])
def test_a_queued_deletion_takes_no_needed_rack(worlds, racks, count):
    world = worlds(racks={str(at): f"/{rack}" for at, rack in enumerate(racks)})
    rules, _ = lay(world, "g" * len(racks), 2)
    rules.invalidate(world.storage("0").node, world.block(0))
    assert len(world.commanded_deletions("0")) == count


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize(("active", "first"), list(product((True, False), (0, 1 << 55))))
def test_each_holder_deletes_its_own_replicas_of_removed_blocks(worlds, active, first):
    world, places = worlds(active=active), ["abc", "d", "be", "ce", "a"]
    world.manager.edits.set_legacy_limit(1002 if first else 0)
    blocks = [world.add_block(first * (at + 1) + at) for at in range(len(places))]
    for what, names in zip(blocks, places):
        world.add_replicas(names, what)
    world.manager.edits.remove_blocks([what.block_id for what in blocks])
    if not active:
        world.activate()
    for name in "abcde":
        own = [what.block_id for what, names in zip(blocks, places) if name in names]
        assert world.commanded_deletions(name) == own


def test_repeated_deletions_are_punctual_and_count_towards_the_limit(worlds):
    world = worlds(invalidate_limit=5, heartbeat_interval_ms=70)
    node, rules = world.add_node("a"), world.manager.redundancy.removals
    patience_ms = 70 * removals.CONFIRMATION_HEARTBEATS
    for step_ms, new, ordered in (
        (9000, range(3), range(3)),
        (patience_ms, (), ()),
        (1, range(3, 12), range(5)),
    ):
        world.now_ms += step_ms
        for number in new:
            rules.invalidate(node, world.block(number))
        assert world.deletions(world.heartbeat("a")) == [world.FIRST + n for n in ordered]


@pytest.mark.parametrize("late_ms", [-1, 0])
def test_a_writer_gets_its_whole_time_before_the_first_of_all_commands(worlds, late_ms):
    world, counts = worlds(heartbeat_interval_ms=10), []
    world.add_node("a")
    world.manager.redundancy.removals.delete_unfinished(world.storage("a"), world.block(0))
    for step_ms in (removals.WRITER_GRACE_MS + late_ms, *[1000] * 5):
        world.now_ms += step_ms
        counts.append(len(world.deletions(world.heartbeat("a"))))
    assert (counts[0], sum(counts)) == (late_ms == 0, removals.COMMANDS_MAX)


def test_lost_deletions_are_queued_again_in_steps(world, set_sizes):
    set_sizes(evaluated_blocks_step=3)
    for number in range(8):
        world.add_replicas("ab", world.add_block(number, replication=1))
    assert len(world.commanded_deletions("a")) == 8
    rules = world.manager.redundancy.removals
    assert [rules.deletion_count for _ in rules.requeue_deletions(world.storage("a"))] == [3, 6]


def test_the_oldest_move_is_forgotten_first(world, monkeypatch):
    monkeypatch.setattr(removals, "REMEMBERED_MOVES_MAX", 2)
    rules, nodes = world.manager.redundancy.removals, list(map(world.add_node, "ab"))
    for block_id in range(3):
        rules.remember_move(block_id, *nodes)
    assert list(rules.moved_blocks) == [1, 2]


def test_a_move_may_cost_a_rack_that_it_has_replaced(worlds):
    world = worlds(racks={"a": "/1", "b": "/2", "c": "/2", "d": "/3"})
    world.add_replicas("abc", what := world.add_block())
    world.add_node("d")
    world.received("d", what, hint="uuid-a")
    assert world.commanded_deletions("a") == [what.block_id]


def test_a_single_replica_of_a_block_is_kept_whatever_its_stamp(worlds):
    """The block is not in the first row of the map, whose number borders on `NO_ROW`."""
    for rows_min, stamp in product((1, 1000), (1000, 1001, 1002)):
        world = worlds(column_rows_min=rows_min)
        world.add_block(5)
        rules, _ = lay(world, "g", 1)
        for number in (0, 1):
            rules.invalidate(world.storage("0").node, world.block(number, stamp=stamp))
        assert world.commanded_deletions("0") == [world.FIRST + 1]


@pytest.mark.parametrize(("kinds", "count"), [("gc", 0), ("gl", 0), ("ggc", 1), ("ggl", 1)])
def test_only_sound_replicas_in_service_make_a_surplus_and_only_once(world, kinds, count):
    rules, row = lay(world, kinds, 1)
    for _ in range(2):
        rules.choose_excess(row, 1)
        assert rules.deletion_count == world.manager.redundancy.excess.count == count


def test_a_silent_datanode_makes_no_room(world):
    rules, row = lay(world, "ccg", 3)
    world.storage("0").node.connected = False
    rules.make_room(row)
    assert world.holders(world.block(0)) == ["0", "2"]


@pytest.mark.parametrize(("active", "alive"), list(product((True, False), repeat=2)))
def test_only_an_active_namenode_queues_deletions_and_only_for_live_nodes(worlds, active, alive):
    world = worlds(active=active)
    node = world.add_node("a")
    node.alive = alive
    world.manager.redundancy.removals.invalidate(node, world.block(0))
    assert bool(node.invalidate) == (active and alive)


@pytest.mark.parametrize("replication", range(1, 6))
def test_only_replicas_beyond_the_replication_are_surplus(worlds, replication):
    rules, row = lay(worlds(racks={name: f"/{name}" for name in "0123"}), "gggg", replication)
    rules.choose_excess(row, replication)
    assert rules.deletion_count == max(0, 4 - replication)

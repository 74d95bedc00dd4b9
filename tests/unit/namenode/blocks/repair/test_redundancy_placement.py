"""Copies, moves and removals by rack and storage type. The node `b2` is in the rack /b."""

from __future__ import annotations

import random

import pytest

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.namenode.blocks.blockmap import CorruptReason
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.blocks.placement.verdict import shortfall
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.storage_policies import ARCHIVE, COLD, DISK, HOT, ONE_SSD, SSD, WARM

NINE = [f"{rack}{number}" for rack in "abc" for number in range(3)]


def build(worlds, names=NINE, types=(), **rules):
    racks = {name: f"/{name[0]}" for name in [*NINE, *names]}
    world = worlds(racks=racks, placement=PlacementPolicy(**rules))
    for name in names:
        world.add_node(name, types=types)
    return world


def stored(world, names, number=0):
    block = world.add_block(number, replication=len(names.split()))
    for name in names.split():
        world.received(name, block)
    return block


def settle(world, *silent):
    return [copy for _ in range(8) for copy in world.obey(*silent)]


def racks_of(world, block):
    return "".join(name[0] for name in world.holders(block))


def use_policy(world, policy):
    world.manager.blocks.policy_of_file = lambda inode_id: policy


# --- repairs ---


def test_blocks_are_repaired_in_steps_when_a_second_rack_appears(worlds, set_sizes):
    set_sizes(skimmed_blocks_step=2)
    set_sizes(rescan_steps=1)
    world = build(worlds, NINE[:3])
    world.settings.work_multiplier = 0
    blocks = [stored(world, "a0 a1 a2", number) for number in range(4)]
    world.add_node("b0")
    for expected in (2, 4):
        world.tick()
        assert world.manager.redundancy.needed.misplaced_count == expected
    world.settings.work_multiplier = 2
    assert len(settle(world)) == 4
    assert {racks_of(world, block) for block in blocks} == {"aab"}
    assert world.manager.redundancy.needed.count == 0


def test_blocks_are_repaired_when_a_node_turns_out_to_be_in_another_rack(worlds):
    world = build(worlds)
    block = stored(world, "a0 a1 b0")
    assert settle(world) == []
    node = world.storage("b0").node
    node.location = "/a"
    world.manager.datanodes.node_changed(node)
    ((_, target),) = settle(world)
    assert target in world.holders(block)
    assert (len(world.holders(block)), target[0] != "a") == (3, True)


def test_repairs_wait_while_the_rack_of_a_datanode_is_unresolved(worlds):
    world = build(worlds)
    stored(world, "a0 a1 a2")
    world.manager.datanodes.racks.unresolved.add("10.0.0.1")
    assert settle(world) == []
    world.manager.datanodes.racks.unresolved.clear()
    assert len(settle(world)) == 1


def test_the_rack_fault_tolerant_policy_uses_a_new_rack(worlds):
    world = build(worlds, NINE[:6], spreads_racks=True)
    block = stored(world, "a0 a1 b0")
    assert settle(world) == []
    world.add_node("c0")
    settle(world)
    assert racks_of(world, block) == "abc"


@pytest.mark.parametrize("seed", range(5))
def test_upgrade_domains_are_repaired_with_one_copy_and_without_the_loss_of_a_rack(worlds, seed):
    world = build(worlds, upgrade_domains=3)
    for node in world.manager.datanodes.nodes():
        node.upgrade_domain = node.host[1]
    world.manager.redundancy.copies._dice._random.seed(seed)
    block = stored(world, "a0 b0 c1")
    assert len(settle(world)) == 1
    assert racks_of(world, block) == "abc"
    assert sorted(name[1] for name in world.holders(block)) == ["0", "1", "2"]


def test_missing_replicas_come_before_misplaced_ones(worlds):
    world = build(worlds)
    world.settings.streams_max = 1
    for number in range(3):
        stored(world, "a0 a1", number)
    rare = world.add_block(3, replication=2)
    world.received("a0", rare)
    assert world.obey()[0][0] == rare.block_id


def test_a_decommission_waits_for_a_copy_in_another_rack(worlds):
    world = build(worlds, [*NINE[:3], "b0", "b1"])
    block = stored(world, "a0 a1 b0")
    leaving = world.storage("b0").node
    world.manager.decommission.set_lists(HostLists(excluded=[HostEntry(leaving.ip)]))
    world.received("a2", block)
    world.tick()
    assert leaving.admin_state == hdfs.DatanodeInfoProto.DECOMMISSION_INPROGRESS
    assert settle(world) + settle(world) == [(block.block_id, "b1")]
    assert leaving.admin_state == hdfs.DatanodeInfoProto.DECOMMISSIONED


def test_a_replica_that_leaves_does_not_count_for_its_rack(worlds):
    world = build(worlds, [*NINE[:6]])
    block = stored(world, "a0 a1 b0")
    excluded = [HostEntry(world.storage("b0").node.ip)]
    world.manager.decommission.set_lists(HostLists(excluded=excluded))
    assert [name[0] for _, name in settle(world)] == ["b"]
    assert racks_of(world, block) == "aabb"


# --- storage types ---


def test_copies_and_removals_follow_the_storage_policy(worlds):
    world = build(worlds, types=[DISK, SSD])
    use_policy(world, ONE_SSD)
    block = world.add_block()
    for name in ("a0", "b0"):
        world.received(name, block)
    ((_, target),) = settle(world)
    assert world.storage(target, 1).rows.count == 1
    world.manager.edits.set_replication([block.block_id], 1)
    settle(world)
    assert world.holders(block) == [target]


def test_a_rack_is_worth_more_than_a_storage_type(worlds):
    world = build(worlds, types=[DISK, SSD])
    block = stored(world, "a0 a1 a2")
    world.received("b0", block, storage=1)
    settle(world)
    assert racks_of(world, block) == "aab"


# --- moves ---


@pytest.mark.parametrize(
    ("source", "target", "is_followed"),
    [("a0", "a1", True), ("a0", "c0", True), ("b0", "a1", True), ("a0", "b2", False)],
)
def test_a_hint_is_followed_unless_the_move_loses_a_rack(worlds, source, target, is_followed):
    world = build(worlds)
    block = stored(world, "a0 b0 b1")
    world.received(target, block, hint=f"uuid-{source}")
    assert settle(world) == []
    assert (source not in world.holders(block), len(world.holders(block))) == (is_followed, 3)


@pytest.mark.parametrize("spreads_racks", [False, True])
@pytest.mark.parametrize(("types", "copied_to"), [([DISK], DISK), ([DISK, ARCHIVE], ARCHIVE)])
def test_a_cold_block_on_disks_is_copied_even_without_an_archive(
    worlds, spreads_racks, types, copied_to
):
    world = build(worlds, types=types, spreads_racks=spreads_racks)
    use_policy(world, COLD)
    block = world.add_block(replication=3)
    world.received("a0", block)
    world.tick()
    (transfer,) = world.storage("a0").node.transfers
    assert [target.storage_type for target in transfer.targets] == [copied_to] * 2


def test_a_hint_is_followed_only_if_its_storage_type_is_in_surplus(worlds):
    world = build(worlds, ["a0", "a1", "a2"], types=[DISK, ARCHIVE])
    use_policy(world, COLD)
    block = world.add_block(replication=2)
    world.received("a0", block, storage=1)
    world.received("a1", block)
    world.received("a2", block, storage=1, hint="uuid-a0")
    settle(world)
    assert world.holders(block) == ["a0", "a2"]


@pytest.mark.parametrize("killed", ["a1", "b0"])
def test_the_source_of_a_move_stays_if_another_node_is_killed(worlds, killed):
    world = build(worlds)
    block = stored(world, "a0 b0 b1")
    world.received("a1", block, hint="uuid-a0")
    settle(world, killed)
    assert set(world.holders(block)) >= {"a0", "a1", "b0", "b1"} - {killed}


def test_a_queued_deletion_is_dropped_if_it_would_now_cost_a_rack(worlds):
    world = build(worlds)
    block = stored(world, "a0 b0 b1")
    world.received("a1", block, hint="uuid-a0")
    node = world.storage("a1").node
    node.location = "/b"
    world.manager.datanodes.node_changed(node)
    assert world.commanded_deletions("a0") == []


def test_a_replica_moves_between_the_volumes_of_a_node(worlds):
    world = build(worlds, types=[DISK, SSD])
    block = stored(world, "a0 b0 b1")
    world.received("a0", block, storage=1, hint="uuid-a0")
    world.deleted("a0", block)
    assert settle(world) == []
    assert [world.storage("a0", index).rows.count for index in (0, 1)] == [0, 1]
    assert world.holders(block) == ["a0", "b0", "b1"]


@pytest.mark.parametrize("is_sent", [False, True])
def test_a_surplus_replica_that_moves_between_volumes_is_still_removed(worlds, is_sent):
    world = build(worlds, types=[DISK, DISK])
    block = stored(world, "a0 b0 b1")
    world.received("a1", block, hint="uuid-a0")
    if is_sent:
        assert world.commanded_deletions("a0") == [block.block_id]
    world.received("a0", block, storage=1)
    assert world.commanded_deletions("a0") == [block.block_id]
    assert world.commanded_deletions(*NINE) == []
    world.deleted("a0", block, storage=1)
    assert (world.holders(block), world.manager.redundancy.excess.count) == (["a1", "b0", "b1"], 0)


def test_a_corrupt_replica_stays_corrupt_on_another_volume(worlds):
    world = build(worlds, ["a0"], types=[DISK, DISK])
    block = stored(world, "a0")
    row = world.manager.blocks.require_row(block.block_id)
    world.manager.redundancy.mark_corrupt(row, world.storage("a0"), block, CorruptReason.REPORTED)
    world.received("a0", block, storage=1)
    assert (world.counts(block).live, world.counts(block).corrupt) == (0, 1)


@pytest.mark.parametrize("seed", range(15))
def test_random_moves_come_to_rest_with_no_fewer_racks(worlds, seed):
    dice = random.Random(seed)
    rules = dice.choice([{}, {"spreads_racks": True}, {"upgrade_domains": dice.choice([2, 3, 4])}])
    world = build(worlds, types=[DISK, SSD, ARCHIVE], **rules)
    use_policy(world, dice.choice([HOT, WARM, COLD, ONE_SSD]))
    for node in world.manager.datanodes.nodes():
        node.upgrade_domain = dice.choice("1234")
    replication = dice.randint(1, 4)
    block = stored(world, " ".join(dice.sample(NINE, replication)))
    for _ in range(3):
        holders, before = world.holders(block), set(racks_of(world, block))
        target = dice.choice([name for name in NINE if name not in holders])
        hint = f"uuid-{dice.choice(holders)}"
        world.received(target, block, storage=dice.randrange(3), hint=hint)
        assert len(settle(world) + settle(world)) <= replication
        assert len(world.holders(block)) == replication
        assert len(set(racks_of(world, block))) >= len(before)
        nodes = [world.storage(name).node for name in world.holders(block)]
        assert shortfall(world.settings.placement, nodes, replication, 3)[0] == 0


# --- a large cluster ---


@pytest.mark.parametrize("spreads_racks", [False, True])
@pytest.mark.slow
def test_every_block_returns_to_its_policy_when_racks_fail_one_by_one(worlds, spreads_racks):
    names = [f"{rack}{number}" for rack in "abcde" for number in range(100)]
    world = build(worlds, names, spreads_racks=spreads_racks)
    manager, blocks, dead = world.manager, [], []
    for number in range(1_500):
        blocks.append(world.add_block(number))
        for storage in manager.targets.choose_targets(3, 100, writer=names[number % 500]):
            world.received(storage.node.host, blocks[-1])
    world.settings.work_multiplier, world.settings.streams_max = 1, 4
    for racks_left, rack in zip((4, 3, 2, 1), "abcd", strict=True):
        dead += [name for name in names if name[0] == rack]
        for name in dead[-100:]:
            manager.losses.remove_node(world.storage(name).node, "its rack has failed")
        list(manager.losses.remove_lost_replicas())
        rarest = {block.block_id for block in blocks if world.counts(block).live == 1}
        assert manager.redundancy.needed.missing_count == 0
        first_round = {block_id for block_id, _ in world.obey(*dead)}
        assert first_round >= rarest or first_round < rarest
        while manager.redundancy.needed.count or manager.redundancy.pending.count:
            assert world.obey(*dead)
        spread = min(racks_left, 3 if spreads_racks else 2)
        for block in blocks:
            assert len(racks_of(world, block)) == 3
            assert len(set(racks_of(world, block))) >= spread

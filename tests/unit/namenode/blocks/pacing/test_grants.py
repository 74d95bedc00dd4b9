"""The repairs that DataNodes get between rounds, and the limits of a site."""

from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.pacing import grants
from hdfsd.namenode.blocks.placement.choice import Placement
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.repair_room import RepairRoom
from tests.unit.namenode.blocks.conftest import FIRST, World, block, transfers
from tests.unit.namenode.blocks.striped.arrange import Groups
from tests.unit.namenode.blocks.striped.test_repairs import add_groups

MIB = 1 << 20
ROOM = RepairRoom(16, 32 * MIB, 2)
FULL = RepairRoom()


def backlog(count=200, *, length=100, targets="b", **settings):
    """Returns a cluster after a round, in which only a has blocks that need a second replica."""
    world = World(**settings)
    for name in "a" + targets:
        world.add_node(name)
        world.heartbeat(name, room=FULL)
    for number in range(count):
        world.received("a", world.add_block(number, replication=2, length=length))
    world.tick()
    return world


def ask(world, name="a", *, room=ROOM, xmits=0, arrive=True, length=100):
    """Returns the numbers of the blocks that a heartbeat gets."""
    ordered = transfers(world.heartbeat(name, room=room, xmits=xmits))
    for block_id, targets in ordered if arrive else ():
        for target in targets:
            world.received(target, block(block_id - FIRST, length))
    return [block_id - FIRST for block_id, _ in ordered]


def invitation(world, name="a"):
    return world.manager.heartbeats.invite(f"uuid-{name}")


def test_a_datanode_gets_all_its_blocks_without_a_further_round():
    world, batches = backlog(), []
    while batch := ask(world):
        batches.append(batch)
    assert [len(batch) for batch in batches] == [16] * 12 + [8]
    assert sorted(number for batch in batches for number in batch) == list(range(200))
    assert (world.manager.redundancy.needed.count, invitation(world)) == (0, None)
    assert not any(world.manager.redundancy.grants.incoming.values())


def test_a_datanode_that_offers_no_room_keeps_hadoops_pace():
    world = backlog()
    assert [len(ask(world, room=None)) for _ in range(3)] == [2, 2, 0]
    assert invitation(world) is None


def test_the_bytes_of_the_room_limit_large_blocks():
    world = backlog(length=10 * MIB)
    assert len(ask(world, length=10 * MIB)) == 4
    assert len(ask(world, room=RepairRoom(15, 0, 1), xmits=2, length=10 * MIB)) == 1
    assert ask(world, room=RepairRoom(14, 0, 0), xmits=2) == []
    assert len(ask(world, room=RepairRoom(10**6, 1 << 50, 10**6))) == grants.INCOMING_LARGE_MAX


def test_the_rarest_blocks_go_first_even_if_they_come_last():
    world = World()
    for name in "abc":
        world.add_node(name)
        world.heartbeat(name, room=FULL)
    for number in range(100):
        what = world.add_block(number)
        world.received("a", what)
        world.received("b", what)
    world.tick()
    ask(world)
    for number in range(100, 120):
        world.received("a", world.add_block(number, replication=2))
    assert (ask(world) + ask(world))[:20] == list(range(100, 120))


def test_a_target_keeps_half_of_its_capacity_for_rarer_blocks_of_other_nodes():
    world = backlog(50, targets="bc")
    for number in range(100, 200):
        what = world.add_block(number)
        world.received("b", what)
        world.received("a", what)
    for _ in range(4):
        ask(world, "b", arrive=False)
    assert world.manager.redundancy.grants.incoming[world.storage("c").node] == 16


@pytest.mark.parametrize(("room", "most"), [(None, 4), (FULL, grants.INCOMING_MAX)])
def test_a_target_gets_no_more_until_it_reports_and_hadoops_gets_few(room, most):
    world = backlog()
    world.heartbeat("b", room=room)
    ordered = [number for _ in range(5) for number in ask(world, arrive=False)]
    assert len(ordered) == most
    world.received("b", block(ordered[0]))
    assert len(ask(world, arrive=False)) == 1


def test_orders_that_wait_for_hadoops_datanodes_do_not_use_up_a_target():
    world = backlog(0, targets="b", work_multiplier=10)
    world.add_node("hadoop")
    for number in range(40):
        what = world.add_block(number)
        world.received("a", what)
        world.received("hadoop", what)
    world.heartbeat("b")
    world.tick()
    assert len(world.storage("hadoop").node.transfers) == 2
    assert len(ask(world, arrive=False)) == 4


@pytest.mark.parametrize("end", ["timeout", "deletion", "death", "failover"])
def test_copies_that_never_arrive_free_their_target(end):
    world = backlog(20)
    ask(world, arrive=False)
    redundancy = world.manager.redundancy
    assert sum(redundancy.grants.incoming.values()) == 16
    if end == "timeout":
        redundancy.expire_pending(world.now_ms + world.settings.pending_timeout_ms)
    elif end == "deletion":
        world.manager.edits.remove_blocks([block(number).block_id for number in range(20)])
    elif end == "death":
        world.manager.losses.remove_node(world.storage("a").node, "a test")
    else:
        world.manager.lifecycle.become_standby()
    assert not any(redundancy.grants.incoming.values())


@pytest.mark.parametrize("name", ["streams_max", "streams_hard_max"])
def test_a_sites_streams_limit_the_copies_at_a_time(name):
    world = backlog(site_limits=frozenset({name}), **{name: 3})
    assert [len(ask(world, xmits=xmits)) for xmits in (0, 2, 3, 0, 0)] == [3, 1, 0, 3, 3]


@pytest.mark.parametrize(
    ("settings", "each_round"),
    [
        ({"site_limits": frozenset({"work_multiplier"}), "work_multiplier": 10}, 20),
        ({"redundancy_interval_ms": 10_000}, 4),
    ],
)
def test_a_sites_multiplier_or_longer_interval_limits_the_copies_of_a_round(settings, each_round):
    world = backlog(**settings)
    for _ in range(2):
        assert sum(len(ask(world)) for _ in range(5)) == each_round
        assert invitation(world) is None
        world.tick()


def test_nothing_is_granted_before_a_round_or_in_safe_mode():
    world = backlog(0)
    for number in range(50):
        world.received("a", world.add_block(number, replication=2))
    assert (ask(world), invitation(world)) == ([], None)
    world.tick()
    world.manager.safe_mode.enter()
    assert (ask(world), invitation(world)) == ([], None)


def test_a_datanode_that_asks_in_vain_is_invited_later_and_later():
    world = backlog()
    while ask(world, arrive=False):
        pass
    pauses = []
    while (pause_ms := invitation(world)) is not None:
        pauses.append(pause_ms)
        world.now_ms += pause_ms
        ask(world)
    assert pauses == [5, *(5 << doubling for doubling in range(10))]


def test_the_early_heartbeats_of_all_datanodes_are_spaced():
    world = backlog()
    ask(world)
    assert [invitation(world) for _ in range(3)] == [5, 10, 15]


def test_blocks_that_can_not_be_copied_cost_a_few_tries_and_hide_no_others(monkeypatch):
    world, tries, choose = backlog(0), [], Placement.choose
    for number in range(40):
        world.received("a", world.add_block(number, replication=2, length=1 << 50))
    world.received("a", world.add_block(40, replication=2))
    world.tick()

    def counted(*arguments, **options):
        tries.append(1)
        return choose(*arguments, **options)

    monkeypatch.setattr(Placement, "choose", counted)
    assert (ask(world), len(tries)) == ([], grants.MISSES_MAX)
    assert [number for _ in range(5) for number in ask(world)] == [40]


def tasks_of(commands):
    return [t for c in commands for t in c.blkECReconstructionCmd.blockECReconstructioninfo]


def test_a_holder_of_a_unit_rebuilds_the_lost_ones_and_reads_its_own_first():
    world = Groups(5, stored=False)
    add_groups(world, 40, "abcd")
    urgent = add_groups(world, 8, "abc")
    for name in "abcde":
        world.heartbeat(name, room=FULL)
    world.tick()
    by_round = {task.group_id for name in "de" for task in world.node(name).reconstructions}
    tasks = tasks_of(world.heartbeat("c", room=ROOM))
    assert len(tasks) == 16
    first = [group_id for group_id in urgent if group_id not in by_round]
    assert [int64(task.block.blockId) for task in tasks[: len(first)]] == first
    assert {task.sourceDnInfos.datanodes[0].id.hostName for task in tasks} == {"c"}
    assert {task.liveBlockIndices[0] for task in tasks} == {2}
    assert [node.id.hostName for node in tasks[-1].targetDnInfos.datanodes] == ["e"]


def test_only_the_leaving_datanode_gets_the_copies_of_its_units():
    world = Groups(6, stored=False)
    add_groups(world, 40, "abcde")
    world.heartbeat("f", room=FULL)
    world.leave("a")
    world.tick()
    assert world.heartbeat("b", room=ROOM) == []
    copies = transfers(world.heartbeat("a", room=ROOM))
    assert [(block_id % 16, targets) for block_id, targets in copies] == [(0, ["f"])] * 16


def test_a_holder_reads_from_a_suspected_datanode_last():
    world = Groups(5, stored=False)
    add_groups(world, 40, "abcd")
    for name in "abcde":
        world.heartbeat(name, room=FULL)
    world.tick()
    world.node("a").suspect = True
    tasks = tasks_of(world.heartbeat("c", room=ROOM))
    assert {"".join(n.id.hostName for n in t.sourceDnInfos.datanodes) for t in tasks} == {"cbda"}

"""DataNodes that may not join, and DataNodes that leave without a loss."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import DisallowedDatanode
from hdfsd.cli.dfsadmin.report import node_text
from hdfsd.daemons.web.namenode.beans.datanode_lists import decommissioning_row
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.protocol.wire.leaving_progress import LeavingProgress
from hdfsd.protocol.wire.messages import client_namenode, hdfs

States = hdfs.DatanodeInfoProto


def lists(*, included=(), excluded=()):
    """Builds host lists from the numbers of DataNodes, which count in the order of registration."""

    def entries(numbers):
        return [HostEntry(f"10.0.0.{number}") for number in numbers]

    return HostLists(entries(included), entries(excluded))


def report(world, kind):
    return [
        info.id.hostName for info in world.manager.statistics.datanode_report(kind, world.now_ms)
    ]


def beat(world, *names):
    """Heartbeats of all; returns what is copied, by source."""
    return {name: world.transfers(world.heartbeat(name)) for name in names}


def test_only_listed_datanodes_join(world) -> None:
    world.manager.decommission.set_lists(lists(included=[1, 3]))
    world.add_node("a")
    with pytest.raises(DisallowedDatanode, match="not in the include-list: DatanodeRegistration"):
        world.add_node("b")
    assert report(world, client_namenode.LIVE) == ["a"]
    assert report(world, client_namenode.DEAD) == ["10.0.0.3"]


def test_a_datanode_that_is_taken_off_the_list_is_dead_with_its_next_heartbeat(world) -> None:
    for name in "abc":
        world.add_node(name)
    block = world.add_block(replication=2)
    world.received("a", block)
    world.received("b", block)
    world.manager.decommission.set_lists(lists(included=[2, 3]))
    with pytest.raises(DisallowedDatanode):
        world.heartbeat("a")
    world.tick()
    assert world.holders(block) == ["b"]
    assert beat(world, "b") == {"b": [(block.block_id, ["c"])]}


def test_a_datanode_leaves_when_others_have_its_blocks(worlds) -> None:
    world = worlds(default_replication=2)
    for name in "abc":
        world.add_node(name)
    block = world.add_block(replication=2)
    world.received("a", block)
    world.received("b", block)
    assert not world.counts(block).leaving
    world.manager.decommission.set_lists(lists(excluded=[1]))
    world.tick()
    node = world.manager.datanodes.get("uuid-a")
    assert node.admin_state == States.DECOMMISSION_INPROGRESS
    assert report(world, client_namenode.DECOMMISSIONING) == ["a"]
    assert world.manager.decommission.blocking_files()
    assert world.counts(block).leaving == 1
    copies = beat(world, "a", "b")
    assert sorted(copies.values()) == [[], [(block.block_id, ["c"])]]
    world.tick(30_000)
    assert node.admin_state == States.DECOMMISSION_INPROGRESS
    world.received("c", block)
    for name in "abc":
        world.heartbeat(name)
    world.tick(30_000)
    assert node.admin_state == States.DECOMMISSIONED
    assert not world.manager.decommission.blocking_files()
    # Its replica stays until it is stopped, and readers come to it last.
    assert world.holders(block) == ["a", "b", "c"]
    assert world.commanded_deletions("a", "b", "c") == []
    located = world.manager.locations.located_block(block.block_id, 0, reader="10.0.0.1")
    assert located.locs[-1].id.hostName == "a"
    assert located.locs[-1].adminState == States.DECOMMISSIONED


def test_the_only_replica_is_copied_first_and_is_not_missing(world) -> None:
    world.add_node("a")
    world.add_node("b")
    block = world.add_block(replication=1)
    world.received("a", block)
    world.manager.decommission.set_lists(lists(excluded=[1]))
    world.tick()
    assert not world.manager.redundancy.needed.missing_count
    assert beat(world, "a") == {"a": [(block.block_id, ["b"])]}


def test_a_leaving_datanode_gets_no_new_blocks(world) -> None:
    for name in "ab":
        world.add_node(name)
    world.manager.decommission.set_lists(lists(excluded=[1]))
    targets = world.manager.targets.choose_targets(3, 100, writer="10.0.0.1")
    assert [target.node.host for target in targets] == ["b"]
    assert world.manager.statistics.fs_stats().capacity == 2 << 40


def test_a_datanode_that_stays_after_all_has_surplus_replicas_deleted(worlds) -> None:
    world = worlds(default_replication=1)
    for name in "ab":
        world.add_node(name)
    block = world.add_block(replication=1)
    world.received("a", block)
    world.manager.decommission.set_lists(lists(excluded=[1]))
    world.tick()
    world.received("b", block)
    assert world.commanded_deletions("a", "b") == []
    world.manager.decommission.set_lists(lists())
    world.tick()
    assert world.manager.datanodes.get("uuid-a").in_service
    assert world.commanded_deletions("a", "b") == [block.block_id]


def test_a_standby_finds_out_for_itself(worlds) -> None:
    world = worlds(active=False)
    world.add_node("a")
    world.manager.decommission.set_lists(lists(excluded=[1]))
    world.tick()
    assert world.manager.datanodes.get("uuid-a").admin_state == States.DECOMMISSIONED


def test_a_datanode_that_returns_is_checked_again(world) -> None:
    """It may have the only replicas of blocks that were written meanwhile."""
    world.add_node("a")
    world.manager.decommission.set_lists(lists(excluded=[1]))
    world.tick()
    node = world.manager.datanodes.get("uuid-a")
    assert node.admin_state == States.DECOMMISSIONED
    world.register("a")
    assert node.admin_state == States.DECOMMISSION_INPROGRESS
    world.heartbeat("a")
    world.tick(30_000)
    assert node.admin_state == States.DECOMMISSION_INPROGRESS
    world.full_report("a", [])
    world.tick(30_000)
    assert node.admin_state == States.DECOMMISSIONED


def test_a_dead_datanode_has_left_at_once(world) -> None:
    world.add_node("a")
    world.tick(3_600_000)
    world.manager.decommission.set_lists(lists(excluded=[1]))
    assert world.manager.datanodes.get("uuid-a").admin_state == States.DECOMMISSIONED


def test_blocks_that_are_deleted_during_the_check_are_not_missing(world, set_sizes) -> None:
    set_sizes(evaluated_blocks_step=1)
    world.add_node("a")
    for number in range(3):
        world.received("a", world.add_block(number, replication=1))
    world.manager.decommission.set_lists(lists(excluded=[1]))
    steps = world.manager.decommission.check(world.now_ms)
    next(steps)
    world.manager.edits.remove_blocks([world.FIRST + 1, world.FIRST + 2])
    for _ in steps:
        pass
    assert world.manager.redundancy.needed.count == 1


def test_reports_show_the_progress_and_the_time_left(worlds) -> None:
    world = worlds(default_replication=1)
    for name in "ab":
        world.add_node(name)
    blocks = [world.add_block(number, replication=1) for number in range(4)]
    for block in blocks:
        world.received("a", block)
    world.manager.decommission.set_lists(lists(excluded=[1]))

    def shown():
        a, b = world.manager.statistics.datanode_report(client_namenode.LIVE, world.now_ms)
        assert LeavingProgress.of(b) is None
        return node_text(a).splitlines()[-1]

    world.tick()
    assert shown() == "Copy progress: 0 of 4 blocks (0%), the time left is not known yet"
    world.received("b", blocks[0])
    beat(world, "a", "b")
    world.tick(40_000)
    assert shown() == "Copy progress: 1 of 4 blocks (25%), about 2 min left"
    [(node, leaving)] = world.manager.decommission.leaving.items()
    row = decommissioning_row(node, leaving, world.now_ms)
    assert (row["progressPercent"], row["timeLeftMs"]) == (25, 120_000)


@pytest.mark.parametrize(("limits", "rounds"), [((), 1), (("decommission_interval_ms",), 10)])
def test_a_few_blocks_are_checked_in_every_round_unless_the_site_has_set_the_interval(
    worlds, limits, rounds
) -> None:
    world = worlds(site_limits=frozenset(limits))
    leaving, block = world.add_node("a"), world.add_block(replication=1)
    world.add_node("b")
    world.received("a", block)
    world.manager.decommission.set_lists(lists(excluded=[1]))
    world.tick()
    world.received("b", block)
    for _ in range(rounds):
        assert leaving.admin_state == States.DECOMMISSION_INPROGRESS
        world.tick()
    assert leaving.admin_state == States.DECOMMISSIONED


def paused_check(world, set_sizes):
    """Returns a round that has found enough other replicas for the first block of "a"."""
    set_sizes(evaluated_blocks_step=1)
    world.manager.decommission.set_lists(lists(excluded=[1]))
    steps = world.manager.tick(world.now_ms)
    next(steps)
    return steps


def test_a_datanode_stays_if_the_other_replica_is_lost_during_its_check(world, set_sizes) -> None:
    leaving, other, _ = map(world.add_node, "abc")
    block = world.add_block(replication=1)
    world.received("a", block)
    world.manager.decommission.set_lists(lists(excluded=[1]))
    world.received("b", block)
    steps = paused_check(world, set_sizes)
    world.manager.losses.remove_node(other, "it has died")
    list(steps)
    assert world.holders(block) == ["a"]
    assert leaving.admin_state == States.DECOMMISSION_INPROGRESS
    world.received("c", block)
    world.tick()
    assert leaving.admin_state == States.DECOMMISSIONED


def test_a_datanode_stays_if_it_reports_a_volume_during_its_check(world, set_sizes) -> None:
    leaving = world.add_node("a", storages=2, report=False)
    world.add_node("b")
    late, copied = (world.add_block(number, replication=1) for number in range(2))
    world.full_report("a", [copied])
    world.manager.decommission.set_lists(lists(excluded=[1]))
    world.received("b", copied)
    steps = paused_check(world, set_sizes)
    world.full_report("a", [late], storage=1)
    list(steps)
    assert leaving.admin_state == States.DECOMMISSION_INPROGRESS

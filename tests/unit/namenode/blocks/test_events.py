"""The events of DataNodes and blocks, and their bounds."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import DisallowedDatanode
from hdfsd.namenode.blocks.blockmap import CorruptReason
from hdfsd.namenode.blocks.events import (
    BLOCK_MISSING,
    BLOCKS_MAX,
    LEASE_RELEASED,
    WINDOW_MS,
    Event,
    Events,
)
from hdfsd.namenode.blocks.host_lists import FOR_EVER_MS, HostEntry, HostLists
from tests.unit.namenode.blocks.manager_parts.arrange import nodes

A = "DataNode 10.0.0.1:9866 (a, uuid-a)"
FIRST = [HostEntry("10.0.0.1")]


def texts(world) -> list[str]:
    return [event.text for event in world.manager.events.take(world.now_ms)]


def test_a_flood_of_one_kind_is_counted_and_hides_no_other() -> None:
    events = Events()
    for number in range(5_000):
        events.add(BLOCK_MISSING, number)
    events.add(LEASE_RELEASED, "/{f}")
    taken = events.take(0)
    assert (len(taken), taken[-1].text) == (BLOCKS_MAX + 1, "lease recovery has closed /{f}")
    events.add(BLOCK_MISSING, 1)
    assert events.take(WINDOW_MS - 1) == []
    summary = "4981 more missing blocks in the last minute are not logged"
    assert events.take(WINDOW_MS) == [Event(summary, is_warning=True)]
    events.add(BLOCK_MISSING, 1)
    assert len(events.take(WINDOW_MS)) == 1


def test_a_datanode_dies_with_its_blocks_and_returns(world) -> None:
    nodes(world, "a")
    blocks = [world.add_block(number, replication=1) for number in range(100)]
    world.full_report("a", blocks)
    texts(world)
    world.tick(700_000)
    dead, *missing, total, _ = texts(world)
    assert dead == f"{A} is dead: no heartbeat for 700 s; it had 100 replica(s)"
    assert missing[0] == f"{blocks[0].name} is missing: it has no good replica"
    assert len(missing) == BLOCKS_MAX
    assert total.startswith("100 block(s) are missing and 0 have corrupt replicas")
    world.register("a")
    assert texts(world) == [f"{A} is back, 700 s after its last heartbeat"]


def test_other_causes_of_loss_are_named(world) -> None:
    world.add_node("a", storages=2)
    world.received("a", world.add_block(replication=1))
    texts(world)
    for _ in range(2):
        world.heartbeat("a", failed=[0])
    assert texts(world) == [f"{A} has lost its storage a-s0 with 1 replica(s)"]
    world.manager.decommission.set_lists(HostLists([HostEntry("10.0.0.9")]))
    with pytest.raises(DisallowedDatanode):
        world.heartbeat("a")
    assert texts(world)[0].startswith(f"{A} is dead: it is no longer in dfs.hosts")


def test_a_corrupt_replica_is_reported_once(world) -> None:
    nodes(world, "ab")
    block = world.add_block(replication=2)
    for name in "ab":
        world.received(name, block)
    texts(world)
    row = world.manager.blocks.row(block.block_id)
    for _ in range(2):
        world.manager.redundancy.mark_corrupt(
            row, world.storage("a"), block, CorruptReason.REPORTED
        )
    text = f"the replica of {block} on 10.0.0.1:9866[a-s0] is corrupt: CORRUPTION_REPORTED"
    assert world.manager.events.take(world.now_ms) == [Event(text, True, 16386)]


def test_a_decommission_shows_its_start_its_obstacles_and_its_end(world) -> None:
    nodes(world, "ab")
    block = world.add_block(replication=1)
    world.received("a", block)
    world.manager.decommission.set_lists(HostLists(excluded=FIRST))
    for step in range(3):
        if step == 2:
            world.received("b", block)
        world.now_ms += world.settings.decommission_interval_ms
        for name in "ab":
            world.heartbeat(name)
        world.tick(0)
    assert [text for text in texts(world) if text.startswith("DataNode")] == [
        f"{A} is being decommissioned",
        "DataNode 10.0.0.1:9866 can't leave service yet: 1 block(s) lack other replicas, 0"
        " in open files",
        f"{A} is decommissioned",
    ]


def test_maintenance_begins_and_ends(world) -> None:
    nodes(world, "a")
    world.manager.decommission.set_lists(HostLists(maintained=[(FIRST[0], FOR_EVER_MS)]))
    world.tick()
    world.manager.decommission.set_lists(HostLists())
    states = ("is entering maintenance", "is in maintenance", "is in service again")
    assert texts(world) == [f"{A} {state}" for state in states]

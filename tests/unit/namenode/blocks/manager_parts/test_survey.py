from __future__ import annotations

from tests.unit.namenode.blocks.manager_parts.arrange import nodes


def after_tick(world, ms: int = 0) -> list[str]:
    world.tick(ms)
    return [event.text for event in world.manager.events.take(world.now_ms)]


def test_a_stale_datanode_is_reported_once(world):
    nodes(world, "a")
    name = "DataNode 10.0.0.1:9866 (a, uuid-a)"
    assert after_tick(world, 31_000) == [f"{name} is stale: no heartbeat for 31 s"]
    assert after_tick(world, 3_000) == []
    world.heartbeat("a")
    assert after_tick(world) == [f"{name} sends heartbeats again"]


def test_safe_mode_is_reported_with_its_reason(world):
    world.manager.safe_mode.enter()
    (text,) = after_tick(world)
    assert text.startswith("safe mode is ON. It was turned on manually.")
    assert after_tick(world) == []
    world.manager.safe_mode.leave(world.now_ms)
    assert after_tick(world) == ["safe mode is OFF, with 0 live DataNode(s)"]


def test_damage_and_its_repair_are_reported(world):
    nodes(world, "ab")
    block = world.add_block(replication=2)
    world.received("a", block)
    world.deleted("a", block)
    assert after_tick(world)[1:] == [
        "1 block(s) are missing and 0 have corrupt replicas; `hdfsd fsck /` names their files",
        "1 block(s) have too few replicas",
    ]
    assert after_tick(world) == []
    world.received("a", block)
    assert after_tick(world) == ["no block is missing or has corrupt replicas any more"]
    assert after_tick(world) == []  # A copy is ordered, but has not arrived.
    world.received("b", block)
    assert after_tick(world) == ["all blocks have enough replicas again"]

from __future__ import annotations

from hdfsd.namenode.blocks.blockmap import UnderConstruction, WrittenReplica
from hdfsd.namenode.blocks.recovery import choose_primary, participants


def construction_on(world, names):
    for number, name in enumerate(names):
        world.now_ms += 10 * number
        world.add_node(name)
    return UnderConstruction([WrittenReplica(world.storage(name), 1001) for name in names])


def test_the_node_with_the_last_heartbeat_leads_and_then_the_others(world):
    construction = construction_on(world, "abc")
    order = [choose_primary(construction).host for _ in range(4)]
    assert order == ["c", "b", "a", "c"]


def test_dead_nodes_do_not_lead(world):
    construction = construction_on(world, "abc")
    world.manager.datanodes.get("uuid-c").alive = False
    assert [choose_primary(construction).host for _ in range(3)] == ["b", "a", "b"]
    for name in "ab":
        world.manager.datanodes.get(f"uuid-{name}").alive = False
    assert choose_primary(construction) is None
    assert choose_primary(UnderConstruction()) is None


def test_stale_nodes_take_no_part_when_two_others_are_left(world):
    construction = construction_on(world, "abc")
    datanodes = world.manager.datanodes
    world.now_ms += 40_000
    world.heartbeat("a")

    def asked():
        found = participants(construction.replicas, datanodes, world.now_ms)
        return [replica.storage.node.host for replica in found]

    assert asked() == ["a", "b", "c"]
    world.heartbeat("c")
    assert asked() == ["a", "c"]


def test_a_dead_node_takes_part_only_if_no_other_is_left(world):
    construction, datanodes = construction_on(world, "ab"), world.manager.datanodes
    a, b = construction.replicas
    b.storage.node.alive = False
    world.now_ms += 40_000
    assert participants([a, b], datanodes, world.now_ms) == [a]
    assert participants([b], datanodes, world.now_ms) == [b]


def test_a_suspected_node_leads_only_if_no_other_can(world):
    construction = construction_on(world, "ab")
    for suspected, leaders in (("b", "aa"), ("a", "bba")):
        world.storage(suspected).node.suspect = True
        assert "".join(choose_primary(construction).host for _ in leaders) == leaders

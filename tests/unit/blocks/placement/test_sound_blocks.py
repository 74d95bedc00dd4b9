"""The scan of a new active NameNode omits sound blocks, and nothing else."""

from __future__ import annotations

import random
import weakref
from typing import Any

import pytest

from hdfsd.blocks.blockmap import BlockMap, CorruptMark, CorruptReason
from hdfsd.blocks.placement.sound_blocks import SoundBlocks
from hdfsd.blocks.repair import redundancy
from hdfsd.config.replicas.placement import PlacementPolicy
from hdfsd.wire.messages import hdfs

NODES = [f"{rack}{number}" for rack in "abc" for number in range(3)]
POLICIES = [{}, {"spreads_racks": True}, {"upgrade_domains": 3}]


def standby(worlds: Any, **rules: Any) -> Any:
    racks = {name: f"/{name[0]}" for name in NODES}
    world = worlds(active=False, racks=racks, placement=PlacementPolicy(**rules))
    for name in NODES:
        world.add_node(name).upgrade_domain = name[1]
    return world


def queues_after_failover(worlds: Any, seed: int, rules: dict[str, Any]) -> list[object]:
    world, dice = standby(worlds, **rules), random.Random(seed)
    blocks, ledger = world.manager.blocks, world.manager.redundancy
    world.storage("c2").node.set_admin_state(hdfs.DatanodeInfoProto.DECOMMISSION_INPROGRESS)
    made = [
        world.add_block(number, replication=dice.choice([1, 2, 3, 3, 4])) for number in range(400)
    ]
    for block in made:
        names = dice.sample(NODES, dice.choice([0, 1, 2, 3, 3, 3, 4]))
        world.add_replicas(names, block)
        if names and dice.random() < 0.1:
            mark = CorruptMark(CorruptReason.REPORTED, block.gen_stamp)
            blocks.mark_corrupt(blocks.row(block.block_id), world.storage(names[0]), mark)
    world.manager.edits.remove_blocks([block.block_id for block in made[::7]])
    world.activate()
    assert ledger.needed.count
    assert ledger.removals.postponed
    return [[ledger.needed.queue_of.get(b.block_id) for b in made], list(ledger.removals.postponed)]


@pytest.mark.parametrize("rules", POLICIES)
@pytest.mark.parametrize("seed", range(3))
def test_the_queues_equal_those_after_a_check_of_each_block(
    worlds: Any, monkeypatch: pytest.MonkeyPatch, seed: int, rules: dict[str, Any]
) -> None:
    monkeypatch.setattr(redundancy, "SKIMMED_BLOCKS", 30)
    found = queues_after_failover(worlds, seed, rules)
    monkeypatch.setattr(BlockMap, "doubtful_rows", lambda self, *rules: self.rows())
    assert found == queues_after_failover(worlds, seed, rules)


def test_sound_blocks_are_passed_over_in_steps(
    worlds: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(redundancy, "SKIMMED_BLOCKS", 10)
    world, checked = standby(worlds), []
    for number in range(35):
        world.add_replicas(["a0", "a1", "a2" if number == 22 else "b0"], world.add_block(number))
    monkeypatch.setattr(world.manager.redundancy, "evaluate", checked.append)
    assert len(list(world.manager.redundancy.scan_all())) == 3
    assert checked == [22]


def test_the_caches_are_freed_without_the_garbage_collector(worlds: Any) -> None:
    sound = SoundBlocks(PlacementPolicy(), 3)
    assert sound.is_sound(1, sound.kind_of(standby(worlds).storage("a0")))
    judge, verdicts = weakref.ref(sound), weakref.ref(sound.is_sound)
    del sound
    assert (judge(), verdicts()) == (None, None)

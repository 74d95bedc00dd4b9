"""Replicas are chosen, ordered deleted and confirmed together as they are one by one."""

from __future__ import annotations

import random

import numpy as np
import pytest

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.base.ids import Block
from hdfsd.namenode.blocks.blockmap import CorruptMark, CorruptReason
from hdfsd.namenode.blocks.manager_parts.reports import Changes
from hdfsd.namenode.blocks.queues.packed_deletions import unpack
from hdfsd.namenode.blocks.repair.removals import Removals
from hdfsd.protocol.erasure.layout import BUILT_IN
from hdfsd.protocol.wire.messages import hdfs
from tests.unit.namenode.blocks.repair.test_verdicts import NODES, POLICIES, state_of


def fill(world, dice, storages):
    """Adds blocks and groups, most with surplus replicas, and returns the rows of the replicas."""
    blocks = world.manager.blocks
    for number in range(1, 100):
        if number % 3:
            row = blocks.row(world.add_block(number, replication=dice.randint(1, 4)).block_id)
        else:
            group = Block(16 * number - 2**63, dice.choice([1, 99 << 20]), 1001)
            world.manager.edits.add_block(1, group, 1, False, layout=BUILT_IN[dice.choice([2, 4])])
            row = blocks.row(group.block_id)
        for part in blocks.parts(row):
            counts = [2, 3, 4, 5] * 5 + [13] if part == row else [1, 1, 1, 2] * 5 + [0, 3]
            for storage in dice.sample(storages, dice.choice(counts)):
                blocks.add_replica(part, storage)
                if dice.random() < 0.01:
                    blocks.mark_corrupt(part, storage, CorruptMark(CorruptReason.GEN_STAMP, 7))
            yield part


def disturb(dice, storage):
    match dice.randrange(6):
        case 0:
            storage.node.connected = False
        case 1:
            storage.contents_stale = True
        case 2:
            storage.node.set_admin_state(hdfs.DatanodeInfoProto.ENTERING_MAINTENANCE)
        case 3:
            storage.storage_type = hdfs.SSD
        case 4:
            storage.failed = True
        case _:
            storage.node.location = "/a"


def send(world, name, changes):
    request = Changes(registration=world.registrations[name])
    for index, status, block_id, stamp in changes:
        block = {"blockId": block_id % 2**64, "genStamp": stamp, "numBytes": 100}
        request.blocks.add(storageUuid=f"{name}-s{index}").blocks.add(status=status, block=block)
    world.manager.reports.received_and_deleted(request, world.now_ms)


def history(worlds, seed, rows_min, *, active=True):
    dice, policy = random.Random(seed), PlacementPolicy(**POLICIES[seed % 3])
    racks = {name: f"/{name[0]}" for name in NODES if seed % 4}
    world = worlds(active=active, racks=racks, placement=policy, column_rows_min=rows_min)
    manager, ledger = world.manager, world.manager.redundancy
    for name in NODES:
        world.add_node(name, storages=2, remaining=dice.randrange(9)).upgrade_domain = name[1]
    storages = list(map(world.storage, NODES))
    rows = list(fill(world, dice, storages))
    ids = [*map(manager.blocks.block_id, rows), *range(-9, 0), *range(1 << 40, (1 << 40) + 9)]
    manager.edits.update_gen_stamp(1002)
    disturb(dice, dice.choice(storages))
    list(ledger.evaluate_all(np.array(rows)))
    manager.edits.remove_blocks([world.FIRST + number for number in range(1, 100, 9)])
    for turn in range(40):
        yield from state_of(manager)
        yield {block_id: set(some) for block_id, some in ledger.excess.by_block.items()}
        world.now_ms = manager.datanodes.now_ms = world.now_ms + 1
        world.lifeline(dice.choice(NODES))
        if turn % 4 == 0:
            disturb(dice, dice.choice(storages))
        node = dice.choice(storages).node
        yield (ordered := sorted(unpack(ledger.removals.take_deletions(node))))
        changes = [(int(dice.random() < 0.1), world.DELETED, one, 1001) for one, _ in ordered]
        for one in dice.choices(ids, k=5 if active else 40):
            if one > 0 and dice.random() < 0.1:
                changes.append((0, world.RECEIVED, one, 1001))
            changes.append((dice.randrange(2), world.DELETED, one, dice.choice([1001, 1001, 1003])))
        send(world, node.host, changes)
        yield node.invalidate.is_settled


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(15))
def test_a_random_history_has_the_same_effects_row_by_row(worlds, seed):
    both = (history(worlds, seed, rows_min, active=seed < 12) for rows_min in (1, 10**9))
    for found, expected in zip(*both, strict=True):
        assert found == expected


def test_the_usual_surplus_needs_no_single_checks_and_waits_for_heartbeats(worlds, monkeypatch):
    world = worlds(racks={"a": "/1", "b": "/2", "c": "/2"}, column_rows_min=1)
    ledger, blocks = world.manager.redundancy, [world.add_block(number) for number in range(5)]
    for space, name in enumerate("abc"):
        world.add_node(name, remaining=space)
        world.full_report(name, blocks)
    ids = [one.block_id for one in blocks]
    world.manager.edits.set_replication(ids, 2)
    monkeypatch.delattr(type(ledger), "evaluate")
    monkeypatch.delattr(Removals, "_decide_deletion")
    world.tick()
    assert world.deletions(world.heartbeat("b")) == []
    assert world.commanded_deletions("b") == ids
    send(world, "b", [(0, world.DELETED, one, 1001) for one in ids])
    assert list(map(world.holders, blocks)) == [["a", "c"]] * 5
    assert (ledger.excess.count, ledger.needed.count) == (0, 0)


@pytest.mark.parametrize("oddity", ["none", "stale", "silent", "type"])
def test_a_batch_decides_every_block_whose_storages_are_plain(world, oddity):
    blocks, places, rows = world.manager.blocks, ["ab", "cba", "abcd", "de", "ef"], []
    for space, name in enumerate("abcdef"):
        kind = hdfs.SSD if (name, oddity) == ("e", "type") else hdfs.DISK
        node = world.add_node(name, remaining=(1 << 50) + space, types=[kind])
        node.connected = not (name in "ef" and oddity == "silent")
        world.storage(name).contents_stale = name in "ef" and oddity == "stale"
    for number, names in enumerate(places):
        rows.append(blocks.row(world.add_block(number, replication=1).block_id))
        for name in names:
            blocks.add_replica(rows[-1], world.storage(name))
    world.manager.redundancy.removals.choose_all_excess(np.array(rows))
    ids = {name: world.storage(name).node.invalidate.ids() for name in "abcdef"}
    chosen = ["".join(name for name in ids if world.FIRST + n in ids[name]) for n in range(5)]
    assert chosen == ["a", "ab", "abc", *(["d", "e"] if oddity == "none" else ["", ""])]

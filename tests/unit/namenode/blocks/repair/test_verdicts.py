"""Passes over whole columns decide as the rules for a single row do."""

from __future__ import annotations

import random

import numpy as np
import pytest

from hdfsd.base import native
from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.base.ids import Block
from hdfsd.namenode.blocks import reconcile
from hdfsd.namenode.blocks.columns.table import BlockTable
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.blocks.repair import redundancy
from hdfsd.protocol.erasure.layout import BUILT_IN
from tests.soak.seeds import soak_after
from tests.support.sizes import kinds_of

NODES = [f"{rack}{number}" for rack in "abcd" for number in range(4)]
POLICIES = [{}, {"spreads_racks": True}, {"upgrade_domains": 3}]


def fill(world, dice):
    """Adds blocks and groups of all kinds, and returns the replicas of each DataNode."""
    held = {name: [] for name in NODES}
    random_share = dice.choice([0, 0, 0.1])
    for number in range(1, 120):
        is_open = number % 20 == 0
        if number % 3:
            count = dice.choice([1, 2, 3, 3, 3, 4, 7, 13])
            block_id = -number if dice.random() < random_share else world.FIRST + number**3
            block = Block(block_id, 100, 1001)
            world.manager.edits.add_block(number, block, count, is_open)
            replicas = [block] * (count + dice.choice([-2, -1, 0, 0, 0, 1]))
        else:
            layout = BUILT_IN[dice.choice([1, 2, 4, 5])]
            group = Block(16 * number - 2**63, dice.choice([1, 2 << 20, 99 << 20]), 1001)
            world.manager.edits.add_block(number, group, 1, is_open, layout=layout)
            indices = layout.stored_indices(group.num_bytes) + [1] * (dice.random() < 0.2)
            replicas = [layout.unit(group, index) for index in indices]
        choose = dice.sample if dice.random() < 0.9 else dice.choices
        for name, replica in zip(choose(NODES, k=len(replicas)), replicas):
            held[name].append(replica)
    return held


def report(world, dice, name, replicas):
    def mostly(usual, *others):
        return usual if dice.random() < 0.995 else dice.choice(others)

    world.register(name)
    world.heartbeat(name)
    rows = [
        (
            mostly(one.block_id, 7, one.block_id | 15),
            mostly(one.num_bytes, 99, one.num_bytes | 1 << 50),
            mostly(1001, 1000, 1002, 1 << 63),
            mostly(0, 1, 2, 16),
        )
        for one in replicas
        if dice.random() < 0.97
    ]
    request = world.report_request(name, rows, storage=int(dice.random() < 0.1))
    list(world.manager.reports.process_report(request, world.now_ms, 0))


def state_of(manager):
    blocks, ledger = manager.blocks, manager.redundancy
    yield repr(blocks.columns()[:3]), repr(sorted(blocks.columns().extra.items()))
    yield blocks.safe_count, repr(sorted(blocks.corrupt.items()))
    yield [(list(s.rows), sorted(s.deleted_replicas)) for s in manager.datanodes.storages]
    yield [(sorted(n.invalidate.ids()), n.admin_state) for n in manager.datanodes.nodes()]
    yield sorted(manager.reconciler.queued_messages.block_ids), sorted(ledger.removals.postponed)
    yield ledger.needed.count, ledger.pending.count
    yield [dict(queue) for queue in (*ledger.needed.queues, *ledger.groups.queues)]
    yield [list(each.rows) for each in (*ledger.needed.rows, *ledger.groups.waiting)]
    leaving = manager.decommission.leaving.values()
    yield [(sorted(one.blocks), one.without_others, one.in_open_files) for one in leaving]


def history(worlds, seed, rows_min):
    dice, policy = random.Random(seed), PlacementPolicy(**POLICIES[seed % 3])
    world = worlds(
        active=False,
        racks={name: f"/{name[0]}" for name in NODES if seed % 4},
        placement=policy,
        replication_min=dice.choice([1, 2]),
        maintenance_min=dice.randrange(3),
        column_rows_min=rows_min,
    )
    manager, held = world.manager, fill(world, dice)
    nodes = [world.add_node(name, storages=2, report=False) for name in NODES]
    for name in NODES:
        report(world, dice, name, held[name])
    weights = {"lose": 1, "leave": 1, "delete": 1, "copy": 1, "report": 4}
    actions = kinds_of(seed, weights, always=("report",))
    for turn in range(40):
        node, action = dice.choice(nodes), dice.choice(actions)
        row = dice.choice(list(manager.blocks.rows()))
        if turn == 5:
            world.activate()
        elif action == "lose":
            manager.losses.remove_node(node, "it is lost")
        elif action == "leave":
            hosts = [HostEntry(one.ip) for one in dice.sample(nodes, dice.randrange(4))]
            resting = [(HostEntry(one.ip), 1 << 60) for one in dice.sample(nodes, 3)]
            manager.decommission.set_lists(HostLists(excluded=hosts, maintained=resting))
        elif action == "delete":
            manager.edits.remove_blocks([manager.blocks.block_id(row)])
        elif action == "copy":
            manager.redundancy.expect(manager.blocks.parts(row)[0], node.writable()[:1], 0)
        else:
            report(world, dice, node.host, held[node.host])
        for one in nodes:
            one.upgrade_domain = one.host[1]
        list(manager.losses.remove_lost_replicas())
        # A single replica is evaluated while its storage is still stale, and then has to wait.
        list(manager.redundancy.rescan_postponed())
        list(manager.decommission.check(turn * 10**6))
        yield from state_of(manager)


def match_nothing(table, storage, replicas):
    return replicas.ids, *np.zeros((2, len(replicas.ids)), np.bool_)


def remove_singly(table, rows, kept):
    for row in rows.tolist():
        for storage in table.blocks.holders(row):
            if not kept[storage.index + 1]:
                table.blocks.remove_replica(row, storage)


@pytest.mark.slow
@pytest.mark.parametrize("seed", soak_after(range(12), 4))
def test_a_random_history_has_the_same_effects_row_by_row(worlds, monkeypatch, set_sizes, seed):
    set_sizes(replica_batch=16)
    set_sizes(skimmed_blocks_step=100)
    in_columns = list(history(worlds, seed, 1))
    monkeypatch.setattr(native, "AVAILABLE", False)
    assert in_columns == list(history(worlds, seed, 1))
    monkeypatch.setattr(reconcile, "compare", match_nothing)
    monkeypatch.setattr(BlockTable, "keep_replicas", remove_singly)
    for found, expected in zip(in_columns, history(worlds, seed, 10**9), strict=True):
        assert found == expected


def test_healthy_blocks_and_groups_need_no_single_checks(worlds, monkeypatch):
    world, layout = worlds(column_rows_min=1), BUILT_IN[4]
    manager, block, group = world.manager, world.add_block(replication=4), Block(-16, 9 << 20, 1001)
    manager.edits.add_block(1, group, 1, False, layout=layout)
    monkeypatch.delattr(redundancy.Redundancy, "evaluate")
    for index, name in enumerate("abcd"):
        world.add_node(name)
        world.full_report(name, [block, layout.unit(group, index)][: 4 - index])
    assert (manager.blocks.safe_count, manager.redundancy.needed.count) == (2, 0)
    manager.losses.remove_node(world.storage("a").node, "it is lost")
    list(manager.losses.remove_lost_replicas())
    assert manager.redundancy.needed.waiting() == [group.block_id, block.block_id]

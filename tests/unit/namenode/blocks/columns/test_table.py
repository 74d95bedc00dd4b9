from __future__ import annotations

import numpy as np
import pytest

from hdfsd.base.ids import Block
from hdfsd.namenode.blocks.columns.table import by_rule
from hdfsd.protocol.erasure.layout import BUILT_IN


@pytest.mark.parametrize("values", [[3], [0, 1], [-2, 0, 5], [-32768, 1, 32767]])
def test_a_rule_is_asked_once_for_each_combination(values):
    counts, calls = np.random.default_rng(0).choice(values, (6, 2, 500)), []

    def echo(*arguments):
        calls.append(arguments)
        return arguments

    assert np.array_equal(by_rule(echo, *counts), counts)
    assert len(calls) == len(set(calls))
    assert np.array_equal(by_rule(max, *counts), counts.max(0))


def test_rows_are_found_as_one_by_one(world):
    edits, blocks = world.manager.edits, world.manager.blocks
    edits.add_block(1, Block(-32, 5, 1001), 1, False, layout=BUILT_IN[1])
    for block_id in (-30, -16, 7, world.FIRST, world.FIRST + 10**9):
        edits.add_block(1, Block(block_id, 5, 1001), 1, False)
    ids = [*range(-50, 9), world.FIRST, world.FIRST + 1, world.FIRST + 10**9, -(2**63), 2**63 - 1]
    found = world.manager.redundancy.table.replica_rows(np.array(ids))
    assert found.tolist() == list(map(blocks.replica_row, ids))


def first_queued(world, steps):
    needed = world.manager.redundancy.needed
    return next(needed.waiting() for _ in steps if needed.count)


def test_a_loss_queues_last_replicas_first(world):
    for number, names in enumerate(["acd", "bcd", "abc"]):
        world.add_replicas(names, last := world.add_block(number))
    for name in "ab":
        world.manager.losses.remove_node(world.storage(name).node, "it is lost")
    assert first_queued(world, world.manager.losses.remove_lost_replicas()) == [last.block_id]
    list(world.manager.losses.remove_lost_replicas())  # A new run completes the abandoned one.
    assert world.manager.redundancy.needed.count == 3


def test_a_scan_queues_last_replicas_first_and_pins_no_column(worlds, set_sizes):
    set_sizes(skimmed_blocks_step=2)
    world = worlds(active=False, column_rows_min=1)
    for number, names in enumerate(["ab"] * 5 + ["a"]):
        world.add_replicas(names, last := world.add_block(number))
    steps = world.manager.lifecycle.become_active(world.now_ms)
    assert first_queued(world, steps) == [last.block_id]
    for number, _ in enumerate(steps, 10):
        world.add_block(number, open_=True)
    assert world.manager.redundancy.needed.count == 6

"""Full reports have the same effects with the extension and without it."""

from __future__ import annotations

import random
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.containers.sorted_ids import SortedIds
from hdfsd.base.errors import IOFault
from hdfsd.base.ids import BlockId
from hdfsd.blocks import reconcile
from hdfsd.blocks.blockmap import BlockMap

pytestmark = pytest.mark.usefixtures("extension")

NODES = "abcde"
BLOCKS = 60


def random_replicas(dice: random.Random, world: Any) -> list[tuple[int, int, int, int]]:
    """Mostly good ones; others are unknown, repeated, damaged, unfinished or have flags."""

    def mostly(usual: int, *others: int) -> int:
        return usual if dice.random() < 0.96 else dice.choice(others)

    numbers = dice.choices(range(BLOCKS + 2), k=dice.randrange(BLOCKS))
    return [
        (
            mostly(world.FIRST + number, 7, -5),
            mostly(100, 99, 100 | 1 << 50),
            mostly(1001, 1000, 1002, 1 << 63),
            mostly(0, 1, 2, 16),
        )
        for number in numbers
    ]


def report(dice: random.Random, world: Any) -> object:
    """Sends a report that may be cut short; returns its pauses, or its error."""
    replicas = random_replicas(dice, world)
    request = world.report_request(dice.choice(NODES), replicas, storage=dice.randrange(2))
    if dice.random() < 0.1:
        request.reports[0].blocksBuffers[0] = request.reports[0].blocksBuffers[0][:-2]
    try:
        return len(list(world.manager.reports.process_report(request, world.now_ms, 0)))
    except IOFault as fault:
        return fault.message


def state_of(world: Any) -> object:
    blocks, manager = world.manager.blocks, world.manager
    return (
        [(row, [s.index for s in blocks.holders(row)], blocks.state(row)) for row in blocks.rows()],
        [
            (list(s.rows), s.rows.count, list(s.deleted_replicas))
            for s in manager.datanodes.storages
        ],
        [node.invalidate.ids() for node in manager.datanodes.nodes()],
        {row: dict(marks) for row, marks in blocks.corrupt.items()},
        blocks.safe_count,
        list(manager.edits.rules().reported_early),
    )


def history(worlds: Any, seed: int) -> list[object]:
    dice = random.Random(seed)
    world = worlds(active=False, replication_min=1 + seed % 3)
    for name in NODES:
        world.add_node(name, storages=2, report=False)
    for number in range(BLOCKS):
        world.add_block(number, open_=number % 20 == 0)
    seen = []
    for turn in range(40):
        if turn == 25:
            world.activate()
        if turn % 8 == 7:
            world.manager.edits.remove_blocks([BlockId(world.FIRST + turn)])
            world.tick()
        seen.append((report(dice, world), state_of(world)))
    return seen


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_the_extension_and_python_process_a_report_alike(
    worlds: Any, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    monkeypatch.setattr(reconcile, "STEP_REPLICAS", 16)
    with_extension = history(worlds, seed)
    monkeypatch.setattr(native, "AVAILABLE", False)
    assert with_extension == history(worlds, seed)


@pytest.mark.parametrize("step", [1, 1000], ids=["dense ids", "sparse ids"])
def test_the_extension_takes_a_whole_ordinary_report(
    worlds: Any, monkeypatch: pytest.MonkeyPatch, step: int
) -> None:
    world = worlds(active=False)
    world.add_node("a", report=False)
    written = [world.add_block(number * step) for number in range(BLOCKS)]
    monkeypatch.delattr(reconcile.Reconciler, "_is_known")
    world.full_report("a", written)
    blocks: BlockMap = world.manager.blocks
    assert blocks.safe_count == world.storage("a").rows.count == BLOCKS


def test_sparse_ids_need_no_lookup_in_python(worlds: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    world, numbers = worlds(active=False), random.Random(0).sample(range(2**33), 300)
    world.add_node("a", report=False)
    for number in numbers:
        world.add_block(number)
    request = world.report_request("a", [(world.FIRST + one, 100, 1001, 0) for one in numbers])
    monkeypatch.delattr(SortedIds, "get")
    list(world.manager.reports.process_report(request, world.now_ms, 0))
    assert world.manager.blocks.safe_count == len(numbers)

"""Where blocks are cached, with DataNodes of different sizes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

import pytest

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.namenode.blocks.cached_blocks import CachedBlocks
from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.protocol.wire.messages import datanode, hdfs
from simulator.ports.randomness import SimDice
from tests.support.datanodes import registration
from tests.support.fakes.small_namenode import INFO, POOL
from tests.support.sizes import SetSizes

Action = datanode.BlockIdCommandProto
FIRST = 1 << 30


class Rig:
    """Three DataNodes that have all blocks."""

    def __init__(self, *capacities: int) -> None:
        self.blocks = BlockManager(BlockSettings(), SimDice("cache"), INFO)
        self.cached: CachedBlocks = self.blocks.cached
        self.nodes: list[DataNode] = []
        for number, capacity in enumerate(capacities, 1):
            accepted = registration(f"d{number}", number)
            self.blocks.heartbeats.register(accepted, f"10.0.0.{number}", 0)
            node = self.blocks.datanodes.get(f"uuid-d{number}")
            assert node is not None
            node.cache_capacity = capacity
            self.nodes.append(node)

    def add(self, number: int, length: int) -> BlockId:
        block = Block(BlockId(FIRST + number), length, GenStamp(1001))
        self.blocks.edits.add_block(InodeId(20_000), block, len(self.nodes), False)
        row = self.blocks.blocks.require_row(block.block_id)
        for node in self.nodes:
            proto = hdfs.DatanodeStorageProto(storageUuid=f"{node.uuid}-s")
            storage = self.blocks.datanodes.storage(node, proto)
            self.blocks.blocks.add_replica(row, storage)
        return block.block_id

    def assign(self, wanted: Mapping[BlockId, int]) -> None:
        for _ in self.cached.assign(wanted):
            pass

    def asked(self, node: DataNode, now_ms: int = 0) -> dict[int, list[int]]:
        commands = self.cached.commands(node, POOL, now_ms, 30_000)
        return {one.blkIdCmd.action: list(one.blkIdCmd.blockIds) for one in commands}


def test_each_block_gets_its_number_of_nodes() -> None:
    rig = Rig(100, 100, 100)
    blocks = [rig.add(number, 10) for number in range(3)]
    rig.assign(dict(zip(blocks, (1, 2, 5), strict=True)))
    counts = Counter(b for node in rig.nodes for b in rig.asked(node).get(Action.CACHE, []))
    assert [counts[block] for block in blocks] == [1, 2, 3]


def test_a_node_is_not_asked_for_more_than_it_has_room_for() -> None:
    rig = Rig(25, 5)
    blocks = [rig.add(number, 10) for number in range(4)]
    rig.assign(dict.fromkeys(blocks, 1))
    assert len(rig.asked(rig.nodes[0])[Action.CACHE]) == 2
    assert not rig.asked(rig.nodes[1])
    rig.nodes[0].cache_used = 20  # By other blocks: what is left to do no longer fits.
    rig.assign(dict.fromkeys(blocks, 1))
    assert not rig.asked(rig.nodes[0])


def test_surplus_replicas_are_released() -> None:
    rig = Rig(100, 100, 100)
    block = rig.add(1, 10)
    for node in rig.nodes:
        rig.cached.report(node, [block])
    rig.assign({block: 2})
    asked = [rig.asked(node) for node in rig.nodes]
    assert asked.count({Action.UNCACHE: [block]}) == 1
    assert asked.count({}) == 2
    rig.assign({block: 3})
    assert [rig.asked(node) for node in rig.nodes] == [{}, {}, {}], "it is wanted again"


def test_a_reopened_block_is_released() -> None:
    rig = Rig(100)
    block = rig.add(1, 10)
    rig.cached.report(rig.nodes[0], [block])
    rig.blocks.edits.reopen_block(block)
    rig.assign({block: 1})
    assert rig.asked(rig.nodes[0]) == {Action.UNCACHE: [block]}


def test_corrupt_replicas_and_leaving_nodes_are_left_out() -> None:
    rig = Rig(100, 100, 100)
    block = rig.add(1, 10)
    rig.nodes[0].set_admin_state(hdfs.DatanodeInfoProto.DECOMMISSION_INPROGRESS)
    bad = hdfs.LocatedBlockProto(
        b=hdfs.ExtendedBlockProto(poolId=POOL, blockId=block, generationStamp=1001, numBytes=10),
        locs=[hdfs.DatanodeInfoProto(id=registration("d2", 2).datanodeID)],
    )
    rig.blocks.reports.report_bad_blocks([bad])
    rig.assign({block: 3})
    assert [bool(rig.asked(node)) for node in rig.nodes] == [False, False, True]


@pytest.mark.parametrize(("attribute", "value"), [("alive", False), ("cache_capacity", 0)])
def test_a_lost_node_is_replaced(attribute: str, value: int) -> None:
    rig = Rig(100, 100)
    block = rig.add(1, 10)
    first, second = rig.nodes
    rig.cached.report(first, [block])
    rig.assign({block: 1})
    assert not rig.asked(second)
    setattr(first, attribute, value)
    rig.assign({block: 1})
    assert rig.asked(second) == {Action.CACHE: [block]}
    assert not rig.cached.holders(block)


def test_work_is_repeated_until_a_report_shows_it() -> None:
    rig = Rig(100)
    block, (node,) = rig.add(1, 10), rig.nodes
    rig.assign({block: 1})
    assert rig.asked(node, 1) == {Action.CACHE: [block]}
    assert rig.asked(node, 29_000) == {}
    assert rig.asked(node, 31_000) == {Action.CACHE: [block]}
    rig.cached.report(node, [block])
    assert rig.asked(node, 99_000) == {}


def test_a_standby_forgets_the_work_but_not_the_reports() -> None:
    rig = Rig(100)
    (node,), blocks = rig.nodes, [rig.add(number, 10) for number in range(2)]
    rig.cached.report(node, blocks[:1])
    rig.assign({blocks[1]: 1})
    rig.cached.drop_work()
    assert rig.asked(node) == {}
    assert rig.cached.holders(blocks[0]) == [node]
    assert len(rig.cached) == 1


def test_a_newer_call_ends_an_older_one(set_sizes: SetSizes) -> None:
    set_sizes(cached_blocks_step=1)
    rig = Rig(100)
    blocks = [rig.add(number, 10) for number in range(3)]
    older = rig.cached.assign(dict.fromkeys(blocks, 1))
    next(older)
    rig.assign({blocks[2]: 1})
    assert list(older) == []
    assert rig.asked(rig.nodes[0]) == {Action.CACHE: [blocks[2]]}


def test_a_datanode_that_has_lost_the_replica_is_no_longer_asked() -> None:
    rig = Rig(100, 100)
    block = rig.add(1, 10)
    rig.assign({block: 1})
    asked, other = sorted(rig.nodes, key=lambda node: not rig.asked(node))
    for storage in asked.storages.values():
        rig.blocks.blocks.remove_replica(rig.blocks.blocks.require_row(block), storage)
    rig.assign({block: 1})
    assert (rig.asked(asked), rig.asked(other)) == ({}, {Action.CACHE: [block]})


def test_the_end_of_the_active_role_ends_a_call(set_sizes: SetSizes) -> None:
    set_sizes(cached_blocks_step=1)
    rig = Rig(100)
    steps = rig.cached.assign({rig.add(number, 10): 1 for number in range(3)})
    next(steps)
    rig.cached.drop_work()
    list(steps)
    assert rig.asked(rig.nodes[0]) == {}


@pytest.mark.parametrize("capacity", [0, 10])
def test_a_node_without_a_cache_is_not_asked_for_empty_blocks(capacity: int) -> None:
    rig = Rig(capacity)
    block = rig.add(1, 0)
    rig.assign({block: 1})
    assert bool(rig.asked(rig.nodes[0])) == bool(capacity)

"""Many complete blocks are added at once."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from hdfsd.base.config.replicas.blocks import BlockSettings, SafemodeSettings
from hdfsd.base.errors import InvariantBroken
from hdfsd.base.ids import Block, InodeId
from hdfsd.namenode.blocks.block_columns import BlockColumns, add, add_groups
from hdfsd.namenode.blocks.blockmap import BlockState
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.protocol.erasure.layout import BUILT_IN
from tests.unit.namenode.blocks.conftest import FIRST, INFO, SeededDice, block

COLUMNS = BlockColumns(
    ids=np.array([FIRST + 5000, FIRST], np.int64),
    stamps=np.array([1001, 1007], np.int64),
    lengths=np.array([100, 7], np.int64),
    inodes=np.array([16386, 16387], np.int64),
    replications=np.array([3, 1], np.int16),
)


def manager(safe_replication: int = 1) -> BlockManager:
    settings = replace(BlockSettings(), safemode=SafemodeSettings(replication_min=safe_replication))
    return BlockManager(settings, SeededDice(), INFO)


def test_they_are_as_if_added_one_by_one() -> None:
    together, alone = manager(), manager()
    add(together, COLUMNS)
    alone.edits.add_block(InodeId(16386), block(5000), 3, False)
    alone.edits.add_block(InodeId(16387), block(0, 7, 1007), 1, False)
    for blocks in (together.blocks, alone.blocks):
        rows = list(blocks.rows())
        assert [blocks.block(row) for row in rows] == [block(5000), block(0, 7, 1007)]
        assert [blocks.inode_id(row) for row in rows] == [16386, 16387]
        assert [blocks.replication(row) for row in rows] == [3, 1]
        assert [blocks.state(row) for row in rows] == 2 * [BlockState.COMPLETE]
        assert [blocks.row(FIRST + n) for n in (0, 1, 5000)] == [1, -1, 0]
        assert (blocks.complete_count, blocks.safe_count, len(blocks)) == (2, 0, 2)
    together.blocks.remove(1)
    assert together.blocks.row(FIRST) == -1


def test_blocks_without_required_replicas_are_safe() -> None:
    found = manager(safe_replication=0)
    add(found, COLUMNS)
    assert found.blocks.safe_count == 2


def test_a_block_of_two_files() -> None:
    found = manager()
    add(found, COLUMNS)
    with pytest.raises(InvariantBroken, match="B1"):
        add(found, COLUMNS)


@pytest.mark.parametrize("layout", BUILT_IN.values())
def test_groups_are_added_as_one_by_one(worlds, layout):
    lengths = np.array([0, 1, 1 << 20, (1 << 20) + 1, 7 << 20, 123456789] * 40)
    numbers = np.arange(len(lengths), 0, -1)
    ids = -(1 << 63) + 16 * numbers**2
    bulk, single = worlds().manager, worlds().manager
    add_groups(bulk, BlockColumns(ids, numbers, lengths, numbers, numbers), layout)
    for group in map(Block, ids.tolist(), lengths.tolist(), numbers.tolist()):
        single.edits.add_block(group.gen_stamp, group, 1, False, layout=layout)

    def state(manager):
        blocks = manager.blocks
        yield blocks.columns(), dict(blocks.layouts), list(map(blocks.row, ids.tolist()))
        yield len(blocks), blocks.safe_count, blocks.complete_count, blocks.group_counts
        yield manager.reconciler.group_id_seen, manager.reconciler.gen_stamp_seen

    assert list(state(bulk)) == list(state(single))

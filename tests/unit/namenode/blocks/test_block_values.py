from __future__ import annotations

import random
from array import array

import numpy as np
import pytest

from hdfsd.base.ids import FIRST_BLOCK_ID, Block
from hdfsd.namenode.blocks.block_values import BlockValues
from hdfsd.namenode.blocks.blockmap import BlockMap, BlockState
from hdfsd.namenode.blocks.columns.table import BlockTable
from hdfsd.protocol.erasure.layout import BUILT_IN


@pytest.mark.parametrize("seed", range(3))
def test_each_row_finds_its_entry(seed):
    dice, values, model = random.Random(seed), BlockValues(), []
    for _ in range(60):
        first, size, count = len(values.ids), dice.choice([1, 4, 17]), dice.choice([0, 1, 9, 300])
        if size == 1 and dice.randrange(2):
            for _ in range(count):
                values.append(0, 0, 0, 0, 0)
        else:
            values.extend(size, *[array(code, [0] * count).tobytes() for code in "qqqqh"])
        model += [(first + number, at) for number in range(count) for at in range(size)]
    assert [(values.entry(row), at) for row, at in enumerate(values.positions)] == model


def test_units_follow_their_groups_while_rows_are_reused():
    dice, blocks, model = random.Random(1), BlockMap([]), {}
    for number in range(1, 400):
        layout = dice.choice([None, None, *BUILT_IN.values()])
        first = FIRST_BLOCK_ID if layout is None else -(2**63)
        block = Block(first + 16 * number, dice.getrandbits(dice.randrange(36)), 1000 + number)
        if layout is None:
            model[blocks.add(number, block, 3, BlockState.COMPLETE)] = block, number, 3
        else:
            row = blocks.add_group(number, block, layout, BlockState.COMPLETE)
            for index, unit in enumerate(blocks.parts(row)):
                model[unit] = layout.unit(block, index), number, 1
        if number % 3 == 0:
            for part in blocks.parts(row := blocks.owner(dice.choice(list(model)))):
                del model[part]
            blocks.remove(row)
    table, rows, expected = BlockTable(blocks), np.array(list(model)), list(model.values())
    assert [(blocks.block(r), blocks.inode_id(r), blocks.replication(r)) for r in model] == expected
    found = map(Block, table.ids(rows), table.lengths(rows), table.stamps(rows))
    assert list(zip(found, table.inodes(rows), table.replications(rows))) == expected

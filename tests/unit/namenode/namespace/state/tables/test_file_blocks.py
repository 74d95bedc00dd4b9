"""file_blocks: files with no, one and several blocks behave alike."""

from __future__ import annotations

from random import Random

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.namenode.namespace.state.tables.file_blocks import FileBlocks

BLOCKS = [Block(BlockId(n), n * 10, GenStamp(1000 + n)) for n in range(1, 6)]
COUNTS = range(len(BLOCKS) + 1)


def files(*counts: int) -> FileBlocks:
    """A file in each row, with so many of the blocks."""
    made = FileBlocks()
    for row, count in enumerate(counts):
        made.add_row()
        for block in BLOCKS[:count]:
            made.append(row, block)
    return made


@pytest.mark.parametrize("count", COUNTS)
def test_reading(count: int) -> None:
    blocks, expected = files(count), tuple(BLOCKS[:count])
    assert blocks.of(0) == expected
    assert blocks.count(0) == blocks.total == count
    assert blocks.last(0) == (expected[-1] if expected else None)
    assert [blocks.at(0, index) for index in range(count)] == list(expected)
    assert blocks.length(0) == sum(block.num_bytes for block in expected)
    for index in range(count + 1):
        ids = [block.block_id for block in expected[index:]]
        assert blocks.tail(0, index) == (ids, sum(b.num_bytes for b in expected[index:]))


@pytest.mark.parametrize("count", COUNTS)
def test_changes(count: int) -> None:
    blocks = files(count)
    if count:
        changed = Block(BLOCKS[count - 1].block_id, 999, GenStamp(9))
        blocks.replace_last(0, changed)
        assert blocks.of(0) == (*BLOCKS[: count - 1], changed)
    for fewer in range(count, -1, -1):
        blocks.set(0, BLOCKS[:fewer])
        assert blocks.of(0) == tuple(BLOCKS[:fewer])
        assert blocks.total == fewer
    assert blocks.used_capacity == 0


@pytest.mark.parametrize("count", COUNTS)
def test_copies_are_independent_and_not_counted(count: int) -> None:
    blocks = files(count, 0)
    blocks.copy(0, 1)
    blocks.append(0, Block(BlockId(77), 1, GenStamp(1)))
    assert blocks.of(1) == tuple(BLOCKS[:count])
    blocks.clear(1)
    assert blocks.of(1) == ()
    assert blocks.total == count + 1


@pytest.mark.parametrize("one", COUNTS)
@pytest.mark.parametrize("other", COUNTS)
def test_common_blocks(one: int, other: int) -> None:
    blocks = files(one, other)
    assert blocks.common(0, 1) == min(one, other)
    blocks.append(0, Block(BlockId(77), 1, GenStamp(1)))
    blocks.append(1, Block(BlockId(78), 1, GenStamp(1)))
    assert blocks.common(0, 1) == (one if one == other else min(one, other))


def test_files_never_share_or_leak_ranges_of_the_pool() -> None:
    blocks, chance = FileBlocks(), Random(1)
    expected: list[tuple[Block, ...]] = [()] * 6
    for _ in expected:
        blocks.add_row()
    for step in range(1, 2000):
        row, other = chance.sample(range(6), 2)
        block = Block(BlockId(chance.choice((step, -1))), step + 1, GenStamp(step + 2))
        if (lot := chance.randrange(20)) == 0:
            expected[row] = expected[row][: chance.randrange(12)]
            blocks.set(row, expected[row])
        elif lot == 1:
            blocks.clear(row)
            blocks.copy(other, row)
            expected[row] = expected[other]
        else:
            blocks.append(row, block)
            expected[row] += (block,)
        assert list(map(blocks.of, range(6))) == expected
    for row in range(6):
        blocks.clear(row)
    assert blocks.used_capacity == 0

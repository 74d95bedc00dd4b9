"""Core. The blocks of files (id, generation stamp, length), by row of the file.

A file with a single block has it in three columns; the blocks of other files lie together in a
pool. Their rows have the start of that range in the column of stamps, and the number of blocks in
the column of lengths. A freed range is reused by the next file that needs the same capacity.
"""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from typing import Any

from hdfsd.base.ids import Block, BlockId, GenStamp

NO_BLOCK = 0
MANY_BLOCKS = -1
"""The marker in the column of ids for a file whose blocks are in `pool`. No block has this id,
because the ids of striped groups end in four zero bits."""
EXACT_CAPACITY_MAX = 8
"""Larger ranges hold a power of two, so that a growing file seldom moves."""
_BLOCK_BYTES = 24


def _capacity(count: int) -> int:
    return count if count <= EXACT_CAPACITY_MAX else 1 << (count - 1).bit_length()


class FileBlocks:
    def __init__(self) -> None:
        self.ids = array("q")
        self.stamps = array("q")
        self.lengths = array("q")
        self.pool = array("q")
        """The id, generation stamp and length of each block. Positions count whole blocks."""
        self._free: dict[int, array[int]] = {}
        """The starts of the unused ranges of the pool, by capacity."""
        self.total = 0
        """Number of all blocks, including those that only snapshots have."""

    def add_row(self) -> None:
        """Extends the columns by a row without blocks."""
        self.ids.append(NO_BLOCK)
        self.stamps.append(0)
        self.lengths.append(0)

    def add_rows(self, ids: bytes, stamps: bytes, lengths: bytes, count: int) -> None:
        """Extends the columns by rows that have `count` blocks in total."""
        self.ids.frombytes(ids)
        self.stamps.frombytes(stamps)
        self.lengths.frombytes(lengths)
        self.total += count

    # ---- reading

    def _pooled(self, row: int, offset: int = 0, step: int = 1) -> array[int]:
        """Returns a slice of the numbers in a file's range of the pool."""
        start = 3 * self.stamps[row]
        return self.pool[start + offset : start + 3 * self.lengths[row] : step]

    def _position(self, row: int, index: int) -> int:
        """Returns the index in the pool of a block's id. Raises IndexError beyond the file."""
        return 3 * (self.stamps[row] + range(self.lengths[row])[index])

    def of(self, row: int) -> tuple[Block, ...]:
        block_id = self.ids[row]
        if block_id == NO_BLOCK:
            return ()
        if block_id != MANY_BLOCKS:
            return (Block(BlockId(block_id), self.lengths[row], GenStamp(self.stamps[row])),)
        packed: Sequence[Any] = self._pooled(row)
        return tuple(map(Block, packed[0::3], packed[2::3], packed[1::3]))

    def last(self, row: int) -> Block | None:
        return None if self.ids[row] == NO_BLOCK else self.at(row, -1)

    def at(self, row: int, index: int) -> Block:
        """Returns the block at `index`, which must exist; -1 is the last block."""
        block_id = self.ids[row]
        if block_id != MANY_BLOCKS:
            return Block(BlockId(block_id), self.lengths[row], GenStamp(self.stamps[row]))
        packed, at = self.pool, self._position(row, index)
        return Block(BlockId(packed[at]), packed[at + 2], GenStamp(packed[at + 1]))

    def count(self, row: int) -> int:
        block_id = self.ids[row]
        if block_id == NO_BLOCK:
            return 0
        return 1 if block_id != MANY_BLOCKS else self.lengths[row]

    def length(self, row: int) -> int:
        """Returns the total size of a file's blocks, including the recorded length of a block that
        is being written."""
        block_id = self.ids[row]
        if block_id == NO_BLOCK:
            return 0
        return self.lengths[row] if block_id != MANY_BLOCKS else sum(self._pooled(row, 2, 3))

    def lengths_of(self, row: int, index: int = 0) -> list[int]:
        """Returns the lengths of the blocks from `index` on."""
        block_id = self.ids[row]
        if block_id == MANY_BLOCKS:
            return self._pooled(row, 3 * index + 2, 3).tolist()
        return [] if block_id == NO_BLOCK or index else [self.lengths[row]]

    def tail(self, row: int, index: int) -> tuple[list[int], int]:
        """Returns the ids of the blocks from `index` on, and their total size."""
        block_id = self.ids[row]
        if block_id == NO_BLOCK or index >= self.count(row):
            return [], 0
        if block_id != MANY_BLOCKS:
            return [block_id], self.lengths[row]
        packed = self._pooled(row, 3 * index)
        return packed[0::3].tolist(), sum(packed[2::3])

    def common(self, one: int, other: int) -> int:
        """Returns the number of blocks, from the start, that two states of a file have in common.
        Files change only at their end, and a block that was removed never comes back."""
        first, last = 0, min(self.count(one), self.count(other))
        if last and self._id(one, last - 1) == self._id(other, last - 1):
            return last
        while first < last:
            at = (first + last) // 2
            if self._id(one, at) == self._id(other, at):
                first = at + 1
            else:
                last = at
        return first

    def _id(self, row: int, index: int) -> int:
        block_id = self.ids[row]
        return block_id if block_id != MANY_BLOCKS else self.pool[3 * (self.stamps[row] + index)]

    # ---- changes

    def set(self, row: int, blocks: Sequence[Block]) -> None:
        self.total += len(blocks) - self.count(row)
        self.clear(row)
        if len(blocks) == 1:
            self._set_only(row, blocks[0])
        elif blocks:
            self._set_pooled(row, _packed(blocks))

    def _set_only(self, row: int, block: Block) -> None:
        if block.block_id == MANY_BLOCKS:  # A damaged id must not lead into another file's range.
            self._set_pooled(row, _packed((block,)))
            return
        self.ids[row] = block.block_id
        self.stamps[row] = block.gen_stamp
        self.lengths[row] = block.num_bytes

    def _set_pooled(self, row: int, numbers: array[int]) -> None:
        self.stamps[row] = self.allocate(numbers)
        self.ids[row], self.lengths[row] = MANY_BLOCKS, len(numbers) // 3

    def append(self, row: int, block: Block) -> None:
        count, is_pooled = self.count(row), self.ids[row] == MANY_BLOCKS
        self.total += 1
        if not count:
            self._set_only(row, block)
        elif count < _capacity(count):
            self.lengths[row] += 1
            self.replace_last(row, block)
        else:
            numbers = self._pooled(row) if is_pooled else _packed(self.of(row))
            self.clear(row)
            self._set_pooled(row, numbers + _packed((block,)))

    def replace_last(self, row: int, block: Block) -> None:
        if self.ids[row] == MANY_BLOCKS:
            at = self._position(row, -1)
            self.pool[at : at + 3] = _packed((block,))
        else:
            self._set_only(row, block)

    def copy(self, row: int, to: int) -> None:
        """Copies the blocks of a file to an empty row; `total` does not change."""
        self.ids[to] = self.ids[row]
        self.stamps[to] = self.stamps[row]
        self.lengths[to] = self.lengths[row]
        if self.ids[row] == MANY_BLOCKS:
            self.stamps[to] = self.allocate(self._pooled(row))

    def clear(self, row: int) -> None:
        """Empties the row of a file; `total` does not change."""
        if self.ids[row] == MANY_BLOCKS:
            self.release(self.stamps[row], self.lengths[row])
        self.ids[row] = NO_BLOCK

    # ---- ranges of the pool, which the extension also takes and returns

    def allocate(self, numbers: array[int]) -> int:
        """Stores the numbers of some blocks in an unused range, and returns its start."""
        capacity = _capacity(len(numbers) // 3)
        if free := self._free.get(capacity):
            start = free.pop()
        else:
            start = len(self.pool) // 3
            self.pool.frombytes(bytes(_BLOCK_BYTES * capacity))
        self.pool[3 * start : 3 * start + len(numbers)] = numbers
        return start

    def release(self, start: int, count: int) -> None:
        if (capacity := _capacity(count)) not in self._free:
            self._free[capacity] = array("q")
        self._free[capacity].append(start)

    @property
    def used_capacity(self) -> int:
        """The number of blocks for which files have room in the pool."""
        return len(self.pool) // 3 - sum(size * len(free) for size, free in self._free.items())


def _packed(blocks: Sequence[Block]) -> array[int]:
    return array("q", [n for b in blocks for n in (b.block_id, b.gen_stamp, b.num_bytes)])

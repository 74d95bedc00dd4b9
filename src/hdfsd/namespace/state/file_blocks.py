"""Core. The blocks of files (id, generation stamp, length), by row of the file.

A file with a single block has it in three columns; files with several have a packed array instead.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Sequence
from itertools import compress
from operator import itemgetter

from hdfsd.base.ids import Block, BlockId, GenStamp

NO_BLOCK = 0
MANY_BLOCKS = -1
"""The marker in the column of ids for a file whose blocks are in `many`. No block has this id,
because the ids of striped groups end in four zero bits."""


Picker = Callable[[Sequence[int]], Sequence[int]]


def picker_of(rows: Sequence[int]) -> Picker:
    """Returns a function that takes the values of these rows from a column, faster than a loop."""
    return itemgetter(*rows) if len(rows) > 1 else lambda column: [column[row] for row in rows]


class FileBlocks:
    def __init__(self) -> None:
        self.ids = array("q")
        self.stamps = array("q")
        self.lengths = array("q")
        self.many: dict[int, array[int]] = {}
        """The id, generation stamp and length of each block, by the row of the file."""
        self.total = 0
        """Number of all blocks, including those that only snapshots have."""

    def add_row(self) -> None:
        """Extends the columns by a row without blocks."""
        self.ids.append(NO_BLOCK)
        self.stamps.append(0)
        self.lengths.append(0)

    def add_rows(self, ids: bytes, stamps: bytes, lengths: bytes, count: int) -> None:
        """Extends the columns by rows with at most one block; `count` of them have one."""
        self.ids.frombytes(ids)
        self.stamps.frombytes(stamps)
        self.lengths.frombytes(lengths)
        self.total += count

    # ---- reading

    def of(self, row: int) -> tuple[Block, ...]:
        block_id = self.ids[row]
        if block_id == NO_BLOCK:
            return ()
        if block_id != MANY_BLOCKS:
            return (Block(BlockId(block_id), self.lengths[row], GenStamp(self.stamps[row])),)
        packed = self.many[row]
        return tuple(
            Block(BlockId(packed[at]), packed[at + 2], GenStamp(packed[at + 1]))
            for at in range(0, len(packed), 3)
        )

    def last(self, row: int) -> Block | None:
        return None if self.ids[row] == NO_BLOCK else self.at(row, -1)

    def at(self, row: int, index: int) -> Block:
        """Returns the block at `index`, which must exist; -1 is the last block."""
        block_id = self.ids[row]
        if block_id != MANY_BLOCKS:
            return Block(BlockId(block_id), self.lengths[row], GenStamp(self.stamps[row]))
        packed, at = self.many[row], 3 * index
        return Block(BlockId(packed[at]), packed[at + 2], GenStamp(packed[at + 1]))

    def count(self, row: int) -> int:
        block_id = self.ids[row]
        if block_id == NO_BLOCK:
            return 0
        return 1 if block_id != MANY_BLOCKS else len(self.many[row]) // 3

    def length(self, row: int) -> int:
        """Returns the total size of a file's blocks, including the recorded length of a block that
        is being written."""
        block_id = self.ids[row]
        if block_id == NO_BLOCK:
            return 0
        return self.lengths[row] if block_id != MANY_BLOCKS else sum(self.many[row][2::3])

    def lengths_of(self, row: int, index: int = 0) -> list[int]:
        """Returns the lengths of the blocks from `index` on."""
        block_id = self.ids[row]
        if block_id == MANY_BLOCKS:
            return self.many[row][3 * index + 2 :: 3].tolist()
        return [] if block_id == NO_BLOCK or index else [self.lengths[row]]

    def total_length(self, rows: Sequence[int], pick: Picker) -> int:
        """Returns the sum of the lengths of different files. `pick` is the picker of `rows`."""
        # The column of lengths is valid only for files with exactly one block.
        total = sum(compress(pick(self.lengths), pick(self.ids)))
        for row in self.many.keys() & rows if self.many else ():
            total += self.length(row) - self.lengths[row]
        return total

    def tail(self, row: int, index: int) -> tuple[list[int], int]:
        """Returns the ids of the blocks from `index` on, and their total size."""
        block_id = self.ids[row]
        if block_id == NO_BLOCK or index >= self.count(row):
            return [], 0
        if block_id != MANY_BLOCKS:
            return [block_id], self.lengths[row]
        packed = self.many[row][3 * index :]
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
        return block_id if block_id != MANY_BLOCKS else self.many[row][3 * index]

    # ---- changes

    def set(self, row: int, blocks: Sequence[Block]) -> None:
        self.total += len(blocks) - self.count(row)
        self.many.pop(row, None)
        if len(blocks) > 1:
            self.ids[row] = MANY_BLOCKS
            self.many[row] = array(
                "q", [n for b in blocks for n in (b.block_id, b.gen_stamp, b.num_bytes)]
            )
        elif blocks:
            self._set_only(row, blocks[0])
        else:
            self.ids[row] = NO_BLOCK

    def _set_only(self, row: int, block: Block) -> None:
        self.ids[row] = block.block_id
        self.stamps[row] = block.gen_stamp
        self.lengths[row] = block.num_bytes

    def append(self, row: int, block: Block) -> None:
        block_id = self.ids[row]
        self.total += 1
        if block_id == NO_BLOCK:
            self._set_only(row, block)
            return
        if block_id != MANY_BLOCKS:
            self.many[row] = array("q", [block_id, self.stamps[row], self.lengths[row]])
            self.ids[row] = MANY_BLOCKS
        self.many[row].extend((block.block_id, block.gen_stamp, block.num_bytes))

    def replace_last(self, row: int, block: Block) -> None:
        if self.ids[row] == MANY_BLOCKS:
            self.many[row][-3:] = array("q", (block.block_id, block.gen_stamp, block.num_bytes))
        else:
            self._set_only(row, block)

    def copy(self, row: int, to: int) -> None:
        """Copies the blocks of a file to an empty row; `total` does not change."""
        self.ids[to] = self.ids[row]
        self.stamps[to] = self.stamps[row]
        self.lengths[to] = self.lengths[row]
        if row in self.many:
            self.many[to] = self.many[row][:]

    def clear(self, row: int) -> None:
        """Empties the row of a file; `total` does not change."""
        self.many.pop(row, None)
        self.ids[row] = NO_BLOCK

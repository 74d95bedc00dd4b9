"""Data. The numbers that describe a block, which a block group shares with its units."""

from __future__ import annotations

from array import array
from dataclasses import dataclass, field
from functools import cache

SPAN_BITS = 8
"""The rows are divided into spans of 256, so that an offset within a span fits into a byte."""
_SPAN = 1 << SPAN_BITS


@dataclass(slots=True)
class BlockValues:
    """Columns with one entry for each block or group, in the order of their rows. A row never
    changes its entry, so little more than a byte for each row is enough to find it."""

    ids: array[int] = field(default_factory=lambda: array("q"))
    stamps: array[int] = field(default_factory=lambda: array("q"))
    lengths: array[int] = field(default_factory=lambda: array("q"))
    inodes: array[int] = field(default_factory=lambda: array("q"))
    replications: array[int] = field(default_factory=lambda: array("h"))
    firsts: array[int] = field(default_factory=lambda: array("q"))
    """The entry of the first row of each span."""
    offsets: bytearray = field(default_factory=bytearray)
    """The entry of each row, counted from the first one of its span."""
    positions: bytearray = field(default_factory=bytearray)
    """The index + 1 of each row that is a unit, and 0 for all other rows."""

    def entry(self, row: int) -> int:
        return self.firsts[row >> SPAN_BITS] + self.offsets[row]

    def append(self, block_id: int, stamp: int, length: int, inode: int, replication: int) -> None:
        """Adds the entry and the row of a replicated block."""
        if not len(self.offsets) % _SPAN:
            self.firsts.append(len(self.ids))
        self.offsets.append(len(self.ids) - self.firsts[-1])
        self.positions.append(0)
        self.ids.append(block_id)
        self.stamps.append(stamp)
        self.lengths.append(length)
        self.inodes.append(inode)
        self.replications.append(replication)

    def extend(self, size: int, *data: bytes) -> None:
        """Adds entries, given as the five columns, and `size` rows for each."""
        first, done = len(self.ids), 0
        columns = self.ids, self.stamps, self.lengths, self.inodes, self.replications
        for column, added in zip(columns, data, strict=True):
            column.frombytes(added)
        self.positions += bytes(range(size)) * (len(self.ids) - first)
        while missing := len(self.positions) - len(self.offsets):
            if not (used := len(self.offsets) % _SPAN):
                self.firsts.append(first + done // size)
            start, count = (first - self.firsts[-1]) * size + done, min(missing, _SPAN - used)
            self.offsets += _repeated_offsets(size)[start : start + count]
            done += count


@cache
def _repeated_offsets(size: int) -> bytes:
    return bytes(offset for offset in range(_SPAN) for _ in range(size))

"""Core. Reads the records of many files and directories at once, with numpy.

The parser for messages needs several microseconds per inode, which is most of the time that a large
image takes. Almost all inodes have their fields in the usual order, and no writer. Those are read
here, column by column; the caller parses the others.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from hdfsd.config.sizes import ORDINARY, Sizes

_VARINT_BITS = 64

Places = NDArray[np.int64]
Values = NDArray[np.uint64]


class _Cursor:
    """A position in each of many records; `good` marks the records that had the expected fields so
    far."""

    def __init__(self, data: NDArray[np.uint8], at: Places) -> None:
        self._data = data
        self.at = at
        self.good = np.ones(len(at), dtype=bool)

    def peek(self) -> NDArray[np.uint8]:
        return self._data.take(self.at, mode="clip")

    def expect(self, tag: int) -> None:
        """Steps over one byte."""
        self.good &= self.peek() == tag
        self.at += 1

    def varint(self) -> Values:
        byte = self.peek()
        self.at += 1
        value = (byte & 0x7F).astype(np.uint64)
        more = byte > 0x7F
        shift = 7
        while more.any():
            if shift >= _VARINT_BITS:
                self.good &= ~more
                break
            byte = self.peek()
            value |= np.where(more, (byte & 0x7F).astype(np.uint64) << np.uint64(shift), 0)
            self.at += more
            more &= byte > 0x7F
            shift += 7
        return value

    def field(self, tag: int) -> Values:
        self.expect(tag)
        return self.varint()

    def optional(self, tag: int, ends: Places) -> Values:
        """Reads an optional field. The value is 0 where the field is missing."""
        rows = np.flatnonzero((self.peek() == tag) & (self.at < ends))
        if len(rows) == len(self.at):
            return self.field(tag)
        values = np.zeros(len(self.at), dtype=np.uint64)
        if len(rows):
            part = self.part(rows)
            values[rows] = part.field(tag)
            self.join(rows, part)
        return values

    def skip(self, tag: int, ends: Places) -> NDArray[np.bool_]:
        """Steps over an optional message, and returns which records have it."""
        before = self.at.copy()
        self.advance(self.optional(tag, ends))
        found: NDArray[np.bool_] = self.at > before
        return found

    def advance(self, lengths: Values) -> None:
        self.good &= lengths < len(self._data)
        self.at += np.where(self.good, lengths, 0).astype(np.int64)

    def fixed64(self, tag: int) -> Values:
        self.expect(tag)
        places = self.at[:, None] + np.arange(8)
        self.at += 8
        return self._data.take(places, mode="clip").view("<u8")[:, 0]

    def part(self, rows: Places) -> _Cursor:
        return _Cursor(self._data, self.at[rows])

    def join(self, rows: Places, part: _Cursor) -> None:
        self.at[rows] = part.at
        self.good[rows] &= part.good


class _InodeColumns:
    """The fields that all inodes have. `_cursor` is left at the first field of the inode's kind."""

    def __init__(self, data: bytes, places: Places, kind: int, tag: int) -> None:
        self._cursor = cursor = _Cursor(np.frombuffer(data, dtype=np.uint8), places[:, 0].copy())
        cursor.expect(0x08)
        cursor.expect(kind)
        self.ids = cursor.field(0x10)
        lengths = cursor.field(0x1A)
        self.name_starts = cursor.at.copy()
        cursor.advance(lengths)
        self.name_ends = cursor.at.copy()
        lengths = cursor.field(tag)
        cursor.good &= cursor.at + lengths.astype(np.int64) == places[:, 1]


class DirectoryColumns(_InodeColumns):
    """The fields of the directories in a batch of inodes. The values are valid only in rows that
    `fits` marks, which have neither extended attributes nor quotas by storage type."""

    def __init__(self, data: bytes, places: Places) -> None:
        """Reads the messages whose starts and ends in `data` are the rows of `places`."""
        super().__init__(data, places, 0x02, 0x2A)
        cursor, ends = self._cursor, places[:, 1]
        self.changed = cursor.field(0x08)
        self.name_quota = cursor.field(0x10)
        self.space_quota = cursor.field(0x18)
        self.permission = cursor.fixed64(0x21)
        self.has_acl = cursor.skip(0x2A, ends)
        self.fits = cursor.good & (cursor.at == ends)


class FileColumns(_InodeColumns):
    """The fields of the files in a batch of inodes. The values are valid only in rows that `fits`
    marks. Among those, `usual` marks the replicated files without ACL and extended attributes."""

    def __init__(
        self,
        data: bytes,
        spans: Sequence[tuple[int, int]] | Places,
        base: int,
        sizes: Sizes = ORDINARY,
    ) -> None:
        """Reads the messages at `spans`. `base` is the offset of `data` on the scale of those
        spans."""
        places = np.array(spans, dtype=np.int64).reshape(-1, 2) - base
        super().__init__(data, places, 0x01, 0x22)
        cursor, ends = self._cursor, places[:, 1]
        self.replication = cursor.optional(0x08, ends)
        self.changed = cursor.field(0x10)
        self.used = cursor.field(0x18)
        self.block_size = cursor.field(0x20)
        self.permission = cursor.fixed64(0x29)
        self.block_count = np.zeros(len(places), dtype=np.uint64)
        self.size = np.zeros(len(places), dtype=np.uint64)
        self.blocks: list[tuple[Places, Values]] = []
        """The rows that have a first block and its lengths, then the same for the second block, and
        so on."""
        self._read_blocks(cursor, ends, sizes.decoded_file_blocks)
        self.has_acl = cursor.skip(0x42, ends)
        has_xattrs = cursor.skip(0x4A, ends)
        self.storage_policy = cursor.optional(0x50, ends)
        cursor.optional(0x58, ends)
        self.ec_policy = cursor.optional(0x60, ends)
        self.fits = cursor.good & (cursor.at == ends)
        self.usual = self.fits & ~self.has_acl & ~has_xattrs & (self.ec_policy == 0)

    def _read_blocks(self, cursor: _Cursor, ends: Places, count_max: int) -> None:
        for _ in range(count_max):
            rows = np.flatnonzero(cursor.good & (cursor.peek() == 0x32) & (cursor.at < ends))
            if not len(rows):
                return
            block = cursor.part(rows)
            lengths = block.field(0x32).astype(np.int64)
            stops = block.at + lengths
            block.field(0x08)
            block.field(0x10)
            sizes = block.field(0x18)
            self.blocks.append((rows, sizes))
            self.size[rows] += sizes
            self.block_count[rows] += np.uint64(1)
            block.good &= (block.at == stops) & (self.size[rows] >= sizes)  # A sum may wrap around.
            cursor.join(rows, block)

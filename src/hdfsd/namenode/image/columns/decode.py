"""Core. Reads fields of many messages at once: each step reads the same field of all of them.

An image has millions of inodes, and nearly all of them have the same fields in the same order. A
message that differs is marked, and the caller parses it separately.
"""

from __future__ import annotations

from typing import Final, Self

import numpy as np
from numpy.typing import NDArray

from hdfsd.namenode.namespace.state.inode_columns import ranges, sums

Numbers = NDArray[np.uint64]
Positions = NDArray[np.int64]

WORD: Final = 8
VARINT_BITS: Final = 49
"""The most bits that a varint may have, so that tag and value fit into one word."""
_PADDING: Final = bytes(2 * WORD)
_BYTE: Final = np.uint64(0xFF)
_LAST_BITS: Final = np.uint64(0x0080_8080_8080_8080)
"""The continuation bits of 7 bytes. The last byte of a varint has a 0 there."""
_SEVEN_BYTES: Final = np.uint64((1 << 56) - 1)
_HIGH_BYTES_MAX: Final = 3
_ONE: Final = np.uint64(1)
JOINED: Final = (
    (np.uint64(0x007F_007F_007F_007F), np.uint64(0x7F00_7F00_7F00_7F00), np.uint64(1)),
    (np.uint64(0x0000_3FFF_0000_3FFF), np.uint64(0x3FFF_0000_3FFF_0000), np.uint64(2)),
    (np.uint64(0x0000_0000_0FFF_FFFF), np.uint64(0x0FFF_FFFF_0000_0000), np.uint64(4)),
)
"""Steps that join groups of 7, 14 and 28 bits: bits that stay, bits that move, and how far."""


class Cursors:
    """A position in each message. All methods that read also move the positions."""

    def __init__(self, data: bytes, starts: Positions, ends: Positions) -> None:
        """Starts at the beginning of each message. `starts` and `ends` are the bounds of the
        messages in `data`, in ascending order."""
        self._first, end = (int(starts[0]), int(ends[-1])) if len(starts) else (0, 0)
        padded = data[self._first : end] + _PADDING
        self._bytes = np.frombuffer(padded, np.uint8)
        self._words: Numbers = np.ndarray(len(padded) - WORD, "<u8", padded, strides=(1,))
        """The 8 bytes from each position on."""
        self.at = starts - self._first
        self.ends = ends - self._first
        """Where each message ends."""
        self.fits = np.ones(len(starts), np.bool_)
        """Whether each message was as expected. If it was not, the values read from it are
        meaningless."""

    def some(self, chosen: Positions) -> Self:
        """Returns cursors for the messages with the chosen indexes. `join` merges them back."""
        part = object.__new__(type(self))
        part._first, part._bytes, part._words = self._first, self._bytes, self._words
        part.at, part.ends, part.fits = self.at[chosen], self.ends[chosen], self.fits[chosen]
        return part

    def join(self, chosen: Positions, part: Cursors) -> None:
        """Takes over the positions and marks from cursors that `some` returned."""
        self.at[chosen], self.fits[chosen] = part.at, part.fits

    def _word(self) -> Numbers:
        return self._words[np.minimum(self.at, len(self._words) - 1)]

    def sees(self, tag: int) -> NDArray[np.bool_]:
        """Returns which messages continue with this byte, without moving the positions."""
        seen: NDArray[np.bool_] = self._bytes[np.minimum(self.at, len(self._bytes) - 1)] == tag
        return seen

    def expect(self, expected: bytes) -> None:
        """Passes over these bytes. A message that has other bytes there does not fit."""
        for at in range(0, len(expected), WORD):
            part = expected[at : at + WORD]
            mask = np.uint64((1 << (8 * len(part))) - 1)
            self.fits &= (self._word() & mask) == np.uint64(int.from_bytes(part, "little"))
            self.at += len(part)

    def varint(self, tag: int) -> Numbers:
        """Reads a varint field with this tag. A message whose value has more than VARINT_BITS bits
        does not fit."""
        word = self._word()
        self.fits &= (word & _BYTE) == tag
        self.at += 1
        values, has_ended = self._number(word >> np.uint64(8))
        self.fits &= has_ended
        return values

    def _number(self, word: Numbers) -> tuple[Numbers, NDArray[np.bool_]]:
        """Reads up to 7 bytes of a varint, and returns their value and whether the varint has
        ended within them."""
        last = ~word & _LAST_BITS
        # This mask covers the bytes of the value, without the last continuation bit.
        below = ((last & (~last + _ONE)) - _ONE) & _SEVEN_BYTES
        word &= below
        self.at += (np.bitwise_count(below) + 1) >> 3
        for stay, move, by in JOINED:
            word = (word & stay) | ((word & move) >> by)
        return word, last != 0

    def long(self, tag: int) -> Numbers:
        """Reads a varint field with up to 64 bits."""
        self.fits &= self.sees(tag)
        self.at += 1
        values, has_ended = self._number(self._word())
        if len(longer := np.flatnonzero(~has_ended)):
            part = self.some(longer)
            high, _ = part._number(part._word())
            part.fits &= part.at - self.at[longer] <= _HIGH_BYTES_MAX
            part.fits &= high >> np.uint64(64 - VARINT_BITS) == 0
            values[longer] |= high << np.uint64(VARINT_BITS)
            self.join(longer, part)
        return values

    def optional(self, tag: int) -> Numbers:
        """Works like `varint`, but returns 0 where the field is missing."""
        having = np.flatnonzero(self.sees(tag) & (self.at < self.ends))
        if len(having) == len(self.at):
            return self.varint(tag)
        values, part = np.zeros(len(self.at), np.uint64), self.some(having)
        values[having] = part.varint(tag)
        self.join(having, part)
        return values

    def optional_text(self, tag: int) -> tuple[Positions, Positions]:
        """Works like `text`, but takes a missing text as empty."""
        sizes = self.optional(tag).view(np.int64)
        self.at += sizes
        return self.at + self._first - sizes, self.at + self._first

    def repeated(self, tag: int, count_max: int | None = None) -> tuple[Positions, Self]:
        """Passes over a list of nested messages, each shorter than 128 bytes, and stops after
        `count_max` of them.

        Returns the index of each nested message's outer message, and cursors for the nested
        messages. If three messages have lists of 2, 0 and 1 items, the indexes are [0, 0, 2].
        """
        active = np.flatnonzero(self.fits)
        at, owners, starts = self.at[active], [], []
        while True:
            goes_on = (self._bytes.take(at, mode="clip") == tag) & (at < self.ends[active])
            active, at = active[goes_on], at[goes_on]
            owners.append(active)
            starts.append(at)
            self.at[active] = at = at + 2 + self._bytes[at + 1]
            if not len(active) or len(owners) == count_max:
                break
        outer, at = (np.sort(np.concatenate(found), kind="stable") for found in (owners, starts))
        nested, sizes = self.some(outer), self._bytes[at + 1]
        nested.at, nested.ends, nested.fits = at + 2, at + 2 + sizes, sizes < 0x80
        return outer, nested

    def packed(self, tag: int) -> tuple[Positions, Numbers]:
        """Reads an optional list of varints. Returns the length of each list, and all values."""
        starts, ends = self.optional_text(tag)
        self.fits &= self.at <= self.ends
        self.fits &= (starts == ends) | (self._bytes.take(self.at - 1, mode="clip") < 0x80)
        sizes = (ends - starts) * self.fits
        positions = ranges(starts - self._first, sizes)
        is_last = self._bytes[positions] < 0x80
        counts = sums(is_last, sizes)
        items = self.some(owners := np.repeat(np.arange(len(counts)), counts))
        items.at = positions[np.roll(is_last, 1)]
        values, has_ended = items._number(items._word())
        self.fits[owners[~has_ended]] = False
        return counts, values

    def finished(self) -> NDArray[np.bool_]:
        """Returns which messages had the expected fields and nothing else."""
        is_at_end: NDArray[np.bool_] = self.at == self.ends
        return self.fits & is_at_end

    def fixed32(self, tag: int) -> Numbers:
        values = self.fixed64(tag)
        self.at -= WORD // 2
        return values & np.uint64(0xFFFF_FFFF)

    def fixed64(self, tag: int) -> Numbers:
        """Reads a field of 8 bytes."""
        self.fits &= self.sees(tag)
        self.at += 1
        word = self._word()
        self.at += WORD
        return word

    def enter(self, tag: int) -> Positions:
        """Moves to the content of a text or a nested message; returns where it ends."""
        size = self.varint(tag).astype(np.int64)
        return self.at + size

    def text(self, tag: int) -> tuple[Positions, Positions]:
        """Passes over a text; returns where it begins and ends in the data."""
        ends = self.enter(tag)
        starts, self.at = self.at + self._first, ends
        return starts, ends + self._first

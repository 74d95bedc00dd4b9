"""Core. The layouts of the block groups in the block map, in one byte for each row."""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Iterator, Mapping
from itertools import compress, count

from hdfsd.protocol.erasure.layout import Layout


class GroupLayouts(Mapping[int, Layout]):
    """The layout of each block group, by row. The block map maintains the fields."""

    def __init__(self) -> None:
        self.numbers = bytearray()
        """The number of each row's layout, or 0 if the row is not a group."""
        self.by_number: dict[int, Layout] = {}
        self.cell_bytes, self.data_units = array("q", [1]), array("q", [1])
        """These fields of each layout, by number. Entry 0 is 1, which leaves a length unchanged."""
        self.counts: Counter[Layout] = Counter()
        self._number_of: dict[Layout, int] = {}

    def number(self, layout: Layout) -> int:
        """Returns a layout's number. It fits into a byte, as the id of its policy does."""
        number = self._number_of.setdefault(layout, len(self._number_of) + 1)
        if number not in self.by_number:
            self.by_number[number] = layout
            self.cell_bytes.append(layout.cell_bytes)
            self.data_units.append(layout.data_units)
        return number

    def __contains__(self, row: object) -> bool:
        return isinstance(row, int) and row >= 0 and self.numbers[row] != 0

    def __getitem__(self, row: int) -> Layout:
        return self.by_number[self.numbers[row] if row >= 0 else 0]

    def __iter__(self) -> Iterator[int]:
        return compress(count(), self.numbers)

    def __len__(self) -> int:
        return self.counts.total()

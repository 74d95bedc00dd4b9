"""Core. A set of block rows as a Roaring bitmap.

A storage of a small cluster holds many of the blocks, and needs a bit for each row. One of a large
cluster holds few of them, and needs a few bytes for each of its own.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterator
from itertools import chain, islice

from pyroaring import BitMap

from hdfsd.base.config.sizes import ORDINARY, Sizes


class RowSet:
    """A set of row numbers, which begin at 0."""

    __slots__ = ("_rows", "count")

    def __init__(self, rows: BitMap | None = None) -> None:
        self._rows = BitMap() if rows is None else rows
        self.count = len(self._rows)

    def __contains__(self, row: int) -> bool:
        return row >= 0 and row in self._rows

    def add(self, row: int) -> bool:
        """Adds a row. Returns False if it was in the set already."""
        if row in self._rows:
            return False
        self._rows.add(row)
        self.count += 1
        return True

    def add_all(self, rows: array[int]) -> None:
        self._rows |= BitMap(rows, optimize=False)
        self.count = len(self._rows)

    def discard(self, row: int) -> bool:
        """Removes a row. Returns False if it was not in the set."""
        if row not in self:
            return False
        self._rows.discard(row)
        self.count -= 1
        return True

    def discard_all(self, rows: array[int]) -> None:
        self._rows -= BitMap(rows, optimize=False)
        self.count = len(self._rows)

    def among(self, rows: array[int]) -> array[int]:
        """Returns those of the rows that are in the set, in ascending order."""
        return (self._rows & BitMap(rows, optimize=False)).to_array()

    def batches(self, size: int) -> Iterator[array[int]]:
        """Yields the rows in order, except those that are added or removed meanwhile."""
        rows = self._rows.copy()
        for start in range(0, len(rows), size):
            yield (rows[start : start + size] & self._rows).to_array()

    @staticmethod
    def merged(
        current: Callable[[], list[RowSet]], size: int, sizes: Sizes = ORDINARY
    ) -> Iterator[array[int]]:
        """Yields the rows of several sets in ascending batches, each from the sets that are
        `current` by then. Neighbouring rows share the processor's cache."""
        start, width = 0, sizes.first_window_rows
        while sets := [one._rows for one in current() if one.count and one._rows.max() >= start]:
            end = min(start + width, max(one.max() for one in sets) + 1)
            window = BitMap(range(start, end))
            rows = BitMap.union(BitMap(), *[window & one for one in sets]).to_array()[:size]
            if len(rows) == size:
                end = rows[-1] + 1
            start, width = end, 2 * (end - start)
            if rows:
                yield rows

    def clear(self) -> None:
        self._rows, self.count = BitMap(), 0

    def following(self, start: int, count: int) -> list[int]:
        """Returns up to `count` rows: those from `start` on, and then those before it."""
        rows = chain(self._rows.iter_equal_or_larger(start), self._rows)
        return list(islice(rows, min(count, self.count)))

    def copy(self) -> RowSet:
        return RowSet(self._rows.copy())

    def minus(self, other: RowSet) -> RowSet:
        """Returns the rows of this set that are not in the other."""
        return RowSet(self._rows - other._rows)

    def common(self, other: RowSet, start: int, count: int, sizes: Sizes = ORDINARY) -> list[int]:
        """Returns the first `count` rows of both sets from `start` on, or from the beginning if
        there are none. It looks at a growing window, and so rarely at the whole sets."""
        found: list[int] = []
        if not self._rows.intersect(other._rows):
            return found
        at, end, size = start, self._rows.max() + 1, sizes.first_window_rows
        while at < end and len(found) < count:
            window = BitMap()
            window.add_range(at, min(at + size, end))
            found += islice(window & self._rows & other._rows, count - len(found))
            at, size = at + size, 2 * size
        return found or (self.common(other, 0, count, sizes) if start else [])

    def around(self, rank: int) -> Iterator[int]:
        """Returns all rows of a copy, from the one with this rank on and then those before it."""
        rows = self._rows.copy()
        return (
            chain(rows.iter_equal_or_larger(rows[rank]), islice(rows, rank)) if rows else iter(())
        )

    def __iter__(self) -> Iterator[int]:
        """Yields the rows in order, from a copy: later changes of the set are not seen."""
        yield from self._rows.copy()

"""Core. A sorted list of pairs of 32-bit numbers for each of some rows, without objects.

All numbers lie in one pool. A list consists of its length and its pairs, and has room for a power
of two of them. The pool also has *pages* with the start of each row's list. It begins with a page
of zeros, which stands for every missing page and for every empty list.

`row_pair_columns` and the extension (native/src/namenode/past.rs) depend on this layout.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, MutableMapping
from functools import partial
from itertools import chain
from typing import Any, overload

from pyroaring import BitMap

Pair = tuple[int, int]
Pairs = tuple[Pair, ...]

PAGE_BITS = 8
PAGE_MASK = (1 << PAGE_BITS) - 1
_SHORT_MAX, _CACHED_MAX = 16, 64


class RowPairs(MutableMapping[int, Pairs]):
    """A mapping whose values are never empty."""

    __slots__ = ("free", "long_lists", "pages", "pool", "rows")

    def __init__(self) -> None:
        self.clear()

    def clear(self) -> None:
        self.rows = BitMap()
        self.pool = array("i", bytes(4 << PAGE_BITS))
        self.pages = array("i", [0])
        """The start of each page in the pool. The last page is always missing."""
        self.free: dict[int, array[int]] = defaultdict(partial(array, "i"))
        """The starts of unused lists, by the logarithm of their capacity."""
        self.long_lists: dict[int, Pairs] = {}
        """A cache, which makes repeated reads of a long list as cheap as those of a short one."""

    def __bool__(self) -> bool:
        return bool(self.rows)

    def __len__(self) -> int:
        return len(self.rows)

    def __iter__(self) -> Iterator[int]:
        return iter(self.rows.to_array())

    def __contains__(self, row: Any) -> bool:
        return row >= 0 and row in self.rows

    @overload
    def get(self, row: int, /) -> Pairs | None: ...
    @overload
    def get[D](self, row: int, /, default: Pairs | D) -> Pairs | D: ...
    def get(self, row: int, /, default: Any = None) -> Any:
        if row < 0 or row not in self.rows:
            return default
        pool = self.pool
        start = pool[self.pages[row >> PAGE_BITS] + (row & PAGE_MASK)]
        if (count := pool[start]) == 1:
            return ((pool[start + 1], pool[start + 2]),)
        if (pairs := self.long_lists.get(row)) is None:
            numbers = iter(pool[start + 1 : start + 1 + 2 * count])
            pairs = tuple(zip(numbers, numbers))
            if count > _SHORT_MAX:
                if len(self.long_lists) >= _CACHED_MAX:
                    self.long_lists.clear()
                self.long_lists[row] = pairs
        return pairs

    def __getitem__(self, row: int) -> Pairs:
        if (pairs := self.get(row)) is None:
            raise KeyError(row)
        return pairs

    def last_key(self, row: int, default: int) -> int:
        """Returns the first number of a row's last pair."""
        if row < 0 or row not in self.rows:
            return default
        start = self.pool[self.pages[row >> PAGE_BITS] + (row & PAGE_MASK)]
        return self.pool[start + 2 * self.pool[start] - 1]

    def value_from(self, row: int, key: int, default: int) -> int:
        """Returns the second number of the first pair whose first number is at least `key`."""
        if row < 0 or row not in self.rows:
            return default
        pool = self.pool
        start = pool[self.pages[row >> PAGE_BITS] + (row & PAGE_MASK)]
        if pool[start + 1] >= key:
            return pool[start + 2]
        keys = range(start + 1, start + 2 * pool[start], 2)
        at = bisect_left(keys, key, key=pool.__getitem__)
        return pool[keys[at] + 1] if at < len(keys) else default

    def __setitem__(self, row: int, pairs: Pairs) -> None:
        self._store(row, array("i", chain.from_iterable(pairs)))

    def __delitem__(self, row: int) -> None:
        if row not in self:
            raise KeyError(row)
        self[row] = ()

    def append(self, row: int, pair: Pair) -> None:
        start = self.pool[self.page(row >> PAGE_BITS) + (row & PAGE_MASK)]
        self._store(row, self.pool[start + 1 : start + 1 + 2 * self.pool[start]] + array("i", pair))

    def _store(self, row: int, numbers: array[int]) -> None:
        pool, slot = self.pool, self.page(row >> PAGE_BITS) + (row & PAGE_MASK)
        if start := pool[slot]:
            self.free[(pool[start] - 1).bit_length()].append(start)
            self.long_lists.pop(row, None)
        if count := len(numbers) // 2:
            free = self.free[bits := (count - 1).bit_length()]
            start = pool[slot] = free.pop() if free else self.grow(1 + (2 << bits))
            pool[start] = count
            pool[start + 1 : start + 1 + 2 * count] = numbers
            self.rows.add(row)
        else:
            pool[slot] = 0
            self.rows.discard(row)
            if not self.rows:
                self.clear()

    def page(self, number: int) -> int:
        """Returns the start of a page, which is created if it is missing."""
        pages = self.pages
        if number + 2 > len(pages):
            pages.frombytes(bytes(4 * (number + 2 - len(pages))))
        if not pages[number]:
            pages[number] = self.grow(1 << PAGE_BITS)
        return pages[number]

    def grow(self, count: int) -> int:
        """Appends zeros to the pool, and returns their start."""
        self.pool.frombytes(bytes(4 * count))
        return len(self.pool) - count

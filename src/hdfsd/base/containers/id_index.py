"""Core. An index of sequential ids whose memory follows the number of ids that are still in use.

New ids are consecutive, so they lie in pages, which are arrays with a slot for each id. Most files
are deleted sooner or later. A page that has become thin is therefore dissolved into `scattered`,
which is slower but has no gaps. An id is either in its page or in `scattered`.

An id takes 4 bytes in a page, and about 12 in `scattered`.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections.abc import Iterator, Sequence

from hdfsd.base.containers.sorted_ids import SortedIds

THIN_BITS = 3
"""A page is thin when less than an eighth of it is used. So an id costs at most 32 bytes."""
_MISSES_MAX = 32
"""The number of successive additions to the range of a missing page after which it is created."""
_ID_END = 1 << 63


class IdIndex:
    def __init__(self, page_bits: int, empty: int) -> None:
        """`empty` is the value of an unused id."""
        self.pages: dict[int, array[int]] = {}
        self.scattered = SortedIds()
        self._bits, self._mask, self._empty = page_bits, (1 << page_bits) - 1, empty
        self._empty_page = array("i", [empty]) * (1 << page_bits)
        self._used: dict[int, int] = {}
        self._used_min = 1 << (page_bits - THIN_BITS)
        self._filling: int | None = None
        """The number of the page that was created last. It stays even while it is thin."""
        self._emptying: int | None = None
        """The thin page of the latest deletion. It stays too, because a deleted tree empties it."""
        self._missed = (0, 0)
        """The missing page of the latest ids that `put` has scattered, and their number."""
        self.tables = self.pages, page_bits, empty, self.scattered.firsts, self.scattered.chunks
        """The parts that the extension reads (native/src/namenode/id_index.rs)."""

    def get(self, key: int) -> int:
        value = self.pages.get(key >> self._bits, self._empty_page)[key & self._mask]
        return self.scattered.get(key, value) if value == self._empty else value

    def put(self, key: int, value: int) -> None:
        """Adds a new id."""
        number = key >> self._bits
        if number in self.pages or self._deserves_page(number):
            self.extended_page(number, 1)[key & self._mask] = value
        else:
            self.scattered.add_all((key,), (value,))

    def _deserves_page(self, number: int) -> bool:
        """Returns whether a page is likely to fill. A page for the few consecutive blocks of one
        old file would only have to be dissolved again."""
        misses = self._missed[1] + 1 if self._missed[0] == number else 1
        self._missed = number, misses
        follows_dense_page = self._used.get(number - 1, 0) >= self._used_min
        return follows_dense_page or self._filling is None or misses >= _MISSES_MAX

    def extended_page(self, number: int, added: int) -> array[int]:
        """Returns a page, in which the caller must set `added` new ids before any other call."""
        page = self.pages.get(number)
        if page is None:
            former, self._filling = self._filling, number
            self._dissolve_if_thin(former)
            page = self.pages[number] = self._empty_page[:]
            self._used[number] = 0
        self._used[number] += added
        return page

    def delete(self, key: int) -> None:
        """Removes an id. Raises KeyError if it is not there."""
        number, slot = key >> self._bits, key & self._mask
        page = self.pages.get(number, self._empty_page)
        if page[slot] == self._empty:
            self.scattered.remove_all((key,))
            return
        page[slot] = self._empty
        self._count_deleted(number, 1)

    def delete_all(self, keys: Sequence[int]) -> None:
        """Works like `delete` for ascending ids."""
        start, mask, empty, others = 0, self._mask, self._empty, []
        while start < len(keys):
            number, count = keys[start] >> self._bits, 0
            end = bisect_left(keys, number + 1 << self._bits, start)
            page = self.pages.get(number, self._empty_page)
            for key in keys[start:end]:
                if page[key & mask] == empty:
                    others.append(key)
                else:
                    page[key & mask] = empty
                    count += 1
            if count:
                self._count_deleted(number, count)
            start = end
        self.scattered.remove_all(others)

    def _count_deleted(self, number: int, count: int) -> None:
        used = self._used[number] = self._used[number] - count
        if not used:
            self._dissolve(number)
        elif used < self._used_min and number != self._emptying:
            former, self._emptying = self._emptying, number
            self._dissolve_if_thin(former)

    def _dissolve_if_thin(self, number: int | None) -> None:
        if number in self._used and number != self._filling and self._used[number] < self._used_min:
            self._dissolve(number)

    def _dissolve(self, number: int) -> None:
        page, first, empty = self.pages.pop(number), number << self._bits, self._empty
        if self._used.pop(number):
            keys = [key for key, value in enumerate(page, first) if value != empty]
            self.scattered.add_all(keys, [page[key - first] for key in keys])

    def runs(self) -> Iterator[array[int]]:
        """Yields all values by ascending id, in arrays that may also contain the empty value."""
        end = -_ID_END
        for number, page in sorted(self.pages.items()):
            first, merged = number << self._bits, page[:]
            yield from (values for _, values in self.scattered.between(end, first))
            end = first + len(page)
            for keys, values in self.scattered.between(first, end):
                for key, value in zip(keys, values, strict=True):
                    merged[key - first] = value
            yield merged
        yield from (values for _, values in self.scattered.between(end, _ID_END))

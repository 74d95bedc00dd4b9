"""Data. A dict for millions of entries that grows without pauses.

When a plain dict is full, it moves all of its entries at once: 50 ms for 1.4 million, and as much
again for every other dict with the same keys. This dict is divided into pages, so it moves only a
few thousand entries at once.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, islice
from typing import overload

_PAGE_BITS = 12


class PagedDict[V]:
    """A mapping whose keys are integers close to one another, such as rows and ids. Iteration
    visits the pages in the order of their creation, and the entries of each page in turn."""

    __slots__ = ("_count", "_count_below", "_limit", "_pages")

    def __init__(self) -> None:
        self._pages: dict[int, dict[int, V]] = {}
        """The pages, by page number. No page is empty."""
        # Sparse ids have almost a page each, so counting must not visit the pages.
        self._count = self._count_below = 0
        self._limit = -(1 << 63)
        """The latest argument of `count_below`, whose result is kept up to date."""

    def __bool__(self) -> bool:
        return bool(self._pages)

    def __len__(self) -> int:
        return self._count

    def count_below(self, limit: int) -> int:
        """Counts the keys below `limit`, which has to be the first key of a page."""
        if limit != self._limit:
            self._limit, end = limit, limit >> _PAGE_BITS
            self._count_below = sum([len(page) for at, page in self._pages.items() if at < end])
        return self._count_below

    def _count_in_page(self, number: int, change: int) -> None:
        self._count += change
        if number < self._limit >> _PAGE_BITS:
            self._count_below += change

    def __iter__(self) -> Iterator[int]:
        return chain.from_iterable(self._pages.values())

    def __reversed__(self) -> Iterator[int]:
        return (key for page in reversed(self._pages.values()) for key in reversed(page))

    def __contains__(self, key: int) -> bool:
        page = self._pages.get(key >> _PAGE_BITS)
        return page is not None and key in page

    def __getitem__(self, key: int) -> V:
        return self._pages[key >> _PAGE_BITS][key]

    def __setitem__(self, key: int, value: V) -> None:
        page = self._pages.get(key >> _PAGE_BITS)
        if page is None:
            page = self._pages[key >> _PAGE_BITS] = {}
        if key not in page:
            self._count += 1
            if key < self._limit:
                self._count_below += 1
        page[key] = value

    def __delitem__(self, key: int) -> None:
        page = self._pages[key >> _PAGE_BITS]
        del page[key]
        self._count -= 1
        if key < self._limit:
            self._count_below -= 1
        if not page:
            del self._pages[key >> _PAGE_BITS]

    @overload
    def get(self, key: int) -> V | None: ...
    @overload
    def get(self, key: int, default: V) -> V: ...
    def get(self, key: int, default: V | None = None) -> V | None:
        page = self._pages.get(key >> _PAGE_BITS)
        return default if page is None else page.get(key, default)

    def get_all(self, keys: Sequence[int], default: V) -> list[V]:
        nothing: dict[int, V] = {}
        if not (pages := self._pages):
            return [default] * len(keys)
        return [pages.get(key >> _PAGE_BITS, nothing).get(key, default) for key in keys]

    def among(self, keys: Sequence[int]) -> set[int]:
        """Returns the keys that the dict has. It is fast for keys that are close to one another."""
        if not self._pages:
            return set()
        ordered = sorted(keys)
        found: set[int] = set()
        start = 0
        while start < len(ordered):
            number = ordered[start] >> _PAGE_BITS
            end = bisect_left(ordered, (number + 1) << _PAGE_BITS, start)
            if (page := self._pages.get(number)) is not None:
                found |= page.keys() & ordered[start:end]
            start = end
        return found

    def pop(self, key: int) -> V:
        value = self[key]
        del self[key]
        return value

    def discard(self, key: int) -> None:
        if self._pages and key in self:
            del self[key]

    def update(self, entries: Iterable[tuple[int, V]]) -> None:
        pages, limit, added, below = self._pages, self._limit, 0, 0
        for key, value in entries:
            page = pages.get(key >> _PAGE_BITS)
            if page is None:
                page = pages[key >> _PAGE_BITS] = {}
            if key not in page:
                added += 1
                if key < limit:
                    below += 1
            page[key] = value
        self._count += added
        self._count_below += below

    def discard_all(self, keys: Iterable[int]) -> None:
        pages = self._pages
        for key in keys if pages else ():
            if key in pages.get(key >> _PAGE_BITS, ()):
                del self[key]

    def take(self, limit: int) -> dict[int, V]:
        """Removes and returns the first entries."""
        taken: dict[int, V] = {}
        emptied, end = [], self._limit >> _PAGE_BITS
        for number, page in self._pages.items():
            if len(taken) + len(page) > limit:
                break
            taken |= page
            emptied.append(number)
            if number < end:
                self._count_below -= len(page)
        self._count -= len(taken)
        for number in emptied:
            del self._pages[number]
        for key in list(islice(self, limit - len(taken))):
            taken[key] = self.pop(key)
        return taken

    def detach(self) -> PagedDict[V]:
        """Moves all entries to a new dict in constant time, and returns that dict."""
        moved: PagedDict[V] = PagedDict()
        moved._pages, moved._count = self._pages, self._count
        self._pages, self._count, self._count_below = {}, 0, 0
        return moved

    def items(self) -> Iterator[tuple[int, V]]:
        for page in self._pages.values():
            yield from page.items()

    def values(self) -> Iterator[V]:
        for page in self._pages.values():
            yield from page.values()

    def last(self) -> int:
        """Returns the last key in the order of iteration. Raises KeyError if the dict is empty."""
        for page in reversed(self._pages.values()):
            return next(reversed(page))
        raise KeyError("empty")

    def copy(self) -> PagedDict[V]:
        copied: PagedDict[V] = PagedDict()
        copied._pages = {number: page.copy() for number, page in self._pages.items()}
        copied._count = self._count
        return copied

    def absorb(self, other: PagedDict[V]) -> None:
        """Takes over all entries of `other`, which is empty afterwards."""
        for number, page in other._pages.items():
            known = self._pages.get(number)
            if known is None:
                self._pages[number] = page
                self._count_in_page(number, len(page))
            else:
                before = len(known)
                known.update(page)
                self._count_in_page(number, len(known) - before)
        other._pages = {}
        other._count = other._count_below = 0

    def drop_page(self) -> None:
        """Removes the entries of one page, because freeing millions at once takes long. Raises
        KeyError if the dict is empty."""
        number, page = self._pages.popitem()
        self._count_in_page(number, -len(page))

    def clear(self) -> None:
        self._pages.clear()
        self._count = self._count_below = 0

"""Data. A dict for millions of entries that grows without pauses.

When a plain dict is full, it moves all of its entries at once: 50 ms for 1.4 million, and as much
again for every other dict with the same keys. This dict is divided into pages, so it moves only a
few thousand entries at once.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from typing import Generic, TypeVar, overload

V = TypeVar("V")

_PAGE_BITS = 12


class PagedDict(Generic[V]):
    """A mapping whose keys are integers close to one another, such as rows and ids. Iteration
    visits the pages in the order of their creation, and the entries of each page in turn."""

    __slots__ = ("_pages",)

    def __init__(self) -> None:
        self._pages: dict[int, dict[int, V]] = {}
        """The pages, by page number. No page is empty."""

    def __bool__(self) -> bool:
        return bool(self._pages)

    def __len__(self) -> int:
        return sum([len(page) for page in self._pages.values()])

    def count_below(self, limit: int) -> int:
        """Counts the keys below `limit`, which has to be the first key of a page."""
        return sum([len(page) for at, page in self._pages.items() if at < limit >> _PAGE_BITS])

    def __iter__(self) -> Iterator[int]:
        return chain.from_iterable(self._pages.values())

    def __contains__(self, key: int) -> bool:
        page = self._pages.get(key >> _PAGE_BITS)
        return page is not None and key in page

    def __getitem__(self, key: int) -> V:
        return self._pages[key >> _PAGE_BITS][key]

    def __setitem__(self, key: int, value: V) -> None:
        page = self._pages.get(key >> _PAGE_BITS)
        if page is None:
            page = self._pages[key >> _PAGE_BITS] = {}
        page[key] = value

    def __delitem__(self, key: int) -> None:
        page = self._pages[key >> _PAGE_BITS]
        del page[key]
        if not page:
            del self._pages[key >> _PAGE_BITS]

    @overload
    def get(self, key: int) -> V | None: ...
    @overload
    def get(self, key: int, default: V) -> V: ...
    def get(self, key: int, default: V | None = None) -> V | None:
        page = self._pages.get(key >> _PAGE_BITS)
        return default if page is None else page.get(key, default)

    def pop(self, key: int) -> V:
        value = self[key]
        del self[key]
        return value

    def discard(self, key: int) -> None:
        if key in self:
            del self[key]

    def items(self) -> Iterator[tuple[int, V]]:
        for page in self._pages.values():
            yield from page.items()

    def values(self) -> Iterator[V]:
        for page in self._pages.values():
            yield from page.values()

    def keys_while_changing(self) -> Iterator[int]:
        """Yields the keys to a caller that may add or remove entries between two keys. It copies
        one page at a time, and leaves out pages that are added meanwhile."""
        for page in list(self._pages.values()):
            yield from list(page)

    def last(self) -> int:
        """Returns the last key in the order of iteration. Raises KeyError if the dict is empty."""
        for page in reversed(self._pages.values()):
            return next(reversed(page))
        raise KeyError("empty")

    def copy(self) -> PagedDict[V]:
        copied: PagedDict[V] = PagedDict()
        copied._pages = {number: page.copy() for number, page in self._pages.items()}
        return copied

    def absorb(self, other: PagedDict[V]) -> None:
        """Takes over all entries of `other`, which is empty afterwards."""
        for number, page in other._pages.items():
            known = self._pages.get(number)
            if known is None:
                self._pages[number] = page
            else:
                known.update(page)
        other._pages = {}

    def drop_page(self) -> None:
        """Removes the entries of one page, because freeing millions at once takes long. Raises
        KeyError if the dict is empty."""
        self._pages.popitem()

    def clear(self) -> None:
        self._pages.clear()

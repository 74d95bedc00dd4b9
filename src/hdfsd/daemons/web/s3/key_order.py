"""Driver. Reads a directory in the order of S3, from any name on, without reading all of it.

The two orders differ in two ways. HDFS compares bytes as signed, so `aé` precedes `ab`. S3 sorts a
directory as its name with a slash, so `a-b` precedes `a/b`. But in both orders, all names with the
same beginning are neighbours. So if a page of HDFS has all names with some beginning, they are
simply sorted. If the names that begin with `a` need several pages, they are divided into groups
such as `aa` to `af`, `ag`, and `ah` to `az`, until each group fits into a page.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import NamedTuple

from hdfsd.daemons.web.s3.records import Status
from hdfsd.namenode.namespace.state.tables.children import name_order

Fetch = Callable[[bytes], Awaitable[tuple[list[Status], bool]]]
"""A function that returns the entries after a name, and whether more follow."""
PAGES_KEPT = 8
_SLASH = ord("/")


def _sort_key(row: Status) -> bytes:
    return row.path + b"/" if row.fileType == Status.IS_DIR else row.path


class _Page(NamedTuple):
    start: bytes
    """The place in the order of HDFS from which the page has all names."""
    rows: list[Status]
    places: list[bytes]
    is_last: bool


class _Span(NamedTuple):
    """The names that continue a beginning with a byte from `first` to `last`."""

    beginning: bytes
    first: int
    last: int


_Part = list[Status] | bytes | _Span
"""A group of names that is still to be yielded: entries that have been fetched, all names with one
beginning, or a span."""


class OrderedDirectory:
    def __init__(self, fetch: Fetch, start: bytes) -> None:
        """`start` is the first sort key that is wanted."""
        self._fetch, self._start = fetch, start
        self._pages: deque[_Page] = deque(maxlen=PAGES_KEPT)

    async def rows(self, beginning: bytes) -> AsyncIterator[Status]:
        """Yields the entries whose names have this beginning."""
        is_past = self._start[: len(beginning)] > beginning
        parts: list[_Part] = [] if is_past else [beginning]
        while parts:
            part = parts.pop()
            if isinstance(part, bytes):
                parts += reversed(await self._divide_beginning(part))
            elif isinstance(part, _Span):
                parts += reversed(await self._divide_span(part))
            else:
                part.sort(key=_sort_key)
                for row in part[bisect_left(part, self._start, key=_sort_key) :]:
                    yield row

    async def _divide_beginning(self, beginning: bytes) -> list[_Part]:
        rows, is_all = await self._between(beginning, beginning)
        if is_all:
            return [rows]
        exact = rows[:1] if rows[0].path == beginning else []
        is_directory = any(row.fileType == Status.IS_DIR for row in exact)
        rest = self._start[len(beginning) :] if self._start.startswith(beginning) else b""
        # A directory sorts between the first two spans. HDFS has the third one before the others.
        low, middle, high = (
            _Span(beginning, max(first, rest[0] if rest else 0), last)
            for first, last in ((0, _SLASH - 1), (_SLASH + 1, 0x7F), (0x80, 0xFF))
        )
        return [low, exact, middle, high] if is_directory else [exact, low, middle, high]

    async def _divide_span(self, span: _Span) -> list[_Part]:
        beginning, first, last = span
        if first > last:
            return []
        rows, is_all = await self._between(beginning + bytes([first]), beginning + bytes([last]))
        if is_all:
            return [rows]
        cut = rows[-1].path[: len(beginning) + 1]
        whole = bisect_left(rows, cut[-1], key=lambda row: row.path[len(beginning)])
        return [rows[:whole], cut, _Span(beginning, cut[-1] + 1, last)]

    async def _between(self, first: bytes, last: bytes) -> tuple[list[Status], bool]:
        """Returns the first page of the entries from the name `first` to the names that begin with
        `last`, and whether it has all of them. An incomplete result is never empty."""
        page = await self._page_from(first)
        begin = bisect_left(page.places, name_order(first))
        end = bisect_right(page.places, name_order(last), key=lambda place: place[: len(last)])
        return page.rows[begin:end], page.is_last or end < len(page.rows)

    async def _page_from(self, name: bytes) -> _Page:
        place = name_order(name)
        for page in self._pages:
            if page.start <= place and (page.is_last or place <= page.places[-1]):
                return page
        rows, has_more = await self._fetch(_shortly_before(name))
        while has_more and name_order(rows[-1].path) < place:
            rows, has_more = await self._fetch(rows[-1].path)
        page = _Page(place, rows, [name_order(row.path) for row in rows], not has_more)
        self._pages.appendleft(page)
        return page


def _shortly_before(name: bytes) -> bytes:
    """Returns a name that precedes this one in HDFS, with hardly any name between them. As
    signed bytes, 0x80 is the lowest and 0x7F is the highest."""
    if not name or name[-1] == 0x80:
        return name[:-1]
    return name[:-1] + bytes([(name[-1] - 1) % 256]) + b"\x7f" * 4

"""Core. A map from scattered 64-bit ids to 32-bit values, with about 12 bytes for each entry."""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence

CHUNK_IDS = 1024
"""The length of a new chunk. A chunk is split at twice this length, which bounds an insertion."""
RUN_IDS_MIN = 64
"""The fewest added ids that get chunks of their own."""


class SortedIds:
    """The entries lie in sorted arrays, which are called chunks. No chunk is empty."""

    def __init__(self) -> None:
        self._firsts: list[int] = []
        self._chunks: list[tuple[array[int], array[int]]] = []

    def get(self, key: int, default: int) -> int:
        if number := bisect_right(self._firsts, key):
            ids, values = self._chunks[number - 1]
            at = bisect_right(ids, key) - 1
            if ids[at] == key:
                return values[at]
        return default

    def add_all(self, keys: Sequence[int], values: Sequence[int]) -> None:
        """Adds ids that are new and ascending."""
        is_behind = not self._chunks or (
            len(keys) >= RUN_IDS_MIN and keys[0] > self._chunks[-1][0][-1]
        )
        if not is_behind:
            for key, value in zip(keys, values, strict=True):
                self._insert(key, value)
            return
        for start in range(0, len(keys), CHUNK_IDS):
            part = slice(start, start + CHUNK_IDS)
            self._firsts.append(keys[start])
            self._chunks.append((array("q", keys[part]), array("i", values[part])))

    def _insert(self, key: int, value: int) -> None:
        number = max(0, bisect_right(self._firsts, key) - 1)
        ids, values = self._chunks[number]
        at = bisect_left(ids, key)
        ids.insert(at, key)
        values.insert(at, value)
        self._firsts[number] = ids[0]
        if len(ids) >= 2 * CHUNK_IDS:
            self._firsts.insert(number + 1, ids[CHUNK_IDS])
            self._chunks.insert(number + 1, (ids[CHUNK_IDS:], values[CHUNK_IDS:]))
            self._chunks[number] = ids[:CHUNK_IDS], values[:CHUNK_IDS]

    def remove(self, key: int) -> None:
        """Removes an id. Raises KeyError if it is not there."""
        if (number := bisect_right(self._firsts, key) - 1) < 0:
            raise KeyError(key)
        ids, values = self._chunks[number]
        if ids[at := bisect_right(ids, key) - 1] != key:
            raise KeyError(key)
        del ids[at], values[at]
        if not ids:
            del self._firsts[number], self._chunks[number]
            return
        self._firsts[number] = ids[0]
        if len(ids).bit_count() == 1:  # An array keeps its memory when single items are deleted.
            self._chunks[number] = ids[:], values[:]

    def between(self, start: int, end: int) -> Iterator[tuple[array[int], array[int]]]:
        """Yields the ids from `start` up to, but without, `end`, with their values, in runs."""
        first = max(0, bisect_right(self._firsts, start) - 1)
        for ids, values in self._chunks[first : bisect_left(self._firsts, end)]:
            part = slice(bisect_left(ids, start), bisect_left(ids, end))
            if part.start < part.stop:
                yield ids[part], values[part]

"""Data. A dict for millions of entries that keeps their order and grows without long pauses.

A full dict moves all of its entries at once. This one is a chain of dicts of a limited size.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import chain
from typing import TypeVar

K = TypeVar("K")
V = TypeVar("V")

PART_ENTRIES = 300_000
"""The size at which a new part begins. Parts are large, because a look-up may visit each."""


class LongQueue(Mapping[K, V]):
    """A mapping in the order of insertion. Callers add only keys that it does not have."""

    def __init__(self) -> None:
        self._parts: list[dict[K, V]] = []

    def __len__(self) -> int:
        return sum(map(len, self._parts))

    def __iter__(self) -> Iterator[K]:
        return chain.from_iterable(self._parts)

    def __contains__(self, key: object) -> bool:
        return bool(self._parts) and any(key in part for part in self._parts)

    def __getitem__(self, key: K) -> V:
        return self._part_with(key)[key]

    def __setitem__(self, key: K, value: V) -> None:
        self._last_part()[key] = value

    def update(self, entries: Iterable[tuple[K, V]]) -> None:
        self._last_part().update(entries)

    def pop(self, key: K) -> V:
        part = self._part_with(key)
        value = part.pop(key)
        if not part:
            self._parts.remove(part)
        return value

    def remove_all(self, keys: Iterable[K]) -> None:
        left = set(keys)
        for part in self._parts:
            found = part.keys() & left
            left -= found
            for key in found:
                del part[key]
        self._parts = list(filter(None, self._parts))

    def clear(self) -> list[dict[K, V]]:
        """Removes all entries, and returns them in parts that the caller may free in steps."""
        parts, self._parts = self._parts, []
        return parts

    def _part_with(self, key: K) -> dict[K, V]:
        for part in self._parts:
            if key in part:
                return part
        raise KeyError(key)

    def _last_part(self) -> dict[K, V]:
        if not self._parts or len(self._parts[-1]) >= PART_ENTRIES:
            self._parts.append({})
        return self._parts[-1]

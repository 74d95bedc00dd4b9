"""Core. Numbers about every inode of an image, in 8 bytes each.

The offline viewers handle images of any size, so what they must remember is in columns: in memory,
or in files if the caller supplies a class for that.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Sequence
from typing import Protocol

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.config.sizes import ORDINARY, Sizes

type Numbers = NDArray[np.uint64]


class Column(Protocol):
    def extend(self, numbers: array[int]) -> None: ...

    def finish(self) -> Numbers:
        """Returns all numbers, which can be changed in place. Nothing is added afterwards."""
        ...


type MakeColumn = Callable[[], Column]


class MemoryColumn:
    def __init__(self) -> None:
        self._numbers = array("Q")

    def extend(self, numbers: array[int]) -> None:
        self._numbers.extend(numbers)

    def finish(self) -> Numbers:
        return np.frombuffer(self._numbers, dtype=np.uint64)


class Table:
    """A sorted column of keys, with a value for each."""

    def __init__(self, make: MakeColumn, sizes: Sizes = ORDINARY) -> None:
        self._waiting_max = sizes.viewer_numbers
        self._columns = make(), make()
        self._waiting = array("Q"), array("Q")
        self.keys: Numbers
        self.values: Numbers

    def add(self, key: int, value: int) -> None:
        keys, values = self._waiting
        keys.append(key)
        values.append(value)
        if len(keys) >= self._waiting_max:
            self._flush()

    def add_all(self, keys: Sequence[int], value: int) -> None:
        """Adds the same value for several keys."""
        self._waiting[0].extend(keys)
        self._waiting[1].extend([value] * len(keys))
        if len(self._waiting[0]) >= self._waiting_max:
            self._flush()

    def finish(self) -> None:
        """Sorts the rows; they can be looked up from now on."""
        self._flush()
        self.keys, self.values = (column.finish() for column in self._columns)
        if len(self.keys) and not (self.keys[1:] > self.keys[:-1]).all():
            order = np.argsort(self.keys, kind="stable")
            self.keys[:] = self.keys[order]
            self.values[:] = self.values[order]

    def find(self, key: int) -> int | None:
        """Returns the value of a key, the first one if it was added several times."""
        at = int(self.keys.searchsorted(np.uint64(key)))
        if at == len(self.keys) or self.keys[at] != key:
            return None
        return int(self.values[at])

    def find_all(self, keys: Sequence[int] | Numbers) -> list[int]:
        """Returns the value of each key, with 0 for missing keys."""
        wanted, values = np.asarray(keys, dtype=np.uint64), np.zeros(len(keys), np.uint64)
        at = self.keys.searchsorted(wanted)
        inside = np.flatnonzero(at < len(self))
        at = at[inside]
        values[inside] = np.where(self.keys[at] == wanted[inside], self.values[at], 0)
        found: list[int] = values.tolist()
        return found

    def __len__(self) -> int:
        return len(self.keys)

    def _flush(self) -> None:
        for column, waiting in zip(self._columns, self._waiting, strict=True):
            column.extend(waiting)
            del waiting[:]

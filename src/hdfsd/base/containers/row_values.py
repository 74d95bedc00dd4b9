"""Core. A column of optional objects that has the interface of a dict by row.

A row takes 8 bytes, where an entry of a dict takes about 70. The column ends at the highest row
that ever had a value, so a feature that nobody uses costs nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, MutableMapping
from itertools import compress, count, repeat
from typing import Any, TypeVar, overload

V = TypeVar("V")
D = TypeVar("D")


class RowValues(MutableMapping[int, V]):
    """A mapping whose values are never empty. `len` and iteration visit all rows."""

    __slots__ = ("slots",)

    def __init__(self) -> None:
        self.slots: list[Any] = []
        """The value of each row, or None. The extension reads and changes this list too."""

    def __bool__(self) -> bool:
        """Returns False if no row ever had a value."""
        return bool(self.slots)

    def __len__(self) -> int:
        return len(self.slots) - self.slots.count(None)

    def __iter__(self) -> Iterator[int]:
        return compress(count(), self.slots)

    def __contains__(self, row: Any) -> bool:
        return 0 <= row < len(self.slots) and self.slots[row] is not None

    @overload
    def get(self, row: int, /) -> V | None: ...
    @overload
    def get(self, row: int, /, default: V | D) -> V | D: ...
    def get(self, row: int, /, default: Any = None) -> Any:
        return (self.slots[row] or default) if 0 <= row < len(self.slots) else default

    def __getitem__(self, row: int) -> V:
        if (value := self.get(row)) is None:
            raise KeyError(row)
        return value

    def __setitem__(self, row: int, value: V) -> None:
        if row >= len(self.slots):
            self.extend_to(row + 1)
        self.slots[row] = value or None

    def __delitem__(self, row: int) -> None:
        if row not in self:
            raise KeyError(row)
        self.slots[row] = None

    def discard(self, row: int) -> None:
        if row < len(self.slots):
            self.slots[row] = None

    def copy_row(self, row: int, to: int) -> None:
        """Lets an empty row share the value of another row, if that has one."""
        if row in self:
            RowValues.__setitem__(self, to, self.slots[row])

    def extend_to(self, length: int) -> None:
        self.slots.extend(repeat(None, length - len(self.slots)))

    def among(self, rows: Iterable[int]) -> list[int]:
        """Returns those of the rows that have a value."""
        slots, end = self.slots, len(self.slots)
        return [row for row in rows if row < end and slots[row]] if end else []

    def slots_of(self, rows: Iterable[int]) -> list[Any]:
        slots, end = self.slots, len(self.slots)
        return [slots[row] if row < end else None for row in rows]


class PackedRowValues(RowValues[V]):
    """A column whose slots hold the values in a smaller form."""

    __slots__ = ("_pack", "_unpack")

    def __init__(self, pack: Callable[[V], Any], unpack: Callable[[Any], V]) -> None:
        super().__init__()
        self._pack, self._unpack = pack, unpack

    @overload
    def get(self, row: int, /) -> V | None: ...
    @overload
    def get(self, row: int, /, default: V | D) -> V | D: ...
    def get(self, row: int, /, default: Any = None) -> Any:
        slots = self.slots
        return self._unpack(slots[row]) if 0 <= row < len(slots) and slots[row] else default

    def __setitem__(self, row: int, value: V) -> None:
        super().__setitem__(row, self._pack(value))

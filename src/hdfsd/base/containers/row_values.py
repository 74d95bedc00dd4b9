"""Core. A column of optional objects that has the interface of a dict by row.

A row takes 8 bytes, where an entry of a dict takes about 70. The column consists of pages, which
are created for their first value. So a rare feature costs little, and growth causes no pause.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, MutableMapping, Sequence
from itertools import chain, compress, count, repeat
from typing import Any, overload

_PAGE_BITS = 10
_MASK = (1 << _PAGE_BITS) - 1
_EMPTY_PAGE: Any = (None,) * (1 << _PAGE_BITS)


class RowValues[V](MutableMapping[int, V]):
    """A mapping whose values are never empty. `len` and iteration visit all rows."""

    __slots__ = ("pages",)

    def __init__(self) -> None:
        self.pages: list[list[Any]] = []
        """Each row's slot has its value or None. The extension reads the pages too."""

    def __bool__(self) -> bool:
        """Returns False if no row ever had a value."""
        return bool(self.pages)

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __iter__(self) -> Iterator[int]:
        return compress(count(), chain.from_iterable(self.pages))

    def __contains__(self, row: Any) -> bool:
        pages, number = self.pages, row >> _PAGE_BITS
        return 0 <= number < len(pages) and pages[number][row & _MASK] is not None

    @overload
    def get(self, row: int, /) -> V | None: ...
    @overload
    def get[D](self, row: int, /, default: V | D) -> V | D: ...
    def get(self, row: int, /, default: Any = None) -> Any:
        pages, number = self.pages, row >> _PAGE_BITS
        return (pages[number][row & _MASK] or default) if 0 <= number < len(pages) else default

    def __getitem__(self, row: int) -> V:
        if (value := self.get(row)) is None:
            raise KeyError(row)
        return value

    def __setitem__(self, row: int, value: V) -> None:
        self.set_slot(row, value or None)

    def __delitem__(self, row: int) -> None:
        if row not in self:
            raise KeyError(row)
        self.set_slot(row, None)

    def discard(self, row: int) -> None:
        pages, number = self.pages, row >> _PAGE_BITS
        if number < len(pages) and pages[number] is not _EMPTY_PAGE:
            pages[number][row & _MASK] = None

    def discard_all(self, rows: Iterable[int]) -> None:
        pages, end = self.pages, len(self.pages) << _PAGE_BITS
        for row in rows if end else ():
            if row < end and (page := pages[row >> _PAGE_BITS]) is not _EMPTY_PAGE:
                page[row & _MASK] = None

    def copy_row(self, row: int, to: int) -> None:
        """Lets an empty row share the value of another row, if that has one."""
        if row in self:
            self.set_slot(to, self.pages[row >> _PAGE_BITS][row & _MASK])

    def among(self, rows: Sequence[int]) -> list[int]:
        """Returns those of the rows that have a value."""
        return list(compress(rows, self.slots_of(rows))) if self.pages else []

    def slots_of(self, rows: Iterable[int]) -> list[Any]:
        pages, end = self.pages, len(self.pages) << _PAGE_BITS
        return [pages[row >> _PAGE_BITS][row & _MASK] if row < end else None for row in rows]

    def set_slot(self, row: int, slot: Any) -> None:
        pages, number = self.pages, row >> _PAGE_BITS
        if number >= len(pages) or pages[number] is _EMPTY_PAGE:
            pages.extend(repeat(_EMPTY_PAGE, number + 1 - len(pages)))
            pages[number] = list(_EMPTY_PAGE)
        pages[number][row & _MASK] = slot

    def fill_slots(self, first: int, slots: list[Any]) -> None:
        """Sets the slots of consecutive rows that have no values yet."""
        for start in range(first & ~_MASK, first + len(slots), _MASK + 1):
            row = max(start, first)
            if any(part := slots[row - first : start + _MASK + 1 - first]):
                self.set_slot(row, None)  # This creates the page.
                self.pages[row >> _PAGE_BITS][row - start : row - start + len(part)] = part


class PackedRowValues[V](RowValues[V]):
    """A column whose slots hold the values in a smaller form."""

    __slots__ = ("_pack", "_unpack")

    def __init__(self, pack: Callable[[V], Any], unpack: Callable[[Any], V]) -> None:
        super().__init__()
        self._pack, self._unpack = pack, unpack

    @overload
    def get(self, row: int, /) -> V | None: ...
    @overload
    def get[D](self, row: int, /, default: V | D) -> V | D: ...
    def get(self, row: int, /, default: Any = None) -> Any:
        slot = RowValues.get(self, row)
        return default if slot is None else self._unpack(slot)

    def __setitem__(self, row: int, value: V) -> None:
        super().__setitem__(row, self._pack(value))

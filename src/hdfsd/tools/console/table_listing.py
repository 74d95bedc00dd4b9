"""Core. Tables as Hadoop's administration tools print them (tools.TableListing)."""

from __future__ import annotations

from collections.abc import Sequence


class TableListing:
    def __init__(self, *titles: str, right: Sequence[str] = ()) -> None:
        """Starts a table. `right` names the columns that are aligned to the right."""
        self._rows: list[Sequence[str]] = [titles]
        self._right = [title in right for title in titles]

    def add(self, *cells: str) -> None:
        self._rows.append(cells)

    @property
    def row_count(self) -> int:
        """Returns the number of rows below the titles."""
        return len(self._rows) - 1

    def __str__(self) -> str:
        """Formats the table. Each column is one character wider than its longest cell."""
        widths = [max(map(len, column)) + 1 for column in zip(*self._rows, strict=True)]
        return "".join(f"{self._line(row, widths)}\n" for row in self._rows)

    def _line(self, row: Sequence[str], widths: Sequence[int]) -> str:
        cells = zip(row, widths, self._right, strict=True)
        return " ".join(
            cell.rjust(width) if right else cell.ljust(width) for cell, width, right in cells
        )

"""Core. The names of all inodes, by row.

Without the extension the column is a list, in which a name takes about 50 bytes beyond its length.
The extension packs the names, and stores the common part of numbered names once.
"""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base import native

type NameColumn = list[bytes] | native.extension.Names


def new_names() -> NameColumn:
    return native.extension.Names() if native.AVAILABLE else []


def names_of(names: NameColumn, rows: Sequence[int]) -> list[bytes]:
    return list(map(names.__getitem__, rows)) if isinstance(names, list) else names.take(rows)


def copy_names(names: NameColumn, rows: Sequence[int], to: Sequence[int]) -> None:
    """Gives the rows `to` the names of `rows`. Each pair shares the memory of its name."""
    if isinstance(names, list):
        for row, target in zip(rows, to, strict=True):
            names[target] = names[row]
    else:
        names.copy_rows(rows, to)

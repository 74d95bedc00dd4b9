"""Adapter. Prints the tables of `hdfsd snapshots`."""

from __future__ import annotations

from collections.abc import Iterable

from hdfsd.base.control_characters import one_line


def print_columns(rows: Iterable[Iterable[str]]) -> None:
    """Prints each row on one line, with its cells aligned to the left."""
    lines = [list(map(one_line, row)) for row in rows]
    widths = [max(map(len, column)) for column in zip(*lines)]
    for line in lines:
        print("  ".join(map(str.ljust, line, widths)).rstrip())

"""Core. Reads many rows of a packed column at once."""

from __future__ import annotations

from array import array
from itertools import compress

_NUMPY_FROM = 64
"""The number of rows from which numpy is faster than a loop."""


def values_at(column: array[int], rows: array[int]) -> array[int]:
    if len(rows) < _NUMPY_FROM:
        return array(column.typecode, [column[row] for row in rows])
    import numpy as np

    return array(column.typecode, np.asarray(column).take(np.asarray(rows)).tobytes())


def are_alike(values: array[int]) -> bool:
    return values[1:] == values[:-1]


def divided(column: array[int], rows: array[int], value: int) -> tuple[array[int], array[int]]:
    """Returns the rows that have this value in a column of single bytes, and the other rows."""
    values = values_at(column, rows).tobytes()
    if not (count := values.count(value)):
        return rows[:0], rows
    if count == len(rows):
        return rows, rows[:0]
    if len(rows) < _NUMPY_FROM:
        found = compress(rows, [one == value for one in values])
        others = compress(rows, [one != value for one in values])
        return array(rows.typecode, found), array(rows.typecode, others)
    import numpy as np

    has, view = np.frombuffer(values, np.uint8) == value, np.asarray(rows)
    return array(rows.typecode, view[has].tobytes()), array(rows.typecode, view[~has].tobytes())

"""Core. Reads many rows of a packed column at once."""

from __future__ import annotations

from array import array
from itertools import compress


def values_at(column: array[int], rows: array[int], numpy_from: int = 0) -> array[int]:
    """Returns the values of these rows. It uses numpy for at least `numpy_from` rows."""
    if len(rows) < numpy_from:
        return array(column.typecode, [column[row] for row in rows])
    import numpy as np

    return array(column.typecode, np.asarray(column).take(np.asarray(rows)).tobytes())


def divided(
    column: array[int], rows: array[int], value: int, numpy_from: int = 0
) -> tuple[array[int], array[int]]:
    """Returns the rows that have this value in a column of single bytes, and the other rows."""
    values = values_at(column, rows, numpy_from).tobytes()
    if not (count := values.count(value)):
        return rows[:0], rows
    if count == len(rows):
        return rows, rows[:0]
    if len(rows) < numpy_from:
        found = compress(rows, [one == value for one in values])
        others = compress(rows, [one != value for one in values])
        return array(rows.typecode, found), array(rows.typecode, others)
    import numpy as np

    has, view = np.frombuffer(values, np.uint8) == value, np.asarray(rows)
    return array(rows.typecode, view[has].tobytes()), array(rows.typecode, view[~has].tobytes())

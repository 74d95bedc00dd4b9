"""Core. Reads and changes many rows of a `RowPairs`, or of bitmaps, at once. It imports numpy."""

from __future__ import annotations

from array import array
from collections.abc import Iterator

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from hdfsd.base.containers.row_pairs import PAGE_BITS, PAGE_MASK, RowPairs

Integers = NDArray[np.int64]


def bitmap(rows: Integers) -> BitMap:
    return BitMap(array("I", rows.astype(np.uint32).tobytes()))


def grouped(keys: Integers, rows: Integers) -> Iterator[tuple[int, list[int]]]:
    """Yields each key with the rows that have it."""
    if len(keys):
        order = keys.argsort(kind="stable")
        keys, listed = keys[order], rows[order].tolist()
        starts = [0, *(np.flatnonzero(keys[1:] != keys[:-1]) + 1).tolist()]
        for key, start, end in zip(keys[starts].tolist(), starts, [*starts[1:], len(keys)]):
            yield key, listed[start:end]


def add_to_sets(sets: dict[int, BitMap], keys: Integers, rows: Integers) -> None:
    """Adds each row to the set of its key."""
    for key, group in grouped(keys, rows):
        if key in sets:
            sets[key].update(group)
        else:
            sets[key] = BitMap(group)


def _slots(table: RowPairs, rows: Integers) -> Integers:
    pages: NDArray[np.int32] = np.asarray(table.pages).take(rows >> PAGE_BITS, mode="clip")
    slots: Integers = pages + (rows & PAGE_MASK)
    return slots


def _read(table: RowPairs, positions: Integers) -> Integers:
    return np.asarray(np.asarray(table.pool).take(positions), np.int64)


def _positions(starts: Integers, counts: Integers) -> Integers:
    shifts = (starts + 1 - 2 * (counts.cumsum() - counts)).repeat(counts)
    return shifts + np.arange(0, 2 * len(shifts), 2)


def pair_counts(table: RowPairs, rows: Integers) -> Integers:
    return _read(table, _read(table, _slots(table, rows)))


def last_values(table: RowPairs, rows: Integers) -> Integers:
    """Returns the second number of each row's last pair, or the row itself if it has none."""
    starts = _read(table, _slots(table, rows))
    return np.where(starts, _read(table, starts + 2 * _read(table, starts)), rows)


def pairs_of(table: RowPairs, rows: Integers) -> tuple[Integers, Integers, Integers]:
    """Returns the number of pairs of each row, and the first and second numbers of all in order."""
    starts = _read(table, _slots(table, rows))
    counts = _read(table, starts)
    positions = _positions(starts, counts)
    return counts, _read(table, positions), _read(table, positions + 1)


def set_pairs(
    table: RowPairs, rows: Integers, counts: Integers, keys: Integers, values: Integers
) -> None:
    """Replaces the lists of distinct rows. The arguments have the form that `pairs_of` returns."""
    for number in sorted(set((rows >> PAGE_BITS).tolist())):
        table.page(number)
    slots = _slots(table, rows)
    old = _read(table, slots)
    for bits, chosen in _by_capacity(_read(table, old)):
        table.free[bits].frombytes(old[chosen].astype(np.int32).tobytes())
    starts = np.zeros(len(rows), np.int64)
    for bits, chosen in _by_capacity(counts):
        free, size = table.free[bits], 1 + (2 << bits)
        reused, added = free[-len(chosen) :], max(0, len(chosen) - len(free))
        del free[-len(chosen) :]
        starts[chosen] = np.append(reused, table.grow(added * size) + size * np.arange(added))
    pool, positions = np.asarray(table.pool), _positions(starts, counts)
    pool[slots], pool[starts], pool[positions], pool[positions + 1] = starts, counts, keys, values
    table.rows -= bitmap(rows[counts == 0])
    table.rows |= bitmap(rows[counts > 0])
    table.long_lists.clear()
    if not table:
        table.clear()


def _by_capacity(counts: Integers) -> list[tuple[int, Integers]]:
    bits = np.where(counts, np.frexp(counts - 1)[1], -1)
    return [(one, np.flatnonzero(bits == one)) for one in sorted(set(bits.tolist()) - {-1})]

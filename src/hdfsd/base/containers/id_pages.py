"""Core. Sets the rows of many ids at once in an index that consists of pages. It imports numpy."""

from __future__ import annotations

from array import array
from collections.abc import Callable
from itertools import compress, pairwise

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.containers.id_index import THIN_BITS
from hdfsd.base.containers.sorted_ids import SortedIds


def set_rows(
    ids: NDArray[np.int64],
    rows: NDArray[np.int32],
    page_bits: int,
    find: Callable[[int], array[int] | None],
    extend: Callable[[int, int], array[int]],
    empty: int,
    *,
    scattered: SortedIds | None = None,
) -> bool:
    """Stores the row of each id. Returns False, without any change, if an id already has a row or
    occurs twice.

    `find(number)` returns a page or None. `extend(number, count)` returns the page to which `count`
    ids are about to be added. With `scattered`, the ids of pages that would be thin go there.
    """
    if not (ids[1:] > ids[:-1]).all():
        order = np.argsort(ids)
        ids, rows = ids[order], rows[order]
        if not (ids[1:] > ids[:-1]).all():
            return False
    numbers = ids >> page_bits
    slots = ids & ((1 << page_bits) - 1)
    bounds = [*np.flatnonzero(np.diff(numbers, prepend=-1)).tolist(), len(ids)]
    parts = [(int(numbers[start]), slice(start, end)) for start, end in pairwise(bounds)]
    for number, part in parts:
        page = find(number)
        if page is not None and (np.frombuffer(page, np.int32)[slots[part]] != empty).any():
            return False
    if scattered is not None and len(ids):
        if _has_any(scattered, ids, empty):
            return False
        counts = np.diff(bounds)
        is_thin = counts < 1 << (page_bits - THIN_BITS)
        chosen = np.repeat(is_thin, counts)
        scattered.add_all(ids[chosen].tolist(), rows[chosen].tolist())
        parts = list(compress(parts, ~is_thin))
    for number, part in parts:
        page = extend(number, part.stop - part.start)
        np.frombuffer(page, np.int32)[slots[part]] = rows[part]
    return True


def _has_any(scattered: SortedIds, ascending: NDArray[np.int64], empty: int) -> bool:
    overlaps = any(scattered.between(int(ascending[0]), int(ascending[-1]) + 1))
    return overlaps and any(scattered.get(key, empty) != empty for key in ascending.tolist())

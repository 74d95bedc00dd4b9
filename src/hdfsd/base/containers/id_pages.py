"""Core. Sets the rows of many ids at once in an index that consists of pages. It imports numpy."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterator
from itertools import chain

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
    starts = np.flatnonzero(np.diff(numbers, prepend=-1))
    counts = np.diff(starts, append=len(ids))

    def parts(chosen: NDArray[np.bool_]) -> Iterator[tuple[int, slice]]:
        for start, count in zip(starts[chosen].tolist(), counts[chosen].tolist(), strict=True):
            yield int(numbers[start]), slice(start, start + count)

    has_page = np.fromiter(map(bool, map(find, numbers[starts].tolist())), np.bool_)
    for number, part in parts(has_page):
        if (np.asarray(find(number))[slots[part]] != empty).any():
            return False
    is_thin = np.zeros(len(starts), np.bool_)
    if scattered is not None:
        if scattered.has_any(array("q", ids.tobytes())):
            return False
        is_thin = ~has_page & (counts < 1 << (page_bits - THIN_BITS))
        alone = np.repeat(is_thin, counts)
        scattered.add_all(array("q", ids[alone].tobytes()), array("i", rows[alone].tobytes()))
    # A new page may dissolve an old one, so the old pages are filled first.
    for number, part in chain(parts(has_page), parts(~has_page & ~is_thin)):
        page = extend(number, part.stop - part.start)
        np.frombuffer(page, np.int32)[slots[part]] = rows[part]
    return True

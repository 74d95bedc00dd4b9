from __future__ import annotations

from itertools import pairwise

from hdfsd.base.containers.garbage import Garbage
from hdfsd.base.containers.paged_dict import PagedDict

STEP_ENTRIES = 10_000


def test_large_tables_are_freed_in_steps():
    paged, listed, garbage = PagedDict(), [None] * 5 * STEP_ENTRIES, Garbage()
    paged.update(enumerate(listed))
    garbage.add([paged, {1}, PagedDict(), listed])
    left = [10 * STEP_ENTRIES, *(len(paged) + len(listed) for _ in garbage.free(STEP_ENTRIES)), 0]
    assert len(paged) + len(listed) == 0
    assert max(before - after for before, after in pairwise(left)) < 2 * STEP_ENTRIES

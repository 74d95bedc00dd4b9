"""An index of ids answers as a dict does, and its memory follows the number of its ids."""

from __future__ import annotations

import gc
import random
import tracemalloc
from collections.abc import Sequence

import numpy as np
import pytest

from hdfsd.base import native
from hdfsd.base.containers.id_index import IdIndex
from hdfsd.base.containers.id_pages import set_rows

FIRST, KEPT = 5_000_000_000, 2_000


def load(index: IdIndex, bits: int, keys: Sequence[int]) -> bool:
    ids = np.array(keys, np.int64)
    rows, pages = (ids - FIRST).astype(np.int32), index.pages
    return set_rows(ids, rows, bits, pages.get, index.extended_page, -1, scattered=index.scattered)


@pytest.mark.parametrize("seed", range(5))
def test_random_changes(seed: int) -> None:
    dice, index, model, keys = random.Random(seed), IdIndex(5, -1), set(), range(FIRST, FIRST + 300)
    for _ in range(150):
        chosen = keys[dice.randrange(300) :: dice.choice((1, 1, 13))][: dice.randrange(1, 50)]
        match dice.randrange(4):
            case 0:
                for key in (key for key in chosen if key not in model):
                    index.put(key, key - FIRST)
                model.update(chosen)
            case 1:
                is_new = model.isdisjoint(chosen)
                assert load(index, 5, chosen) == is_new
                model.update(chosen if is_new else ())
            case 2:
                index.delete_all(sorted(model.intersection(chosen)))
                model.difference_update(chosen)
            case _:
                for key in model.intersection(chosen):
                    index.delete(key)
                model.difference_update(chosen)
        assert list(map(index.get, keys)) == [key - FIRST if key in model else -1 for key in keys]
        assert [FIRST + row for run in index.runs() for row in run if row >= 0] == sorted(model)


@pytest.mark.usefixtures("extension")
@pytest.mark.parametrize("count", [0, 1, 2, 5000])
def test_the_extension_finds_unevenly_spread_ids(count: int) -> None:
    dice, index = random.Random(count), IdIndex(5, -1)
    keys = sorted({FIRST + int(dice.random() ** 6 * 2**30) for _ in range(count)})
    assert load(index, 5, keys)
    asked = [0, 2**63, 2**64 - 1, *(key + step for key in keys for step in (-1, 0, 1))]
    found = np.frombuffer(native.extension.find_ids(index, asked), np.int32)
    assert found.tolist() == list(map(index.get, asked))


def test_only_long_runs_of_ids_get_pages() -> None:
    index = IdIndex(10, -1)
    for file in range(100):
        for block in range(3):
            index.put(10_000 * file + block, 1)
    assert list(index.pages) == [0]
    for key in range(1 << 20, (1 << 20) + 2048):
        index.put(key, 1)
    assert [page.count(1) for page in index.pages.values()] == [993, 1024]


def test_deletions_in_order_scatter_no_ids() -> None:
    index, keys = IdIndex(5, -1), range(FIRST, FIRST + 128)
    load(index, 5, keys)
    for key in keys:
        index.delete(key)
        assert not index.scattered.chunks
    assert not index.pages


def from_an_image(index: IdIndex) -> None:
    load(index, 10, range(FIRST, FIRST + 1000 * KEPT, 1000))


def from_short_lived_files(index: IdIndex) -> None:
    for key in range(30 * KEPT):
        index.put(FIRST + key, key)
        if key % 30:
            index.delete(FIRST + key)


def from_later_deletions(index: IdIndex) -> None:
    load(index, 10, range(FIRST, FIRST + 30 * KEPT))
    for key in range(30 * KEPT):
        if key % 30:
            index.delete(FIRST + key)


@pytest.mark.parametrize("make_gaps", [from_an_image, from_short_lived_files, from_later_deletions])
def test_gaps_cost_no_memory(make_gaps) -> None:
    index = IdIndex(10, -1)
    tracemalloc.start()
    try:
        make_gaps(index)
        gc.collect()  # This also empties Python's lists of free objects.
        own = tracemalloc.take_snapshot().filter_traces(
            [tracemalloc.Filter(True, "*/containers/*")]
        )
    finally:
        tracemalloc.stop()
    assert 8 * KEPT < sum(trace.size for trace in own.traces) < 40 * KEPT

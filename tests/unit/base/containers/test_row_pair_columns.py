"""Changes of many rows at once agree with a dict, also between changes of single rows."""

from __future__ import annotations

from random import Random

import numpy as np

from hdfsd.base.containers.row_pair_columns import last_values, pairs_of, set_pairs
from hdfsd.base.containers.row_pairs import Pairs, RowPairs


def test_random_changes() -> None:
    dice, table, known = Random(1), RowPairs(), range(0, 3000, 100)
    model: dict[int, Pairs] = {}
    for _ in range(200):
        rows = dice.sample(known, dice.randrange(12))
        counts = [dice.choice((0, 0, 1, 2, 3, 4, 5, 17)) for _ in rows]
        lists = [tuple((n, dice.randrange(999)) for n in range(count)) for count in counts]
        pairs = np.array([pair for each in lists for pair in each], np.int64).reshape(-1, 2)
        set_pairs(table, np.array(rows, np.int64), np.array(counts, np.int64), *pairs.T)
        model = {row: each for row, each in (model | dict(zip(rows, lists))).items() if each}
        single = dice.choice(known)
        table[single] = model[single] = ((5, 6),)
        assert dict(table) == model
        asked = [*known, 10**6]
        _, keys, values = pairs_of(table, np.array(asked))
        assert [*zip(keys, values)] == [pair for row in asked for pair in model.get(row, ())]
        expected = [model[row][-1][1] if row in model else row for row in asked]
        assert last_values(table, np.array(asked)).tolist() == expected
    assert len(table.pool) < 6000, "freed lists are reused"

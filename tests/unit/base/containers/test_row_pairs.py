"""RowPairs behaves like a dict of tuples."""

from __future__ import annotations

from random import Random

from hdfsd.base.containers.row_pairs import Pairs, RowPairs


def test_random_changes() -> None:
    dice, table = Random(1), RowPairs()
    model: dict[int, Pairs] = {}
    for number in range(100, 2000):
        row, lot = dice.choice((0, 1, 255, 256, 70_000)), dice.random()
        if lot < 0.2:
            assert table.pop(row, None) == model.pop(row, None)
        elif lot < 0.5:
            table[row] = model[row] = tuple((2 * n, number + n) for n in range(dice.randint(1, 40)))
        else:
            table.append(row, (number, -number))
            model[row] = (*model.get(row, ()), (number, -number))
        assert dict(table) == model
        pairs, key = model.get(row, ()), dice.randrange(90)
        assert table.last_key(row, -1) == (pairs[-1][0] if pairs else -1)
        assert table.value_from(row, key, 7) == next((b for a, b in pairs if a >= key), 7)
    assert len(table.pool) < 3000, "freed lists are reused"
    assert -1 not in table


def test_an_emptied_table_returns_its_memory() -> None:
    table = RowPairs()
    table[1000] = ((1, 2),)
    del table[1000]
    assert table.pool == RowPairs().pool

"""column_values: few and many rows give the results of a plain loop."""

from array import array
from random import Random

import pytest

from hdfsd.base.containers.column_values import divided, values_at


@pytest.mark.parametrize("count", [0, 1, 63, 64, 500])
@pytest.mark.parametrize("choices", [(1,), (2,), (1, 2, 3)])
def test_results_are_those_of_a_loop(count: int, choices: tuple[int, ...]) -> None:
    random = Random(count)
    column = array("B", random.choices(choices, k=600))
    rows = array("i", random.sample(range(600), count))
    values = values_at(column, rows)
    assert list(values) == [column[row] for row in rows]
    found, others = divided(column, rows, 2)
    assert list(found) == [row for row in rows if column[row] == 2]
    assert list(others) == [row for row in rows if column[row] != 2]
    column.append(0)  # This fails while a view of the column exists.

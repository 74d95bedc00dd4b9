"""The column of names behaves like a list, and the extension's needs less memory."""

from __future__ import annotations

import pickle
import sys
from array import array
from bisect import bisect_left
from random import Random

import pytest

from hdfsd.base import native
from hdfsd.base.containers.name_column import copy_names, names_of, new_names
from hdfsd.namenode.namespace.state.tables.children import name_order

LENGTHS = (0, 1, 9, 10, 11, 12, 13, 21, 63, 64, 253, 254, 255, 256, 600)


def similar_name(dice: Random) -> bytes:
    name = bytearray(b"0" * dice.choice(LENGTHS))
    for _ in range(dice.randrange(4) if name else 0):
        name[dice.randrange(len(name))] = dice.choice(b"123456789\0\xff")
    return bytes(name)


@pytest.mark.usefixtures("both_twins")
@pytest.mark.parametrize("seed", range(5))
def test_random_changes_agree_with_a_list(seed: int) -> None:
    dice, names, model = Random(seed), new_names(), [b"", b"a"]
    names.extend(model)
    for _ in range(4000):
        row, other = (dice.randrange(-len(model), len(model)) for _ in range(2))
        lot, name = dice.random(), similar_name(dice)
        if lot < 0.01:
            names.append(name)
            model.append(name)
        elif lot < 0.3:
            copy_names(names, [other], [row])
            model[row] = model[other]
        else:
            names[row] = model[row] = name
        assert names_of(names, range(len(names))) == model
        assert names[other] == model[other]
    assert pickle.loads(pickle.dumps(names)) == names == model
    for row in (len(model), -len(model) - 1):
        with pytest.raises(IndexError):
            names[row]


@pytest.mark.usefixtures("extension")
def test_names_are_searched_in_hadoops_order() -> None:
    dice, names = Random(1), native.extension.Names()
    model = sorted({similar_name(dice) for _ in range(500)}, key=name_order)
    names.extend(model)
    rows = array("i", range(len(model)))
    for name in (*model, *(similar_name(dice) for _ in range(500))):
        assert names.place(rows, name) == bisect_left(model, name_order(name), key=name_order)


@pytest.mark.usefixtures("extension")
def test_the_numbered_files_of_concurrent_jobs_share_their_common_parts() -> None:
    dice, names = Random(1), new_names()
    jobs = [dice.randbytes(18).hex() for _ in range(20)]
    names.extend(f"part-{number:05}-{job}.orc".encode() for number in range(100) for job in jobs)
    assert sys.getsizeof(names) < 30 * len(names)


@pytest.mark.usefixtures("extension")
def test_the_room_of_replaced_names_is_reused() -> None:
    dice, names = Random(1), new_names()
    names.extend([b""] * 10)
    for turn in range(5000):
        names[turn % 10] = dice.randbytes(dice.choice((40, 300)))
    assert sys.getsizeof(names) < 5000

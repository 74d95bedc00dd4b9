"""A long queue behaves like a dict, although none of its parts grows large."""

from __future__ import annotations

import random

import pytest

from hdfsd.base.containers import long_queue


def test_it_has_the_entries_and_the_order_of_a_dict(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(long_queue, "PART_ENTRIES", 4)
    dice, queue, model = random.Random(0), long_queue.LongQueue[int, int](), dict[int, int]()
    for value in range(2000):
        key = dice.randrange(40)
        assert (key in queue) == (key in model)
        if key not in model:
            queue[key] = model[key] = value
        elif value % 5:
            assert queue.pop(key) == model.pop(key)
        else:
            moved = [(one, model.pop(one)) for one in list(model)[::5][:3]]
            queue.remove_all(dict(moved))
            queue.update(moved)
            model.update(moved)
        assert (len(queue), list(queue.items())) == (len(model), list(model.items()))
        assert all(0 < len(part) < 7 for part in queue._parts)

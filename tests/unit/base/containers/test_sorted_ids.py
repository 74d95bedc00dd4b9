"""Sorted chunks of ids answer as a dict does."""

from __future__ import annotations

import random

import pytest

from hdfsd.base.containers import sorted_ids
from hdfsd.base.containers.sorted_ids import SortedIds


@pytest.mark.parametrize("seed", range(5))
def test_random_changes(monkeypatch: pytest.MonkeyPatch, seed: int) -> None:
    monkeypatch.setattr(sorted_ids, "CHUNK_IDS", 2)
    dice, ids, model, keys = random.Random(seed), SortedIds(), {}, range(-20, 60)
    for step in range(300):
        chosen = {dice.choice(keys) for _ in range(dice.randrange(6))}
        new = sorted(chosen - model.keys())
        assert ids.has_any(sorted(chosen)) == (len(new) < len(chosen))
        ids.add_all(new, [step] * len(new))
        model |= dict.fromkeys(new, step)
        ids.remove_all(old := sorted(chosen.difference(new)))
        for key in old:
            del model[key]
            with pytest.raises(KeyError):
                ids.remove_all([key])
        assert [ids.get(key, -1) for key in keys] == [model.get(key, -1) for key in keys]
        start, end = sorted(dice.sample(keys, 2))
        found = [pair for run in ids.between(start, end) for pair in zip(*run, strict=True)]
        assert found == sorted(pair for pair in model.items() if start <= pair[0] < end)

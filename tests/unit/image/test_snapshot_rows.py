"""Random images that lack records of changes load as Hadoop shows them, into a sound namespace."""

from __future__ import annotations

import pytest

from tests.support.contradictions import Records, check_goes_on, loaded, saved, view_of
from tests.support.random_snapshots import Walk


def contradictory(walk: Walk) -> Records:
    for _ in range(8):
        walk.step_mkdir()
    for _ in range(50):
        walk.step()
        walk.dice.choice((*[walk.step_rename] * 5, walk.step_snapshot))()
    image = Records(saved(walk.ns))
    image.forget_changes(walk.dice)
    return image


def check(seed: int) -> None:
    walk = Walk(seed)
    image, repairs = contradictory(walk), []
    ns = loaded(image.encoded(), repairs)
    ours, hadoops = view_of(ns), image.view()
    if any("inside itself" in one for one in repairs):
        assert ours.items() <= hadoops.items()
        assert {(k[0], ours[k]) for k in ours} == {(k[0], hadoops[k]) for k in hadoops}
    else:
        assert ours == hadoops
    check_goes_on(ns, walk.dice)


@pytest.mark.parametrize("seed", range(60))
def test_random_contradictions(seed: int) -> None:
    check(seed)


@pytest.mark.soak
@pytest.mark.parametrize("first", range(100, 3100, 100))
def test_many_random_contradictions(first: int) -> None:
    for seed in range(first, first + 100):
        check(seed)

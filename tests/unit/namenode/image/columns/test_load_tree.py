"""An image that is loaded as columns gives the same state as its single records."""

from __future__ import annotations

from random import Random

import pytest

from hdfsd.namenode.image import sections
from tests.support.image_ways import loads_alike, saved_both_ways, varied_namespace
from tests.support.random_snapshots import Walk


@pytest.mark.parametrize("seed", range(10))
def test_files_of_all_kinds(seed: int) -> None:
    assert loads_alike(saved_both_ways(varied_namespace(seed)))


@pytest.mark.parametrize("seed", range(10))
def test_random_histories(seed: int) -> None:
    walk = Walk(seed)
    for _ in range(120):
        walk.step()
    assert loads_alike(saved_both_ways(walk.ns))


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("section", [sections.INODE, sections.INODE_DIR, sections.SNAPSHOT_DIFF])
def test_damage_has_the_same_outcome(section: str, seed: int) -> None:
    image, chance = saved_both_ways(varied_namespace(seed)), Random(seed)
    spans = list(sections.ImageReader(image, "image").records(section).spans())[1:]
    outcomes = set()
    for _ in range(20):
        damaged, (start, end) = bytearray(image), chance.choice(spans)
        damaged[chance.randrange(start - 1, end)] ^= 1 << chance.randrange(8)
        outcomes.add(loads_alike(bytes(damaged)))
    assert False in outcomes

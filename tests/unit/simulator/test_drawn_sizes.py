from __future__ import annotations

from dataclasses import asdict

from hdfsd.base.config.sizes import OFF, ORDINARY
from simulator.drawn_sizes import draw_sizes, some_kinds, with_drawn_sizes
from simulator.ports.randomness import SimDice
from tests.support.fakes.small_namenode import settings


def test_each_size_is_sometimes_tiny_ordinary_and_off() -> None:
    drawn = [asdict(draw_sizes(SimDice(str(seed)))) for seed in range(200)]
    for name, ordinary in asdict(ORDINARY).items():
        assert {1, ordinary, OFF} <= {sizes[name] for sizes in drawn}, name


def test_a_seed_decides_the_sizes_of_all_parts() -> None:
    first, again, other = (with_drawn_sizes(settings(), SimDice(seed)) for seed in "aab")
    assert first == again
    assert first.blocks.sizes == first.limits.sizes != other.limits.sizes


def test_each_kind_is_sometimes_left_out_but_never_all() -> None:
    weights = {"create": 5, "delete": 1}
    drawn = [some_kinds(weights, SimDice(str(seed))) for seed in range(100)]
    assert {tuple(kinds) for kinds in drawn} == {("create",), ("delete",), ("create", "delete")}
    assert weights in drawn

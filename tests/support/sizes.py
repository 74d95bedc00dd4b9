"""Changes the default sizes, for tests whose namespaces are made without their settings, and draws
the sizes and the kinds of calls of random tests. A size that a test has set is never drawn."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, replace
from typing import Protocol
from unittest.mock import patch

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import ORDINARY, Sizes
from simulator.drawn_sizes import draw_limits, draw_sizes, some_kinds
from simulator.ports.randomness import SimDice

_chosen: dict[str, int] = {}
"""The sizes that the running test has set."""


class SetSizes(Protocol):
    """The type of the fixture `set_sizes`."""

    def __call__(self, **sizes: int) -> None: ...


@contextmanager
def default_sizes(**sizes: int) -> Iterator[None]:
    """Changes the sizes of everything that uses the default ones, also if it exists already."""
    before = asdict(ORDINARY)
    _assign(sizes)
    try:
        with patch.dict(_chosen, sizes):
            yield
    finally:
        _assign(before)


def sizes_of(seed: object) -> Sizes:
    return replace(draw_sizes(SimDice(f"sizes {seed}")), **_chosen)


def draw_default_sizes(seed: object) -> None:
    """Changes the default sizes to those of a seed. The fixture in tests/unit/conftest.py, or an
    enclosing `default_sizes`, restores them."""
    _assign(asdict(sizes_of(seed)))


def with_drawn_steps(limits: Limits, seed: object) -> Limits:
    """Draws Hadoop's two steps, unless the test has configured them. The sizes stay as they are."""
    drawn, usual = draw_limits(limits, SimDice(f"steps {seed}")), Limits()
    names = ("deletion_step", "summary_step")
    unset = [name for name in names if getattr(limits, name) == getattr(usual, name)]
    return replace(limits, **{name: getattr(drawn, name) for name in unset})


def kinds_of[T](seed: object, weights: Mapping[T, int], always: Collection[T] = ()) -> list[T]:
    """Returns the kinds of calls that a seed keeps, each as often as its weight says. Those in
    `always` stay, because the others would have nothing to work on."""
    kept = some_kinds(dict(weights), SimDice(f"kinds {seed}"))
    return [one for one, n in weights.items() if one in kept or one in always for _ in range(n)]


def _assign(sizes: dict[str, int]) -> None:
    for name, value in sizes.items():
        object.__setattr__(ORDINARY, name, value)  # The class is frozen.

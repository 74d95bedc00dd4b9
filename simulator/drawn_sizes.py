"""Core. Draws a daemon's sizes from a seed, as FoundationDB does with its knobs.

With ordinary sizes, only large namespaces reach the batch paths and the pauses of long work. Tiny
sizes bring a few rows there, and sizes that are off leave everything to the rules for single rows.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import fields, replace
from hashlib import blake2b
from typing import Any

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import OFF, Sizes
from hdfsd.base.ports.randomness import Dice

_TINY = (1, 1, 2, 3, 5, 8, 13, 30, 80)
_MIXES = ((1, 0, 0), (8, 1, 1), (8, 1, 1), (1, 1, 1), (1, 1, 1), (1, 8, 1), (1, 1, 8))
"""The weights of tiny, ordinary and off. Some paths need several tiny sizes together, which
independent draws would seldom give."""
_ORDINARY = Sizes()
_HADOOPS_STEPS = ("deletion_step", "summary_step")


def draw_sizes(dice: Dice) -> Sizes:
    return Sizes(**_draw(dice, _ORDINARY, [one.name for one in fields(Sizes)]))


def draw_limits(limits: Limits, dice: Dice) -> Limits:
    """Returns the limits with drawn sizes. Hadoop's two settings for steps are drawn too."""
    return replace(limits, sizes=draw_sizes(dice), **_draw(dice, limits, _HADOOPS_STEPS))


def with_drawn_sizes(settings: NameNodeSettings, dice: Dice) -> NameNodeSettings:
    limits = draw_limits(settings.limits, dice)
    return replace(settings, limits=limits).with_sizes(limits.sizes)


def describe(sizes: Sizes, limits: Limits | None = None) -> str:
    """Lists the sizes that are not ordinary, after Hadoop's two steps if there are `limits`."""
    steps = {name: getattr(limits, name) for name in _HADOOPS_STEPS if limits is not None}
    drawn = {one.name: getattr(sizes, one.name) for one in fields(Sizes)}
    odd = steps | {name: size for name, size in drawn.items() if size != getattr(_ORDINARY, name)}
    return " ".join(f"{name}={'off' if size == OFF else size}" for name, size in odd.items())


def _draw(dice: Dice, ordinary: object, names: Iterable[str]) -> dict[str, Any]:
    """Derives each size from its name, so that a new size changes none of a seed's others."""
    (tiny, usual, off), salt = dice.pick(_MIXES), dice.token(8)
    drawn = {}
    for name in names:
        number = int.from_bytes(blake2b(name.encode(), digest_size=4, salt=salt).digest())
        index, kind = divmod(number, tiny + usual + off)
        other = getattr(ordinary, name) if kind < tiny + usual else OFF
        drawn[name] = _TINY[index % len(_TINY)] if kind < tiny else other
    return drawn


def some_kinds[T](weights: dict[T, int], dice: Dice) -> dict[T, int]:
    """Leaves out a random part of the kinds of calls, so that combinations of the others become
    frequent ("Swarm Testing", ISSTA 2012). At least one kind stays."""
    share, sure = dice.pick((0.4, 0.7, 0.9, 1.0)), dice.pick(list(weights))
    return {kind: n for kind, n in weights.items() if dice.fraction() < share or kind == sure}


def some_choices[T](choices: Sequence[T], dice: Dice) -> list[T]:
    """Works like `some_kinds` for a list in which each kind stands as often as its weight says."""
    kept = some_kinds(dict.fromkeys(choices, 1), dice)
    return [one for one in choices if one in kept]

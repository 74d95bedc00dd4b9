"""Core. Draws a NameNode's sizes from a seed, as FoundationDB does with its knobs.

With ordinary sizes, only large namespaces reach the batch paths and the pauses of long work. Tiny
sizes bring a few rows there, and sizes that are off leave everything to the rules for single rows.
"""

from __future__ import annotations

from dataclasses import fields, replace
from typing import TypeVar

from hdfsd.config.settings.namenode import NameNodeSettings
from hdfsd.config.settings.namespace import Limits
from hdfsd.config.sizes import OFF, ORDINARY, Sizes
from hdfsd.ports.randomness import Dice

T = TypeVar("T")
_TINY = (1, 1, 2, 3, 5, 8, 13, 30, 80)
_MIXES = ((1, 0, 0), (8, 1, 1), (8, 1, 1), (1, 1, 1), (1, 1, 1), (1, 8, 1), (1, 1, 8))
"""The weights of tiny, ordinary and off. Some paths need several tiny sizes together, which
independent draws would seldom give."""


def draw_sizes(dice: Dice) -> Sizes:
    mix = dice.pick(_MIXES)
    return Sizes(**{one.name: _draw(dice, mix, ORDINARY, one.name) for one in fields(Sizes)})


def draw_limits(limits: Limits, dice: Dice) -> Limits:
    """Returns the limits with drawn sizes. Hadoop's two settings for steps are drawn too."""
    mix = dice.pick(_MIXES)
    return replace(
        limits,
        sizes=draw_sizes(dice),
        deletion_step=_draw(dice, mix, limits, "deletion_step"),
        summary_step=_draw(dice, mix, limits, "summary_step"),
    )


def with_drawn_sizes(settings: NameNodeSettings, dice: Dice) -> NameNodeSettings:
    limits = draw_limits(settings.limits, dice)
    return replace(settings, limits=limits).with_sizes(limits.sizes)


def _draw(dice: Dice, mix: tuple[int, int, int], ordinary: object, name: str) -> int:
    tiny, usual, off = mix
    choices: list[int] = [dice.pick(_TINY)] * tiny + [getattr(ordinary, name)] * usual + [OFF] * off
    return dice.pick(choices)


def some_kinds(weights: dict[T, int], dice: Dice) -> dict[T, int]:
    """Leaves out a random part of the kinds of calls, so that combinations of the others become
    frequent ("Swarm Testing", ISSTA 2012). At least one kind stays."""
    share, sure = dice.pick((0.4, 0.7, 0.9, 1.0)), dice.pick(list(weights))
    return {kind: n for kind, n in weights.items() if dice.fraction() < share or kind == sure}

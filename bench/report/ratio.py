"""Core. A ratio that is taken in each round, because a machine's speed drifts between rounds."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from statistics import geometric_mean, median

WIDTH_MAX = 1.25
"""The factor by which the rounds of a row may differ before it gets more of them."""
ROUNDS_FACTOR = 3
"""A row gets at most this many times the planned number of rounds."""


@dataclass(frozen=True, slots=True)
class Ratio:
    """A figure of one side divided by that of the other. Unless its name says otherwise, it is
    above 1 where hdfsd is better. A ratio without rounds is falsy, and has no median."""

    by_round: Mapping[float, float]

    def __len__(self) -> int:
        return len(self.by_round)

    def __str__(self) -> str:
        if not self:
            return ""
        spread = f" ({self.lowest:.2f}–{self.highest:.2f})" if len(self) > 1 else ""
        return f"{self.median:.2f}×{spread}"

    @property
    def median(self) -> float:
        return median(self.by_round.values())

    @property
    def lowest(self) -> float:
        return min(self.by_round.values())

    @property
    def highest(self) -> float:
        return max(self.by_round.values())

    @property
    def inverse(self) -> Ratio:
        return Ratio({at: 1 / ratio for at, ratio in self.by_round.items()})

    @property
    def is_too_wide(self) -> bool:
        """Returns whether more rounds are needed. The lowest and the highest fifth of the rounds do
        not count, because more rounds could never narrow the whole range."""
        ratios, ignored = sorted(self.by_round.values()), len(self) // 5
        return bool(ratios) and ratios[-1 - ignored] > WIDTH_MAX * ratios[ignored]


def mean_of(ratios: Sequence[Ratio]) -> Ratio:
    """Returns the geometric mean in each round that all the ratios have."""
    rounds = set.intersection(*(set(one.by_round) for one in ratios)) if ratios else ()
    return Ratio({at: geometric_mean(one.by_round[at] for one in ratios) for at in rounds})

"""Core. Sums and searches over all directories at once.

A directory is an index into numpy arrays. Each operation takes one step for each bit of the tree's
depth, because the ancestors at the distances 1, 2, 4 and so on are known.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

type Indexes = NDArray[np.int32]
type Values = NDArray[np.int64]


class DirectoryTree:
    """The parent of each directory, as an array. Its last index, `outside`, is no directory. That
    is the parent of the root, of itself, and of each directory that was deleted."""

    def __init__(self, parents: Indexes, root: int) -> None:
        """Raises ValueError if a directory is its own ancestor."""
        self.parents = parents
        self.root = root
        self.outside = len(parents) - 1
        self._jumps = [parents]
        self.depths = (np.arange(len(parents)) != self.outside).astype(np.int32)
        while ((up := self._jumps[-1]) != self.outside).any():
            if len(self._jumps) > len(parents).bit_length():
                raise ValueError("a directory is its own ancestor")
            self.depths += self.depths[up]
            self._jumps.append(up[up])
        self.is_current = self.below(root)

    def inherited(self, values: NDArray[Any]) -> NDArray[Any]:
        """Returns for each directory the nearest value at or above it that is not 0."""
        for up in self._jumps:
            values = np.where(values, values, values[up])
        return values

    def below(self, top: int) -> NDArray[np.bool_]:
        """Returns which directories are at or below `top`."""
        return self.inherited(np.arange(len(self.parents)) == top)

    def sums(self, own: Values) -> Values:
        """Returns for each directory the sum of its own value and all values below it."""
        totals = own.copy()
        for up in self._jumps:
            np.add.at(totals, up, totals.copy())
        totals[self.outside] = 0
        return totals

    def meeting(self, first: Indexes, second: Indexes) -> Indexes:
        """Returns the nearest common ancestor of each pair of directories."""
        is_deeper = self.depths[first] > self.depths[second]
        low, high = np.where(is_deeper, first, second), np.where(is_deeper, second, first)
        distances = self.depths[low] - self.depths[high]
        for bit, up in enumerate(self._jumps):
            low = np.where(distances >> bit & 1, up[low], low)
        for up in reversed(self._jumps):
            differ = up[low] != up[high]
            low, high = np.where(differ, up[low], low), np.where(differ, up[high], high)
        return np.where(low == high, low, self.parents[low])

    def by_depth(self, chosen: NDArray[np.bool_]) -> list[int]:
        """Lists the chosen directories, each after its ancestors."""
        found = np.flatnonzero(chosen)
        ordered: list[int] = found[np.argsort(self.depths[found], kind="stable")].tolist()
        return ordered

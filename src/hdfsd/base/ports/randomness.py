"""Data. Random numbers: real ones in production, from a seed in the simulator."""

from __future__ import annotations

from collections.abc import MutableSequence, Sequence
from typing import Protocol


class Dice(Protocol):
    def below(self, limit: int) -> int:
        """Returns a random number from 0 to `limit - 1`. `limit` must be positive."""
        ...

    def fraction(self) -> float:
        """Returns a number from 0 (inclusive) to 1 (exclusive)."""
        ...

    def pick[T](self, items: Sequence[T]) -> T:
        """Returns one of the items, which must not be empty."""
        ...

    def shuffle[T](self, items: MutableSequence[T]) -> None:
        """Reorders the items in place."""
        ...

    def token(self, count: int) -> bytes:
        """Returns `count` random bytes, for example for a client id or a key. Outside the
        simulator, nobody can guess them."""
        ...

"""Driver. Random numbers from a seed (ports.randomness): the same seed gives the same sequence."""

from __future__ import annotations

import random
from collections.abc import MutableSequence, Sequence


class SimDice:
    """A stream of random numbers; streams with different names are independent."""

    def __init__(self, seed: str) -> None:
        self.seed = seed
        self._random = random.Random(seed)
        self._getrandbits = self._random.getrandbits

    def fork(self, name: str) -> SimDice:
        """Returns an independent stream, so that draws from one stream do not affect the other."""
        return SimDice(f"{self.seed}/{name}")

    def below(self, limit: int) -> int:
        # This is random.Random.randrange without its checks, because it is called most often.
        bits = limit.bit_length()
        drawn = self._getrandbits(bits)
        while drawn >= limit:
            drawn = self._getrandbits(bits)
        return drawn

    def fraction(self) -> float:
        return self._random.random()

    def pick[T](self, items: Sequence[T]) -> T:
        return self._random.choice(items)

    def shuffle[T](self, items: MutableSequence[T]) -> None:
        self._random.shuffle(items)

    def token(self, count: int) -> bytes:
        return self._random.randbytes(count)

    def chance(self, probability: float) -> bool:
        """Returns True with this probability."""
        return self._random.random() < probability

    def between(self, low: float, high: float) -> float:
        return low + (high - low) * self._random.random()

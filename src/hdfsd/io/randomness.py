"""Adapter. Random numbers (ports.randomness). Ids and tokens come from the operating system, and
choices from a generator that is ten times as fast."""

from __future__ import annotations

import secrets
from collections.abc import MutableSequence, Sequence
from random import Random, SystemRandom


class RealDice:
    """The real source of randomness. Create it in the process that uses it, because a fork would
    repeat the choices of its parent."""

    def __init__(self) -> None:
        self._secure = SystemRandom()
        self._fast = Random(secrets.randbits(256))

    def below(self, limit: int) -> int:
        return self._secure.randrange(limit)

    def fraction(self) -> float:
        return self._fast.random()

    def pick[T](self, items: Sequence[T]) -> T:
        return self._fast.choice(items)

    def shuffle[T](self, items: MutableSequence[T]) -> None:
        self._fast.shuffle(items)

    def token(self, count: int) -> bytes:
        return secrets.token_bytes(count)

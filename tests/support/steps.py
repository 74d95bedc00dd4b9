"""Runs generators that work in steps to their end."""

from __future__ import annotations

from collections.abc import Generator


def finished[T](work: Generator[None, None, T]) -> T:
    """The result of the work."""
    return counted(work)[0]


def counted[T](work: Generator[None, None, T]) -> tuple[T, int]:
    """The result of the work, and the number of its pauses."""
    pauses = 0
    while True:
        try:
            next(work)
        except StopIteration as done:
            value: T = done.value
            return value, pauses
        pauses += 1

"""The campaign's scheduler, which interleaves the long operations of all simulated processes.

A *work* is such an operation, for example a block report, a background job or a client's write. It
is a generator that yields wherever the real operation can pause. The scheduler repeatedly picks a
random work and runs it up to its next pause.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from typing import Any, NamedTuple

from simulator.ports.randomness import SimDice

Steps = Generator[None, None, Any]
NEXT_TICK: Any = object()
"""A work yields this to wait for time to pass."""


class _Work(NamedTuple):
    steps: Steps
    owner: object


class Works:
    def __init__(self, dice: SimDice) -> None:
        self._dice = dice
        self.slowness = 0.0
        """The share of the pauses that last until the next tick."""
        self._ready: list[_Work] = []
        self._sleeping: list[_Work] = []

    def __bool__(self) -> bool:
        return bool(self._ready or self._sleeping)

    def start(self, steps: Steps, owner: object = None) -> None:
        """Takes the first step at once, as a NameNode does."""
        self._step(_Work(steps, owner))

    def end(self, owner: object) -> None:
        """Cancels the works of a process or a role that has ended."""
        for works in self._ready, self._sleeping:
            ended = [work for work in works if work.owner is owner]
            works[:] = [work for work in works if work.owner is not owner]
            for work in ended:
                work.steps.close()

    def run(self, turns: int, between: Callable[[], None]) -> None:
        """Takes the steps of one tick, and calls `between` after each."""
        ready = self._ready
        ready += self._sleeping
        self._sleeping.clear()
        while ready and (turns := turns - 1) >= 0:
            self._step(ready.pop(self._dice.below(len(ready))))
            between()

    def _step(self, work: _Work) -> None:
        try:
            is_sleeping = next(work.steps) is NEXT_TICK or self._dice.chance(self.slowness)
        except StopIteration:
            return
        (self._sleeping if is_sleeping else self._ready).append(work)

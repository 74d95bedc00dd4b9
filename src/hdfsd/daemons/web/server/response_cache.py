"""Driver. Answers that are expensive are collected once for many readers."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Hashable

from hdfsd.base.futures import shielded
from hdfsd.base.ports.clock import Clock

FRESH_MS = 1000


class SharedAnswers:
    """A queue that collects one large answer at a time, and only once for all who wait for the same
    answer.

    Without this, many readers of a large cluster's beans would delay other requests, and each would
    need memory of its own.
    """

    def __init__(self) -> None:
        self._turn = asyncio.Lock()
        self._waiting: dict[Hashable, asyncio.Future[bytes]] = {}
        """The answers whose collection has not begun, by key."""

    async def get(self, key: Hashable, collect: Callable[[], Awaitable[bytes]]) -> bytes:
        """Returns the answer to a request; equal requests have the same `key`. The answer is never
        older than the request."""
        answer = self._waiting.get(key)
        if answer is None:
            answer = self._waiting[key] = asyncio.ensure_future(self._collect(key, collect))
        # The collection continues for the other readers if this one is cancelled.
        return await shielded(answer)

    async def _collect(self, key: Hashable, collect: Callable[[], Awaitable[bytes]]) -> bytes:
        async with self._turn:
            del self._waiting[key]
            return await collect()


class RecentAnswer[T]:
    """An answer from other daemons that is reused for `fresh_ms`, so that many open pages don't
    keep those daemons busy."""

    def __init__(
        self, ask: Callable[[], Awaitable[T]], clock: Clock, *, fresh_ms: int = FRESH_MS
    ) -> None:
        self._fresh_ms = fresh_ms
        self._ask = ask
        self._clock = clock
        self._turn = asyncio.Lock()
        self._known: tuple[int, T] | None = None
        """The time and value of the last answer."""

    async def get(self) -> T:
        """Returns a recent answer. Errors of `ask` propagate and are not cached."""
        async with self._turn:
            if self._known is None or self._clock.now_ms() - self._known[0] >= self._fresh_ms:
                answer = await self._ask()
                self._known = self._clock.now_ms(), answer
            return self._known[1]

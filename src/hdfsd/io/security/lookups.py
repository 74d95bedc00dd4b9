"""Adapter. Runs the blocking lookups in a user database, so that those that hang stop no other."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Hashable
from contextlib import suppress

from hdfsd.base.futures import shielded
from hdfsd.base.last_good import Fetched
from hdfsd.io.renewals import Renewed

TURN_S = 0.5
"""The longest wait for a turn. The lookups ahead probably hang, so the next one starts beside
them."""
THREADS_MAX = 256
"""The limit for all lookups together, including those that hang."""


class Lookups[K: Hashable, V]:
    """The lookups in one service, whose health `io.renewals` reports. No answer is kept."""

    def __init__(self, service: str, ask: Callable[[K], V], turns: int) -> None:
        """While the service answers quickly, `turns` lookups run at the same time."""
        self._renewed = Renewed[K, V](service, lambda key: Fetched(ask(key), 0, 0))
        self._turns = asyncio.Semaphore(turns)
        self._threads = asyncio.Semaphore(THREADS_MAX)

    async def get(self, key: K) -> V:
        """Returns what `ask` returns, or raises its error."""
        has_turn = False
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(TURN_S):
                    has_turn = await self._turns.acquire()
            await self._threads.acquire()
            answer = asyncio.wrap_future(self._renewed.request(key))
            # The thread continues if the caller is cancelled, so it counts until its end.
            answer.add_done_callback(lambda _: self._end(key))
            return await shielded(answer)
        finally:
            if has_turn:
                self._turns.release()

    def _end(self, key: K) -> None:
        self._threads.release()
        self._renewed.forget(key)

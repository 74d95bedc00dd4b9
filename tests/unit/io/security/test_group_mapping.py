"""The cache of groups in daemons other than the NameNode."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from hdfsd.io.security.group_mapping import CachedGroups


class World:
    """A clock, and a directory whose answer is the number of its lookups."""

    def __init__(self) -> None:
        self.time_ms = self.lookups = 0
        self.fails = False
        self.answers = asyncio.Event()
        self.answers.set()

    def now_ms(self) -> int:
        return self.time_ms

    async def of(self, user: str) -> tuple[str, ...]:
        await self.answers.wait()
        if self.fails:
            raise OSError("down")
        self.lookups += 1
        return (str(self.lookups),)


def test_only_users_that_are_not_cached_notice_an_outage() -> None:
    async def run() -> None:
        world: Any = World()
        cache = CachedGroups(world, world, known_ms=100, unknown_ms=1)
        assert await asyncio.gather(cache.of("a"), cache.of("a")) == [("1",), ("1",)]
        world.answers.clear()
        world.time_ms = 999
        waiting = asyncio.ensure_future(cache.of("b"))
        assert await cache.of("a") == ("1",)
        world.fails = True
        world.answers.set()
        with pytest.raises(OSError, match="down"):
            await waiting
        world.time_ms = 1000
        with pytest.raises(OSError, match="down"):
            await cache.of("a")
        world.fails = False
        assert await cache.of("a") == ("2",)

    asyncio.run(run())

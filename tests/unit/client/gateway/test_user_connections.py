"""Connections of a gateway: one group for each user, closed when it is idle."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, cast

import pytest

from hdfsd.client.gateway import user_connections
from hdfsd.client.gateway.user_connections import UserConnections
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.protocol.wire.messages import client_namenode

REQUEST = client_namenode.GetFileInfoRequestProto(src="/f")


class Proxy:
    """Answers calls once it may."""

    last: Proxy
    """The newest one."""

    def __init__(self, user: str, opened: list[str], may_answer: asyncio.Event) -> None:
        self.user, self._opened, self._may_answer = user, opened, may_answer
        self.closed = asyncio.Event()
        opened.append(user)
        Proxy.last = self

    async def call(self, method: str, request: Any) -> str:
        await self._may_answer.wait()
        return f"{method} for {self.user}"

    async def close(self) -> None:
        await asyncio.sleep(0)
        self._opened.append(f"{self.user} closed")
        self.closed.set()


def play(story: Callable[[UserConnections, list[str], asyncio.Event], Awaitable[None]]) -> None:
    async def run() -> None:
        opened: list[str] = []
        may_answer = asyncio.Event()
        may_answer.set()
        connections = UserConnections(
            lambda user: cast(NameNodeProxy, Proxy(user, opened, may_answer))
        )
        await story(connections, opened, may_answer)
        await connections.close()

    asyncio.run(run())


def test_calls_of_a_user_share_a_connection() -> None:
    async def story(users: UserConnections, opened: list[str], may_answer: asyncio.Event) -> None:
        for user in ("ann", "bob", "ann"):
            assert await users.call(user, "mkdirs", REQUEST) == f"mkdirs for {user}"
        assert opened == ["ann", "bob"]

    play(story)


def test_only_users_without_calls_are_disconnected() -> None:
    async def story(users: UserConnections, opened: list[str], may_answer: asyncio.Event) -> None:
        await users.call("ann", "mkdirs", REQUEST)
        ann = Proxy.last
        may_answer.clear()
        waiting = asyncio.ensure_future(users.call("bob", "mkdirs", REQUEST))
        closing = asyncio.ensure_future(users.close_idle(period_ms=1, idle_ms=0))
        async with asyncio.timeout(20):
            await ann.closed.wait()
        closing.cancel()
        may_answer.set()
        assert await waiting == "mkdirs for bob"
        assert opened == ["ann", "bob", "ann closed"]

    play(story)


def test_idle_users_are_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(user_connections, "IDLE_MAX", 2)

    async def story(users: UserConnections, opened: list[str], may_answer: asyncio.Event) -> None:
        for user in ("a", "b", "a", "c"):
            await users.call(user, "mkdirs", REQUEST)
        assert opened == ["a", "b", "c", "b closed"]
        assert len(users) == 2

    play(story)


def test_users_are_disconnected_once(monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(users: UserConnections, opened: list[str], may_answer: asyncio.Event) -> None:
        for user in "abcd":
            await users.call(user, "mkdirs", REQUEST)
        last = Proxy.last
        monkeypatch.setattr(user_connections, "IDLE_MAX", 0)
        # Its first pause is in the middle of its work.
        closing = asyncio.ensure_future(users.close_idle(period_ms=0, idle_ms=0))
        while "a closed" not in opened:
            await users.call("e", "mkdirs", REQUEST)
        await last.closed.wait()
        await asyncio.sleep(0)
        assert not closing.done()
        closing.cancel()
        assert all(opened.count(f"{user} closed") == 1 for user in "abcd")

    play(story)

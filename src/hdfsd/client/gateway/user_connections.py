"""Driver. Connections of a gateway to the NameNodes, one group for each user whom it acts for."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from itertools import islice
from typing import Any

from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.protocol.wire.messages import Message

IDLE_MAX = 256
"""The limit for idle users. Further ones are disconnected at once, because anybody can send
requests with many names."""


@dataclass(slots=True)
class _User:
    proxy: NameNodeProxy
    calls: int = 0
    """The number of calls that are waiting for an answer."""
    idle_since_s: float = 0.0


class UserConnections:
    """The NameNode proxies of all users. Run `close_idle` as a background task, and call `close` at
    the end."""

    def __init__(self, connect: Callable[[str], NameNodeProxy]) -> None:
        self._connect = connect
        self._users: dict[str, _User] = {}
        """The connected users. The user whose last call ended longest ago comes first."""

    def __len__(self) -> int:
        return len(self._users)

    async def call(self, user: str, method: str, request: Message) -> Any:
        """Returns the response of the active NameNode. Raises RemoteFault or LinkError."""
        connected = self._users.get(user)
        if connected is None:
            connected = self._users[user] = _User(self._connect(user))
        connected.calls += 1
        try:
            return await connected.proxy.call(method, request)
        finally:
            connected.calls -= 1
            connected.idle_since_s = asyncio.get_running_loop().time()
            if self._users.get(user) is connected:
                self._users[user] = self._users.pop(user)
            await self._disconnect(len(self._users) - IDLE_MAX)

    async def _disconnect(self, count: int, idle_before_s: float | None = None) -> None:
        """Disconnects up to `count` users without calls, starting with those that have been idle
        longest."""
        idle = (
            name
            for name, user in self._users.items()
            if not user.calls and (idle_before_s is None or user.idle_since_s <= idle_before_s)
        )
        # All users are removed before the first await, during which other calls may disconnect
        # users too.
        removed = [self._users.pop(name) for name in tuple(islice(idle, max(0, count)))]
        for user in removed:
            await user.proxy.close()

    async def close_idle(self, *, period_ms: int, idle_ms: int) -> None:
        """Disconnects idle users periodically, until it is cancelled."""
        while True:
            await asyncio.sleep(period_ms / 1000)
            limit_s = asyncio.get_running_loop().time() - idle_ms / 1000
            await self._disconnect(len(self._users), limit_s)

    async def close(self) -> None:
        users, self._users = self._users, {}
        for user in users.values():
            await user.proxy.close()

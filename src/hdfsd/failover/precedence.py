"""Driver. Makes a NameNode that is not ready leave a free lock to those that are. Enforces F9.

The NameNode stays in the election, so it still takes over if no other can. failover.readiness
decides when it may take the lock.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.ports.clock import Clock
from hdfsd.failover.calls import Clients, ServiceStatus
from hdfsd.failover.delayed_candidate import obstacle_of, pauses_s, peer_statuses, status_of
from hdfsd.failover.readiness import decide, serving_peer


class Precedence:
    """The readiness of the local NameNode, and the wait for a free lock that follows from it."""

    def __init__(
        self, settings: FailoverSettings, clients: Clients, clock: Clock, log: Callable[[str], None]
    ) -> None:
        """`log` records why the NameNode waits."""
        self._settings = settings
        self._clients = clients
        self._clock = clock
        self._log = log
        self.obstacle = ""
        """Why the NameNode was not ready at its last answer; "" if it was."""

    def note(self, status: ServiceStatus) -> None:
        self.obstacle = obstacle_of(status)

    async def confirm(self) -> None:
        """Asks the NameNode again, because it may have entered safe mode since its last health
        check. With only two NameNodes, no other standby competes, so the question is skipped."""
        if len(self._settings.peers) > 1:
            await self.ask_namenode()

    async def ask_namenode(self) -> None:
        self.obstacle = obstacle_of(await status_of(self._clients, self._settings.namenode))

    async def wait_for_turn(self, is_lock_free: Callable[[], Awaitable[bool]]) -> str | None:
        """Waits until the NameNode may take the lock. Returns "" if it is ready, the reason if it
        may take the lock although it is not, or None if another NameNode has the lock and serves.
        The wait goes on while others win the lock but fail to become active."""
        # The waiting time starts below zero, because a ready peer may be configured to wait that
        # long before it takes a free lock.
        waited_ms, is_logged = -self._settings.peers_yield_ms, False
        pauses = pauses_s()
        while True:
            await self.ask_namenode()
            if not self.obstacle:
                return ""
            others = await peer_statuses(self._clients, self._settings.peers)
            is_free, is_served = await is_lock_free(), serving_peer(others) is not None
            if is_served and not is_free:
                return None
            decision = decide(self.obstacle, others, waited_ms)
            if decision.joins and is_free:
                return decision.reason
            if not (decision.joins or is_logged):
                self._log(f"the NameNode leaves the lock to others: {decision.reason}")
                is_logged = True
            began_ms = self._clock.now_ms()
            await asyncio.sleep(next(pauses))
            if is_free and not is_served:
                waited_ms += self._clock.now_ms() - began_ms

"""Driver. Keeps a NameNode out of the election while it replays the edits that it missed."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Sequence

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ports.clock import Clock
from hdfsd.failover.calls import Clients, ServiceStatus
from hdfsd.failover.policy import ServiceState
from hdfsd.failover.readiness import PeerStatus, decide
from hdfsd.failover.target import describe

STATUS_TIMEOUT_MS = 2000
"""The time limit for a NameNode's answer about its state."""
CHECK_PAUSE_MS, CHECK_PAUSE_MAX_MS = 50, 1000
"""The first and the longest pause between two checks. The pause doubles after each check."""


async def status_of(clients: Clients, namenode: NameNodeAddresses) -> ServiceStatus | None:
    """Returns the status that a NameNode reports; None if it does not answer."""
    service = clients.ha_service(namenode.for_servers)
    try:
        return await service.status(deadline_ms=STATUS_TIMEOUT_MS)
    except HdfsdError:
        return None
    finally:
        await service.close()


class DelayedCandidate:
    def __init__(
        self,
        clients: Clients,
        clock: Clock,
        namenode: NameNodeAddresses,
        peers: Sequence[NameNodeAddresses],
    ) -> None:
        self._clients = clients
        self._clock = clock
        self._namenode = namenode
        self._peers = peers

    async def wait(self, on_check: Callable[[str], None]) -> str:
        """Waits until the NameNode may join, and returns the reason. Every check before that calls
        `on_check` with the reason for waiting."""
        began_ms, pauses = self._clock.now_ms(), pauses_s()
        while True:
            own, others = await asyncio.gather(
                status_of(self._clients, self._namenode), peer_statuses(self._clients, self._peers)
            )
            if own is not None and own.in_safe_mode:
                # Safe mode may last until DataNodes start, which may wait for this controller.
                return "it has read the journal, and lets others go first while it is in safe mode"
            decision = decide(obstacle_of(own), others, self._clock.now_ms() - began_ms)
            if decision.joins:
                return decision.reason
            on_check(decision.reason)
            await asyncio.sleep(next(pauses))


def pauses_s() -> Iterator[float]:
    """Yields the pauses between the checks of one wait."""
    pause_ms = CHECK_PAUSE_MS
    while True:
        yield pause_ms / 1000
        pause_ms = min(2 * pause_ms, CHECK_PAUSE_MAX_MS)


def obstacle_of(status: ServiceStatus | None) -> str:
    """Returns why the NameNode can't become active now; "" if it can."""
    if status is None:
        return "it does not answer"
    if status.ready:
        return ""
    return status.not_ready_reason or "it gives no reason"


async def peer_statuses(
    clients: Clients, peers: Sequence[NameNodeAddresses]
) -> Sequence[PeerStatus]:
    return await asyncio.gather(*(_peer_status(clients, peer) for peer in peers))


async def _peer_status(clients: Clients, namenode: NameNodeAddresses) -> PeerStatus:
    service, state = clients.ha_service(namenode.for_servers), None
    try:
        status = await service.status(deadline_ms=STATUS_TIMEOUT_MS)
        state = status.state
        if state is ServiceState.ACTIVE:
            await service.monitor_health(deadline_ms=STATUS_TIMEOUT_MS)
        return PeerStatus(describe(namenode), state, status.ready and not status.misses_journals)
    except HdfsdError:
        return PeerStatus(describe(namenode), state, ready=False)
    finally:
        await service.close()

"""Driver. A failover that an operator requests: the other controllers cede, then this one wins.

Source: Hadoop's ZKFailoverController.doGracefulFailover.
"""

from __future__ import annotations

import asyncio
import logging

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.errors import ConnectFailed, HdfsdError, LinkError, OutcomeUnknown, ServiceFailed
from hdfsd.failover.calls import Clients, ServiceStatus, ZkfcClient, reach
from hdfsd.failover.candidate import Candidate
from hdfsd.failover.delayed_candidate import obstacle_of, status_of
from hdfsd.failover.health import HealthState
from hdfsd.failover.history import Attempt, History
from hdfsd.failover.policy import INELIGIBLE, Policy, ServiceState
from hdfsd.failover.target import describe, resolve
from hdfsd.protocol.wire.extension_ids import CATCH_UP
from hdfsd.protocol.wire.status_texts import BY_COMMAND

log = logging.getLogger(__name__)

ATTEMPT_WAIT_MS = 60_000
"""How long the attempt to become active may take after the time for which the other controllers
stay out of the election (as in doGracefulFailover)."""
SAFE_MODE_WAIT_MS, SAFE_MODE_CHECK_MS = 5_000, 100
"""The time in which running DataNodes usually report to a NameNode that has just started, and the
pause between two checks."""
CEDE_TRIES = 3
"""How often the active NameNode's controller is asked to cede if the connection ends each time."""


class GracefulFailover:
    """The steps of one graceful failover. Each step raises ServiceFailed if it is not possible."""

    def __init__(
        self,
        settings: FailoverSettings,
        clients: Clients,
        candidate: Candidate,
        policy: Policy,
        history: History,
    ) -> None:
        self._settings = settings
        self._clients = clients
        self._candidate = candidate
        self._policy = policy
        self._history = history
        self._local = settings.namenode
        self._name = describe(self._local)
        self._timeout_ms = 2 * settings.graceful_fence_timeout_ms
        self._ceded: list[ZkfcClient] = []
        """The controllers that stay out of the election until this failover ends."""

    def require_eligible(self) -> None:
        """Raises ServiceFailed unless the local NameNode may be elected
        (ZKFailoverController.checkEligibleForFailover)."""
        if self._policy.health is not HealthState.SERVICE_HEALTHY:
            raise ServiceFailed(f"{self._name} is not currently healthy. Cannot be failover target")
        if self._policy.expected is ServiceState.OBSERVER:
            raise ServiceFailed(f"{self._name} is in observer state. Cannot be failover target")
        if not self._policy.eligible:
            raise ServiceFailed(f"{self._name} is never elected ({INELIGIBLE})")

    async def catch_up(self) -> None:
        """Lets the local NameNode replay its missing edits while the active NameNode still serves.
        Raises ServiceFailed, before any state has changed, if it is not ready afterwards."""
        extensions = self._clients.extensions(self._local.for_servers)
        try:
            txid = await extensions.call(
                CATCH_UP, deadline_ms=self._settings.new_active_timeout_ms // 2
            )
            log.info("%s has applied transaction %s", self._name, txid)
        except HdfsdError as error:
            # Hadoop's NameNode does not support this request; its status below decides.
            log.info("%s did not replay its missing edits on request: %s", self._name, error)
        finally:
            await extensions.close()
        if obstacle := obstacle_of(await self._status_after_safe_mode()):
            raise ServiceFailed(f"{self._name} is not ready to become active: {obstacle}")

    async def _status_after_safe_mode(self) -> ServiceStatus | None:
        """Returns the NameNode's status, after a short wait if its safe mode may end by itself."""
        for _ in range(SAFE_MODE_WAIT_MS // SAFE_MODE_CHECK_MS):
            status = await status_of(self._clients, self._local)
            if status is None or not status.in_safe_mode or BY_COMMAND in status.not_ready_reason:
                break
            await asyncio.sleep(SAFE_MODE_CHECK_MS / 1000)
        return status

    async def run(self, requested_by: str) -> None:
        """Makes the local NameNode active after the others have ceded."""
        active = await self._active_to_replace()
        if active is None:
            log.info("%s is active already: no failover is needed", self._name)
            return
        before = self._history.attempt.number
        timeline = self._history.timeline
        timeline.request = f"{requested_by} asked for a failover from {describe(active)}"
        # The other candidates cede now, so this one must not wait for them.
        self._candidate.set_yielding(False)
        try:
            for peer in self._settings.peers:
                if peer.node_id != active.node_id:
                    await self._ask_standby_to_cede(peer)
            await self._ask_active_to_cede(active)
            attempt = await self._attempt_after(before)
        finally:
            timeline.request = ""
            self._candidate.set_yielding(True)
            await self._let_rejoin()
        if not attempt.succeeded:
            raise ServiceFailed(f"Failed to become active. {attempt.status}")
        log.info("%s took over from %s", self._name, describe(active))

    async def _active_to_replace(self) -> NameNodeAddresses | None:
        """Returns the active NameNode, or None if it is the local one."""
        try:
            holder = await self._candidate.lock_holder()
        except LinkError as error:
            raise ServiceFailed(f"It is unknown which NameNode is active: {error}") from error
        if holder is None:
            raise ServiceFailed("No other node is currently active.")
        try:
            active = resolve(holder.data, (self._local, *self._settings.peers), "the lock")
        except HdfsdError as error:
            raise ServiceFailed(str(error)) from error
        return None if active.node_id == self._local.node_id else active

    async def _ask_standby_to_cede(self, peer: NameNodeAddresses) -> None:
        """Asks a standby's controller to cede. An unreachable controller is skipped; if it then
        wins the lock, this failover fails."""
        service = self._clients.zkfc(peer.zkfc)
        try:
            await reach(service, self._settings.graceful_fence_connect_ms, self._timeout_ms)
            await service.cede_active(self._timeout_ms, deadline_ms=self._timeout_ms)
        except LinkError as error:
            log.warning("the controller of %s can't be asked to cede: %s", describe(peer), error)
            await service.close()
        else:
            self._ceded.append(service)

    async def _ask_active_to_cede(self, active: NameNodeAddresses) -> None:
        """Asks the active NameNode's controller to cede. A link that loses packets is a usual
        reason for a failover, so a lost answer counts as success if the lock has been given up."""
        name = describe(active)
        log.info("asking the controller of %s to cede for %d ms", name, self._timeout_ms)
        service = self._clients.zkfc(active.zkfc)
        self._ceded.append(service)
        for tries in range(1, CEDE_TRIES + 1):
            try:
                await service.cede_active(self._timeout_ms, deadline_ms=self._timeout_ms)
                return
            except LinkError as error:
                log.warning("the controller of %s has not answered: %s", name, error)
                if await self._is_lock_given_up():
                    return
                if isinstance(error, ConnectFailed):
                    raise ServiceFailed(
                        f"The controller of {name}, which is active, can't be reached: {error}"
                    ) from error
                if tries == CEDE_TRIES or not isinstance(error, OutcomeUnknown):
                    raise

    async def _is_lock_given_up(self) -> bool:
        """Returns whether the lock is known to be free, or to be held by this controller."""
        try:
            holder = await self._candidate.lock_holder()
        except LinkError:
            return False
        return holder is None or holder.mine

    async def _let_rejoin(self) -> None:
        for service in self._ceded:
            try:
                await service.cede_active(-1, deadline_ms=self._timeout_ms)
            except HdfsdError as error:
                log.warning(
                    "a controller stays out of the election for up to %d ms more: %s",
                    self._timeout_ms,
                    error,
                )
            finally:
                await service.close()

    async def _attempt_after(self, number: int) -> Attempt:
        """Waits for the first attempt to become active that has a number above `number`."""
        try:
            async with asyncio.timeout((self._timeout_ms + ATTEMPT_WAIT_MS) / 1000):
                while self._history.attempt.number <= number:
                    if self._policy.health is not HealthState.SERVICE_HEALTHY:
                        raise ServiceFailed(
                            "Unable to become active. Service became unhealthy while trying to"
                            " failover."
                        )
                    await self._history.next_change()
        except TimeoutError:
            lease = self._settings.lease
            raise ServiceFailed(
                "Unable to become active. Local node did not get an opportunity to do so from"
                f" {lease.kind if lease else 'ZooKeeper'}, or the local node took too long to"
                " transition to active."
            ) from None
        return self._history.attempt

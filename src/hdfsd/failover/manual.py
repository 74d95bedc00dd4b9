"""Driver. A manual failover without controllers (Hadoop's FailoverController).

Checks the new node, makes the old one standby by request or by fencing, then makes the new node
active. If that fails and the old node was not fenced, it fails back.
"""

from __future__ import annotations

import logging
from collections.abc import Callable

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.errors import HdfsdError, HealthCheckFailed
from hdfsd.failover.calls import Clients, RequestSource
from hdfsd.failover.fence.fence_methods import Subject
from hdfsd.failover.fence.fencing import Fencer, FencingFailed
from hdfsd.failover.policy import ServiceState
from hdfsd.failover.target import describe

log = logging.getLogger(__name__)


class FailoverFailed(HdfsdError):
    """The error that a failover failed, completely or in part. The message says how far it got."""


class ManualFailover:
    def __init__(
        self,
        clients: Clients,
        fencer: Fencer,
        source: RequestSource,
        *,
        new_active_timeout_ms: int,
        name: Callable[[NameNodeAddresses], str] = describe,
    ) -> None:
        """Prepares a failover. `name` returns the name of a NameNode for messages."""
        self._name = name
        self._clients = clients
        self._fencer = fencer
        self._source = source
        self._timeout_ms = new_active_timeout_ms

    async def failover(
        self,
        old: NameNodeAddresses,
        new: NameNodeAddresses,
        *,
        force_fence: bool,
        force_active: bool,
    ) -> None:
        """Makes `old` standby and `new` active. Raises FailoverFailed."""
        await self._check(old, new, force_active=force_active)
        refusal = await self._fencer.try_graceful(old)
        fence = force_fence or refusal is not None
        if fence:
            try:
                await self._fencer.force((new, Subject.TARGET), (old, Subject.SOURCE))
            except FencingFailed as error:
                raise FailoverFailed(
                    f"Unable to fence {self._name(old)}. Fencing failed."
                ) from error
        try:
            await self._make_active(new)
        except HdfsdError as error:
            log.error("unable to make %s active: %s", self._name(new), error)
            raise await self._failed(old, new, fenced=fence) from error

    async def _check(
        self, old: NameNodeAddresses, new: NameNodeAddresses, *, force_active: bool
    ) -> None:
        if old.for_servers == new.for_servers:
            raise FailoverFailed("Can't failover a service to itself")
        service = self._clients.ha_service(new.for_servers)
        try:
            try:
                status = await service.status(deadline_ms=self._timeout_ms)
            except HdfsdError as error:
                raise FailoverFailed(
                    f"Unable to get service state for {self._name(new)}"
                ) from error
            if status.state is not ServiceState.STANDBY:
                state = status.state.name.lower()
                raise FailoverFailed(f"Can't failover to an {state} service")
            if not status.ready and not force_active:
                raise FailoverFailed(
                    f"{self._name(new)} is not ready to become active: {status.not_ready_reason}"
                )
            try:
                await service.monitor_health(deadline_ms=self._timeout_ms)
            except HealthCheckFailed as error:
                raise FailoverFailed("Can't failover to an unhealthy service") from error
            except HdfsdError as error:
                raise FailoverFailed("Got an IO exception") from error
        finally:
            await service.close()

    async def _make_active(self, namenode: NameNodeAddresses) -> None:
        service = self._clients.ha_service(namenode.for_servers)
        try:
            await service.transition(
                ServiceState.ACTIVE, self._source, deadline_ms=self._timeout_ms
            )
        finally:
            await service.close()

    async def _failed(
        self, old: NameNodeAddresses, new: NameNodeAddresses, *, fenced: bool
    ) -> FailoverFailed:
        """Fails back unless the old active was fenced; returns the error to raise."""
        message = f"Unable to failover to {self._name(new)}"
        if not fenced:
            try:
                # The new node is fenced by force, because it may still be becoming active.
                await self.failover(new, old, force_fence=True, force_active=True)
            except FailoverFailed as error:
                message += f". Failback to {self._name(old)} failed ({error})"
        return FailoverFailed(message)

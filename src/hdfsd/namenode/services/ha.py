"""Driver. HAServiceProtocol of a NameNode: state, health, transitions."""

from __future__ import annotations

from collections.abc import Collection

from hdfsd.base.errors import AccessControl, HealthCheckFailed, ServiceFailed
from hdfsd.journal.rules.members import MISSES_JOURNALS, attach, namespace_of
from hdfsd.namenode.background.monitors import Monitors
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.ha.lifecycle import Lifecycle
from hdfsd.namenode.ha.predecessor import BECOMING_ACTIVE
from hdfsd.namenode.services.client_reads import HA_STATES
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.rpc.intended_host import require_intended
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.attachments import NAMESPACE
from hdfsd.protocol.wire.messages import ha_service
from hdfsd.protocol.wire.services import HA_SERVICE_PROTOCOL
from hdfsd.protocol.wire.status_texts import IN_SAFE_MODE


@serves(HA_SERVICE_PROTOCOL)
class HaService:
    """The handlers of org.apache.hadoop.ha.HAServiceProtocol. Only superusers may call them, as in
    Hadoop."""

    def __init__(
        self,
        context: HandlerContext,
        lifecycle: Lifecycle,
        monitors: Monitors,
        *,
        automatic_failover: bool,
        active_in_safemode: bool,
        hosts: Collection[str] = (),
    ) -> None:
        """`hosts` are the configured names of this NameNode."""
        self._hosts = hosts
        self._namespace = namespace_of(context.state.info.storage)
        self._context = context
        self._lifecycle = lifecycle
        self._monitors = monitors
        self._automatic = automatic_failover
        self._active_in_safemode = active_in_safemode

    def monitor_health(
        self, request: ha_service.MonitorHealthRequestProto, call: Call
    ) -> ha_service.MonitorHealthResponseProto:
        require_intended(request, self._hosts, self._namespace)
        if self._monitors.unhealthy is not None:
            raise HealthCheckFailed(
                f"The NameNode has no resources available: {self._monitors.unhealthy}"
            )
        if (hang := self._lifecycle.disk_hang) is not None:
            raise HealthCheckFailed(hang)
        if self._context.state.unfit is not None:
            raise HealthCheckFailed(self._context.state.unfit)
        return ha_service.MonitorHealthResponseProto()

    def get_service_status(
        self, request: ha_service.GetServiceStatusRequestProto, call: Call
    ) -> ha_service.GetServiceStatusResponseProto:
        require_intended(request, self._hosts, self._namespace)
        state = self._context.state.ha_state
        reason = self._not_ready(state)
        status = ha_service.GetServiceStatusResponseProto(
            state=HA_STATES[state],
            readyToBecomeActive=reason is None,
            notReadyReason=reason or "",
        )
        details: dict[str, object] = {NAMESPACE: self._context.state.info.storage.colon_form()}
        if self._lifecycle.is_becoming_active:
            details[BECOMING_ACTIVE] = True
        committer = self._lifecycle.committer
        if state is HAState.ACTIVE and committer is not None and not committer.is_confirmed():
            details[MISSES_JOURNALS] = True
        return attach(status, None, details)

    def _not_ready(self, state: HAState) -> str | None:
        if state is HAState.INITIALIZING or state is HAState.OBSERVER:
            return f"State is {state.value}"
        if state is not HAState.STANDBY:
            return None
        if reason := self._lifecycle.not_ready or self._lifecycle.shortfall:
            return reason
        safe_mode = self._context.state.blocks.safe_mode
        if safe_mode.active:
            tip = safe_mode.message(self._context.clock.now_ms())
            return f"{IN_SAFE_MODE} {tip}"
        return None

    async def transition_to_active(
        self, request: ha_service.TransitionToActiveRequestProto, call: Call
    ) -> ha_service.TransitionToActiveResponseProto:
        require_intended(request, self._hosts, self._namespace)
        self._check_source(request.reqInfo.reqSource, call)
        state = self._context.state
        if not self._active_in_safemode and state.blocks.safe_mode.active:
            raise ServiceFailed("NameNode still not leave safemode")
        await self._lifecycle.become_active()
        return ha_service.TransitionToActiveResponseProto()

    async def transition_to_standby(
        self, request: ha_service.TransitionToStandbyRequestProto, call: Call
    ) -> ha_service.TransitionToStandbyResponseProto:
        require_intended(request, self._hosts, self._namespace)
        source = request.reqInfo.reqSource
        self._check_source(source, call)
        observing = self._context.state.ha_state is HAState.OBSERVER
        # An operator may have made this NameNode an observer since its controller decided. The
        # controller only requires that it is not active.
        if not (observing and source == ha_service.REQUEST_BY_ZKFC):
            await self._lifecycle.become_standby()
        return ha_service.TransitionToStandbyResponseProto()

    async def transition_to_observer(
        self, request: ha_service.TransitionToObserverRequestProto, call: Call
    ) -> ha_service.TransitionToObserverResponseProto:
        require_intended(request, self._hosts, self._namespace)
        self._check_source(request.reqInfo.reqSource, call)
        await self._lifecycle.become_observer()
        return ha_service.TransitionToObserverResponseProto()

    def _check_source(self, source: int, call: Call) -> None:
        """Checks who may request a change of state (NameNode.checkHaStateChange)."""
        if source == ha_service.REQUEST_BY_USER and self._automatic:
            raise AccessControl(
                "Manual HA control for this NameNode is disallowed, because automatic HA "
                "is enabled."
            )
        if source == ha_service.REQUEST_BY_ZKFC and not self._automatic:
            raise AccessControl(
                f"Request from ZK failover controller at {call.caller.address} denied since "
                "automatic HA is not enabled"
            )

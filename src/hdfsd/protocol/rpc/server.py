"""Driver. Serves RPC protocols at one address: listens, closes idle connections, and owns what its
connections share: the intake, the dispatcher and the call queue.

A handler returns one of these:
- its reply
- DEFERRED: it replies later through its Call (group commit, D3)
- an awaitable, for which the server starts a task
- work that takes too long to be done at once; the handler runs again afterwards
"""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Callable, Collection, Mapping
from dataclasses import replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import (
    InvariantBroken,
    RemoteFault,
)
from hdfsd.base.ids import Address
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.login import Login
from hdfsd.base.ports.network import Listener, Network
from hdfsd.protocol.rpc.call import DEFERRED, NO_CALL_ID, Call, Deferred, Handler, Result, fault_of
from hdfsd.protocol.rpc.call_counts import CallCounts
from hdfsd.protocol.rpc.connection import Caller, Request
from hdfsd.protocol.rpc.dispatcher import Dispatcher
from hdfsd.protocol.rpc.frames import TOO_LATE
from hdfsd.protocol.rpc.intake import Intake
from hdfsd.protocol.rpc.meta import ProtocolMetaInfo
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.routes import Routes, handlers_of
from hdfsd.protocol.rpc.scheduling.fair_queue import FairQueue
from hdfsd.protocol.rpc.scheduling.scheduler import Line, Scheduler
from hdfsd.protocol.rpc.scheduling.settings import (
    QueueSettings,
    ServerLimits,
    ServerSettings,
    queue_settings,
)
from hdfsd.protocol.rpc.scheduling.slow_calls import SlowCalls
from hdfsd.protocol.rpc.served_connection import ServedConnection
from hdfsd.protocol.rpc.shared_runs import SharedRuns
from hdfsd.protocol.wire.framing import read_delimited
from hdfsd.protocol.wire.services import (
    PROTOCOL_META_INFO,
    Method,
)

__all__ = [
    "DEFERRED",
    "TOO_LATE",
    "Call",
    "Deferred",
    "Handler",
    "Result",
    "RpcServer",
    "ServerLimits",
    "fault_of",
    "handlers_of",
]

log = logging.getLogger("hdfsd.rpc.server")

IDLE_MS_MIN = 2_000
SCAN_S_MAX = 10


class RpcServer:
    """A server of the protocols of `services`, and of ProtocolMetaInfoPB, at one address."""

    def __init__(
        self,
        services: Mapping[str, object],
        *,
        clock: Clock,
        policy: CallPolicy | None = None,
        state_id: Callable[[], int] | None = None,
        on_broken: Callable[[InvariantBroken], None] | None = None,
        limits: ServerLimits | None = None,
    ) -> None:
        """`state_id` returns the state id for every reply (only in namespaces with observers).

        `on_broken` is called when a handler finds an invariant violated: all connections are
        aborted by then, and `run` raises the same error.
        """
        self.policy = policy or CallPolicy()
        self.limits = limits or ServerLimits()
        self.clock = clock
        self.counts = CallCounts()
        self.state_id = state_id
        self._on_broken = on_broken
        self._services = {**services, PROTOCOL_META_INFO: ProtocolMetaInfo(tuple(services))}
        self.routes = Routes(self._services, self.policy)
        self.dispatcher = Dispatcher(self.policy)
        self.joins = self.dispatcher.joins
        self.intake = Intake(
            self.routes,
            self.policy,
            self.dispatcher,
            native_counts=self.counts.native,
            state_id=state_id,
            on_broken=self.broken,
        )
        self.shared_runs = SharedRuns(self)
        self.login: Login | None = None
        self.scheduler: Scheduler | None = None
        self.slow_calls: SlowCalls | None = None
        self.connections_max = 0
        self._listener: Listener | None = None
        self._connections: dict[ServedConnection, None] = {}
        self._broken: InvariantBroken | None = None
        self._broken_event = asyncio.Event()
        self._idle_timer: asyncio.TimerHandle | None = None

    @property
    def address(self) -> Address:
        """The address that the server listens on; the server must have been started."""
        assert self._listener is not None
        return self._listener.address

    @property
    def connection_count(self) -> int:
        return len(self._connections)

    @property
    def protocols(self) -> Collection[str]:
        return self._services.keys()

    @property
    def call_queue(self) -> FairQueue[Line] | None:
        return None if self.scheduler is None else self.scheduler.queue

    def connections_by_user(self) -> Counter[str]:
        callers = (connection.caller for connection in self._connections)
        return Counter(caller.user for caller in callers if caller is not None)

    def unanswered(self) -> tuple[int, int]:
        """Counts the calls that wait to be dispatched, and the dispatched calls that have no reply
        yet."""
        waiting = sum(connection.waiting for connection in self._connections)
        return waiting, sum(connection.peer.unanswered for connection in self._connections)

    async def start(self, network: Network, address: Address) -> None:
        """Starts listening, and authenticates callers as the network's login requires. Raises
        ConfigError."""
        if (conf := self.policy.conf) is not None:
            settings = ServerSettings.from_configuration(conf)
            self.limits = replace(
                self.limits,
                idle_ms=max(IDLE_MS_MIN, 2 * settings.client_idle_ms),
                idle_connections_min=settings.idle_connections_min,
                client_timeout_ms=settings.client_timeout_ms,
            )
            self.connections_max = settings.connections_max
            if settings.logs_slow_calls:
                self.slow_calls = SlowCalls(settings.slow_call_ms)
            self.set_call_queue(queue_settings(conf, address.port, self.limits.handlers_key))
        self.login = login = network.login
        if login is not None and login.settings.kerberos:
            self.intake.kerberos = login
        self._listener = await network.listen(address, lambda: ServedConnection(self))
        self.policy.servers.append(self)
        self._schedule_idle_scan()

    async def run(self) -> None:
        """Waits until cancelled; raises InvariantBroken when a handler found one violated."""
        await self._broken_event.wait()
        assert self._broken is not None
        raise self._broken

    async def stop(self) -> None:
        """Stops listening, aborts all connections and cancels the running handlers."""
        if self in self.policy.servers:
            self.policy.servers.remove(self)
        if self._idle_timer is not None:
            self._idle_timer.cancel()
            self._idle_timer = None
        if self._listener is not None:
            await self._listener.close()
        self._abort_connections()
        self.shared_runs.close()
        await self.dispatcher.cancel_handlers()

    # -- the call queue

    def read_call_queue(self, conf: Configuration) -> QueueSettings | None:
        """Returns the call queue that `conf` gives this running server. Raises ConfigError."""
        return queue_settings(conf, self.address.port, self.limits.handlers_key)

    def set_call_queue(self, settings: QueueSettings | None) -> None:
        """Replaces the call queue. Waiting calls move to the new one, or are dispatched at once."""
        former = self.scheduler
        self.scheduler = (
            None if settings is None else Scheduler(settings, self.clock, self.is_change)
        )
        if former is not None:
            if self.scheduler is not None:
                self.scheduler.queue.revision += former.queue.revision
            for connection in list(self._connections):
                connection.requeue(former)

    async def wait_for_turn(self, caller: Caller, method: Method) -> None:
        """Queues a call from within the process. Raises RemoteFault if it must back off."""
        if self.scheduler is None:
            return
        header = read_delimited(method.request_header, 0)[0]
        request = Request(NO_CALL_ID, b"", 0, None, header, None)
        try:
            await self.scheduler.wait_for_turn(caller.user, request)
        except RemoteFault:
            self.counts.backed_off += 1
            raise

    def is_change(self, request: Request) -> bool:
        try:
            return not self.routes.find(request.header).method.read_only
        except RemoteFault:
            return False

    # -- used by the connections

    def add_connection(self, connection: ServedConnection) -> None:
        self._connections[connection] = None

    def remove_connection(self, connection: ServedConnection) -> None:
        self._connections.pop(connection, None)

    def forget_run_keys(self) -> None:
        """Makes all connections ask the intake again whether their calls may share runs."""
        for connection in self._connections:
            connection.forget_run_keys()

    def broken(self, error: InvariantBroken) -> None:
        """Stops serving after a violated invariant: no more calls are answered."""
        if self._broken is not None:
            return
        log.critical("invariant broken: %s", error, exc_info=error)
        self._broken = error
        self.intake.offers_runs = False
        self._broken_event.set()
        self._abort_connections()
        if self._on_broken is not None:
            self._on_broken(error)

    @property
    def is_broken(self) -> bool:
        return self._broken is not None

    # -- idle connections

    def _schedule_idle_scan(self) -> None:
        loop = asyncio.get_running_loop()
        self._idle_timer = loop.call_later(
            min(self.limits.idle_ms / 2000, SCAN_S_MAX), self._close_idle
        )

    def _close_idle(self) -> None:
        self.counts.tick(self.clock.now_ms())
        self.joins.expire(self.clock.now_ms())
        oldest_ms = self.clock.now_ms() - self.limits.idle_ms
        for connection in list(self._connections):
            if len(self._connections) < self.limits.idle_connections_min:
                break
            if connection.idle_since(oldest_ms):
                connection.close("idle")
        self._schedule_idle_scan()

    def _abort_connections(self) -> None:
        for connection in list(self._connections):
            connection.abort()

"""Driver. Reads the requests of one connection of an RPC server, and passes them to rpc.intake.

All complete requests of one read are served synchronously (D4), and `rpc.peer` sends the replies.
A connection stops reading while its client does not read, or while too many of its calls are
unanswered. A server with a call queue passes the calls of users through rpc.scheduling first.
While no call waits there, the single calls of clients share runs (rpc.shared_runs).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable
from functools import partial
from typing import Protocol, cast

from hdfsd.base.errors import (
    AuthorizationFailed,
    RemoteFault,
    SaslFailed,
)
from hdfsd.base.ids import unmapped
from hdfsd.base.ports.login import Login
from hdfsd.protocol.rpc.connection import (
    Caller,
    Output,
    Protect,
    ProxyContext,
    Request,
    ServerConnection,
    ServerEvent,
)
from hdfsd.protocol.rpc.connection_budget import CONNECTIONS
from hdfsd.protocol.rpc.intake import Intake
from hdfsd.protocol.rpc.late_calls.connection_age import age_ns
from hdfsd.protocol.rpc.peer import Peer, PeerServer
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.scheduling.scheduler import UNQUEUED_PROTOCOLS, Line, Scheduler
from hdfsd.protocol.rpc.shared_runs import Groups, RunKey, SharedRuns
from hdfsd.protocol.wire.services import (
    CLIENT_DATANODE_PROTOCOL,
    CLIENT_PROTOCOL,
)

log = logging.getLogger("hdfsd.rpc.served_connection")

DAEMON_GRACE_MS = 60_000
"""When file descriptors run out, the connection that has been idle longest is closed. This much is
taken off the idle time of other daemons, because losing their connections can cause a failover."""
RUN_KEYS_MAX = 128
RUN_HEADER_BYTES_MAX = 128
"""The number and the size of the request headers whose run keys a connection remembers."""


class Server(PeerServer, Protocol):
    """The part of rpc.server.RpcServer that its connections use."""

    policy: CallPolicy
    intake: Intake
    login: Login | None
    scheduler: Scheduler | None
    shared_runs: SharedRuns
    connections_max: int

    @property
    def connection_count(self) -> int: ...

    @property
    def is_broken(self) -> bool: ...

    def add_connection(self, connection: ServedConnection) -> None: ...

    def remove_connection(self, connection: ServedConnection) -> None: ...


class ServedConnection(asyncio.Protocol):
    """One connection. Its core (rpc.connection) turns the received bytes into events."""

    def __init__(self, server: Server) -> None:
        self._server = server
        self._loop = asyncio.get_running_loop()
        self._transport: asyncio.Transport | None = None
        self._core: ServerConnection = ServerConnection(
            "", server.limits.frame_bytes_max, server.login, server.policy.stages.verify_token
        )
        self._handshake_timer: asyncio.TimerHandle | None = None
        self.peer = Peer(server, self, self._core)
        self.outbox = self.peer.outbox
        self._backlog: list[ServerEvent] = []
        """The events that were received but not processed yet, because the client does not read its
        replies, or its caller is still being looked up or authorised."""
        self._waiting_for: asyncio.Future[None] | None = None
        """The pending admission of the caller, or a pause in a long batch."""
        self._line: Line | None = None
        """The events that wait in the server's call queue. They come after `_backlog`."""
        self._is_client_slow = False
        self.is_reading = True
        self._now_ns = server.clock.now_ns
        self._shares_runs = False
        self._run_keys: dict[bytes, RunKey] = {}
        self.run_keys: dict[bytes, RunKey] | None = None
        """The keys by request header with which the extension groups the calls of a lent socket.
        None makes it pass the next data to `take_call`."""

    # -- asyncio.Protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self.outbox.attach(self._transport)
        peer = transport.get_extra_info("peername")
        if peer:
            self._core.address, self._core.port = unmapped(str(peer[0])), peer[1]
        self.peer.received_ns = self._now_ns()
        self.peer.term = self._server.policy.terms.at(self.peer.received_ns - age_ns(transport))
        self._server.add_connection(self)
        close = partial(self._loop.call_soon_threadsafe, self.abort)
        if 0 < self._server.connections_max < self._server.connection_count:
            self._drop()
        elif self._server.is_broken or not CONNECTIONS.admit(self, self._idle_ms, close):
            self.abort()
        elif (login := self._server.intake.kerberos) is not None:
            limit_s = login.settings.handshake_ms / 1000
            self._handshake_timer = self._loop.call_later(limit_s, self._end_slow_handshake)

    def _drop(self) -> None:
        server = self._server
        server.remove_connection(self)
        server.counts.dropped += 1
        if server.counts.dropped.bit_count() == 1:
            log.warning(
                "closing the connection of %s: ipc.server.max.connections allows only %d"
                " (%d were closed so far)",
                self._core.address,
                server.connections_max,
                server.counts.dropped,
            )
        self.abort()

    def _end_slow_handshake(self) -> None:
        if self._core.caller is None:
            self._refuse(SaslFailed("The client has not authenticated in time"))
            self.abort()

    def connection_lost(self, exc: Exception | None) -> None:
        self._transport = None
        self.reclaim_socket()
        if self._handshake_timer is not None:
            self._handshake_timer.cancel()
        if self._waiting_for is not None:
            self._waiting_for.cancel()
        self._discard_events()
        self.outbox.detach()
        self._server.remove_connection(self)
        CONNECTIONS.release(self)
        self.peer.disconnected()

    @property
    def heard_ms(self) -> int:
        """The last time at which data arrived, or the present while this side does not read."""
        is_paused = not self.is_reading and self._transport is not None
        return (self._now_ns() if is_paused else self.peer.received_ns) // 1_000_000

    @property
    def pulse_ms(self) -> int:
        return self._core.pulse_ms

    @property
    def is_lossy(self) -> bool:
        return self._core.is_lossy

    def data_received(self, data: bytes) -> None:
        if self._shares_runs:
            self._server.shared_runs.add(self, data)
        else:
            self.serve_data(data)

    def serve_data(self, data: bytes) -> None:
        self.peer.received_ns = self.peer.mark_ns = self._now_ns()
        self._server.counts.received_bytes += len(data)
        events = self._core.receive(data)
        if self._server.scheduler is None and not self._backlog and self._waiting_for is None:
            self._process(events)  # `_accept` would do the same, but takes longer.
        else:
            self._accept(events)

    def _accept(self, events: list[ServerEvent]) -> None:
        scheduler = self._server.scheduler
        if scheduler is not None and (line := self._line or self._open_line()) is not None:
            scheduler.add(line, events)
            self.update_reading()
        elif self._backlog or self._waiting_for is not None:
            self._backlog += events
        else:
            self._process(events)

    def eof_received(self) -> None:
        if self._shares_runs:
            self._server.shared_runs.serve()
        self.outbox.finish_sending()

    def pause_writing(self) -> None:
        self._is_client_slow = True
        self.update_reading()

    def resume_writing(self) -> None:
        self._is_client_slow = False
        self._resume(admitted=False)

    # -- shared runs

    def take_call(self, data: bytes, now_ns: int, groups: Groups) -> None:
        """Adds the received call to a group of calls from other connections, which are answered
        together. Any other data is served as usual."""
        server, transport = self._server, self._transport
        if transport is None or transport.is_closing():
            return
        self.peer.received_ns = now_ns
        server.counts.received_bytes += len(data)
        events = self._core.receive(data)
        if self.outbox.loan is not None:
            self._publish_run_keys()
        is_waiting = self._backlog or self._is_client_slow or self._waiting_for is not None
        if len(events) == 1 and not is_waiting:
            request = events[0]
            if type(request) is Request:
                key = self._run_keys.get(request.header) or self._find_run_key(request.header)
                groups[key][self] = request
                return
        self.peer.mark_ns = self._now_ns()
        self._accept(events)

    def _publish_run_keys(self) -> None:
        self.run_keys = self._run_keys if self._core.is_between_calls else None

    def _find_run_key(self, header: bytes) -> RunKey:
        assert self._core.caller is not None
        key = self._server.shared_runs.key_of(self.peer, self._core.caller, header)
        if len(header) <= RUN_HEADER_BYTES_MAX and len(self._run_keys) < RUN_KEYS_MAX:
            self._run_keys[header] = key
        return key

    def forget_run_keys(self) -> None:
        self._run_keys.clear()
        self.reclaim_socket()  # The extension remembers the key of a lent socket's last call.

    def lend_socket(self) -> None:
        """Lets the extension read the socket in place of the transport."""
        transport = self._transport
        if transport is not None and self.is_reading and not transport.is_closing():
            if loan := self._server.shared_runs.borrow(self, transport, self._core.private_frames):
                self.outbox.loan = loan
                self._publish_run_keys()
                transport.pause_reading()

    def reclaim_socket(self) -> None:
        """Lets the transport read the socket again, if the extension does that now."""
        if self.outbox.loan is not None:
            if self._transport is not None and not self._transport.is_closing():
                self._transport.resume_reading()
            self.outbox.end_loan()

    def admit(self, request: Request) -> bool:
        """Returns whether a call from `take_call` is admitted now. Otherwise it waits for its
        admission here, or is refused."""
        assert self._core.caller is not None
        try:
            waiting = self._server.intake.admit(self.peer, self._core.caller, self._core.protocol)
        except AuthorizationFailed as fault:
            self._refuse(fault)
            return False
        if waiting is not None:
            self._continue_after(waiting, [request], admitted=True)
        return waiting is None

    def serve_call(self, request: Request) -> None:
        """Serves a call from `take_call` outside of a shared run."""
        if not self._server.is_broken:
            self.peer.mark_ns = self._now_ns()
            self._accept([request])

    def begin_calls(self) -> None:
        """Decides at the first call whether this connection's calls may share runs. Other daemons'
        calls are never delayed for that, and the log of slow calls needs the time of each call."""
        server, transport = self._server, self._transport
        self._shares_runs = (
            server.policy.stages.run_key is not None
            and server.slow_calls is None
            and self._core.protocol == CLIENT_PROTOCOL
            and transport is not None
            and transport.get_extra_info("socket") is not None
        )
        if self._shares_runs:
            self.peer.send_with_others = server.shared_runs.send_soon

    # -- the call queue

    def _open_line(self) -> Line | None:
        caller = self._core.caller
        if caller is not None and self._core.protocol not in UNQUEUED_PROTOCOLS:
            self._line = Line(caller.user, self)
        return self._line

    @property
    def is_ready(self) -> bool:
        return (
            not (self._backlog or self._is_client_slow or self._waiting_for is not None)
            and self._transport is not None
            and not self._transport.is_closing()
        )

    def take_turn(self, events: list[ServerEvent], fault: RemoteFault | None) -> None:
        if fault is not None:
            for event in events:
                if isinstance(event, Request):
                    self._server.counts.backed_off += 1
                    self.peer.send_fault(event, fault)
            events = [event for event in events if not isinstance(event, Request)]
        self.peer.mark_ns = self._now_ns()
        self._process(events)
        self.update_reading()

    def requeue(self, former: Scheduler) -> None:
        """Moves the waiting events out of a call queue that has been replaced."""
        line, self._line = self._line, None
        if line is not None and (events := former.withdraw(line)):
            self.peer.mark_ns = self._now_ns()
            self._accept(events)
            self.update_reading()

    def _discard_events(self) -> None:
        self._backlog.clear()
        if self._line is not None and self._server.scheduler is not None:
            self._server.scheduler.withdraw(self._line)

    # -- requests

    def _resume(self, *, admitted: bool) -> None:
        """Processes the backlog, unless there is still something to wait for."""
        if self._is_client_slow or self._waiting_for is not None:
            return
        events, self._backlog = self._backlog, []
        self.peer.mark_ns = self._now_ns()
        self._process(events, admitted=admitted)
        if self._line is not None and self._server.scheduler is not None:
            self._server.scheduler.update(self._line)
        self.update_reading()

    def _continue_after(
        self, waiting: Awaitable[None], events: list[ServerEvent], *, admitted: bool
    ) -> None:
        """Queues the events until `waiting` has ended. If it raises RemoteFault, the connection is
        refused. `admitted` says that the requests need no admission afterwards."""
        self._backlog = events
        self._waiting_for = asyncio.ensure_future(waiting)
        self._waiting_for.add_done_callback(partial(self._on_waited, admitted=admitted))
        self.update_reading()

    def _on_waited(self, waited: asyncio.Future[None], *, admitted: bool) -> None:
        self._waiting_for = None
        if waited.cancelled():
            return
        try:
            waited.result()
        except RemoteFault as fault:
            self._refuse(fault)
        else:
            self._resume(admitted=admitted)

    def _refuse(self, fault: RemoteFault) -> None:
        self._server.counts.refused += 1
        self._discard_events()
        self.outbox.add(self._core.refuse(fault))
        self.close(fault.message)

    def _process(self, events: list[ServerEvent], *, admitted: bool = False) -> None:
        intake, limits, caller = self._server.intake, self._server.limits, self._core.caller
        peer = self.peer
        peer.is_dispatching = True
        bytes_max = limits.output_bytes_max
        end, until_ns = 0, peer.mark_ns + limits.batch_ms * 1_000_000
        while end < len(events):
            event = events[end]
            waiting = None
            try:
                if isinstance(event, Request):
                    assert caller is not None
                    if not admitted:
                        waiting = intake.admit(peer, caller, self._core.protocol)
                        admitted = True
                    if waiting is None:
                        end += intake.take(peer, caller, events, end, bytes_max)
                else:
                    end += 1
                    if isinstance(event, Output):
                        self.outbox.add(event.data)
                    elif isinstance(event, Protect):
                        self.outbox.flush()
                        self.outbox.wrap = event.wrap
                    elif isinstance(event, ProxyContext):
                        waiting = intake.authorize_proxy(event.caller)
                    else:
                        self.close(event.reason)
            except AuthorizationFailed as fault:
                self._refuse(fault)
                break
            if waiting is not None:
                self._continue_after(waiting, events[end:], admitted=admitted)
                break
            if self.outbox.collected_bytes >= bytes_max:
                self.outbox.flush()
            if self._is_client_slow:
                self._backlog = events[end:]
                break
            if peer.mark_ns > until_ns and end < len(events):
                self._continue_after(asyncio.sleep(0), events[end:], admitted=False)
                break
        peer.end_batch()
        if peer.unanswered >= limits.unanswered_max:
            self.update_reading()

    # -- reading

    def update_reading(self) -> None:
        """Reads only while the client reads its replies and not too many calls are unanswered."""
        queued = 0 if self._line is None else self._line.length
        wanted = (
            not self._is_client_slow
            and self._waiting_for is None
            and self.peer.unanswered + queued < self._server.limits.unanswered_max
        )
        if self._transport is None or wanted == self.is_reading or self._transport.is_closing():
            return
        self.is_reading = wanted
        if wanted:
            self._transport.resume_reading()
        else:
            self.reclaim_socket()
            self._transport.pause_reading()

    # -- idleness and closing

    @property
    def caller(self) -> Caller | None:
        """The caller; None until the connection context has been received."""
        return self._core.caller

    @property
    def waiting(self) -> int:
        """The number of requests that are not dispatched yet."""
        queued = 0 if self._line is None else self._line.waiting
        return queued + sum(isinstance(event, Request) for event in self._backlog)

    def idle_since(self, oldest_ms: int) -> bool:
        return not self._is_busy() and self.peer.received_ns < oldest_ms * 1_000_000

    def _is_busy(self) -> bool:
        is_queued = self._line is not None and self._line.length > 0
        return is_queued or self.peer.unanswered > 0 or self._waiting_for is not None

    def _idle_ms(self) -> int | None:
        if self._is_busy():
            return None
        idle_ms = (self._now_ns() - self.peer.received_ns) // 1_000_000
        has_called = self.peer.counts is not None
        if has_called and self._core.protocol not in (CLIENT_PROTOCOL, CLIENT_DATANODE_PROTOCOL):
            return idle_ms - DAEMON_GRACE_MS
        return idle_ms

    def close(self, reason: str) -> None:
        """Sends the last replies, and closes. The log has the reason before the client has them."""
        log.info("closing the connection of %s: %s", self._core.address, reason)
        self.outbox.flush()
        self.outbox.finish_sending()
        if self._transport is not None:
            self._transport.close()

    def abort(self) -> None:
        if self._transport is not None:
            self._transport.abort()

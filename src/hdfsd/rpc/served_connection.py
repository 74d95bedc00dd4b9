"""Driver. One connection of an RPC server: passes requests to the server's dispatcher
(rpc.dispatcher), and sends and counts the replies.

All complete frames of one read are dispatched synchronously, and their replies are sent in one
write (D4). A connection stops reading while its peer does not read, or while too many of its calls
are unanswered. A server with a call queue passes the calls of users through rpc.scheduling first.
Without one, the single calls of clients share runs (rpc.shared_runs).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Hashable
from dataclasses import dataclass
from functools import partial
from typing import Protocol, cast

from hdfsd.base.errors import (
    AuthorizationFailed,
    InvariantBroken,
    RemoteFault,
    SaslFailed,
)
from hdfsd.ports.clock import Clock
from hdfsd.ports.login import Login
from hdfsd.rpc.call import Call, HeldRun, fault_of
from hdfsd.rpc.call_counts import CallCounts, MethodCounts, UserCounts
from hdfsd.rpc.connection import (
    Caller,
    Output,
    Protect,
    ProxyContext,
    Request,
    ServerConnection,
    ServerEvent,
    failure_frame,
    success_frame,
)
from hdfsd.rpc.connection_budget import CONNECTIONS
from hdfsd.rpc.dispatcher import Dispatcher
from hdfsd.rpc.long_calls.departure import has_left
from hdfsd.rpc.outbox import Outbox
from hdfsd.rpc.policy import CallPolicy
from hdfsd.rpc.runs import Frames
from hdfsd.rpc.scheduling.scheduler import UNQUEUED_PROTOCOLS, Line, Scheduler
from hdfsd.rpc.scheduling.slow_calls import SlowCalls
from hdfsd.rpc.shared_runs import Groups, SharedRuns
from hdfsd.wire.framing import FRAME_BYTES_MAX
from hdfsd.wire.messages import EncodeError, Message, rpc_header
from hdfsd.wire.services import (
    CLIENT_DATANODE_PROTOCOL,
    CLIENT_PROTOCOL,
    Method,
)

log = logging.getLogger(__name__)

DAEMON_GRACE_MS = 60_000
"""When descriptors run out, a connection of another daemon counts as idle for this much less than
one of a client: the loss of a health check or of a journal write can cause a failover."""
EARLY_BYTES_PER_TIMEOUT = 4


@dataclass(frozen=True, slots=True)
class ServerLimits:
    frame_bytes_max: int = FRAME_BYTES_MAX
    """ipc.maximum.data.length"""
    unanswered_max: int = 1024
    """The number of unanswered calls at which a connection stops reading."""
    output_bytes_max: int = 1 << 20
    """The size of the collected replies at which they are written before the batch is complete."""
    batch_ms: int = 50
    """The time after which the remaining calls of a read let other connections go first (P7)."""
    idle_ms: int = 20_000
    """Twice ipc.client.connection.maxidletime: a connection idle for this long may be closed."""
    idle_connections_min: int = 4000
    """ipc.client.idlethreshold: with fewer connections, idle ones stay open."""
    handlers_key: str = "dfs.namenode.handler.count"
    """The key with the number of Hadoop's handler threads, which sizes the call queue."""
    client_timeout_ms: int = 0
    """ipc.client.rpc-timeout.ms: the silence after which Java's client gives up, if positive."""


class Server(Protocol):
    """The part of rpc.server.RpcServer that its connections use."""

    policy: CallPolicy
    limits: ServerLimits
    clock: Clock
    counts: CallCounts
    state_id: Callable[[], int] | None
    dispatcher: Dispatcher
    login: Login | None
    scheduler: Scheduler | None
    shared_runs: SharedRuns
    slow_calls: SlowCalls | None
    connections_max: int

    @property
    def connection_count(self) -> int: ...

    @property
    def is_broken(self) -> bool: ...

    def add_connection(self, connection: ServedConnection) -> None: ...

    def remove_connection(self, connection: ServedConnection) -> None: ...

    def broken(self, error: InvariantBroken) -> None: ...


class ServedConnection(asyncio.Protocol):
    """One connection: bytes go to its core, requests go to the dispatcher, and replies go out in
    batches."""

    __slots__ = (
        "_backlog",
        "_batch_work",
        "_core",
        "_counts",
        "_disconnect_listeners",
        "_dispatching",
        "_flush_scheduled",
        "_handshake_timer",
        "_line",
        "_long_calls",
        "_loop",
        "_mark_ns",
        "_now_ns",
        "_peer_slow",
        "_reading",
        "_received_ns",
        "_run_header",
        "_run_key",
        "_server",
        "_shares_runs",
        "_transport",
        "_waiting_for",
        "authorized_edition",
        "authorized_protocol",
        "outbox",
        "unanswered",
    )

    def __init__(self, server: Server) -> None:
        self._server = server
        self.authorized_protocol: str | None = None
        self.authorized_edition: tuple[int, int] | None = None
        self._loop = asyncio.get_running_loop()
        self._transport: asyncio.Transport | None = None
        self._core: ServerConnection = ServerConnection(
            "", server.limits.frame_bytes_max, server.login, server.policy.stages.verify_token
        )
        self._handshake_timer: asyncio.TimerHandle | None = None
        self.outbox = Outbox(server.counts)
        self._flush_scheduled = False
        self._dispatching = False
        self._batch_work: dict[Callable[[], None], None] = {}
        """Work to do once all calls of a read have been dispatched."""
        self._disconnect_listeners: dict[Hashable, Callable[[], None]] | None = None
        self._backlog: list[ServerEvent] = []
        """The events that were received but not processed yet, because the peer does not read its
        replies, or its caller is still being looked up or authorised."""
        self._waiting_for: asyncio.Future[None] | None = None
        """The pending admission of the caller, or a pause in a long batch."""
        self._line: Line | None = None
        """The events that wait in the server's call queue. They come after `_backlog`."""
        self._long_calls: dict[Call, asyncio.TimerHandle] = {}
        """The calls whose client is kept waiting, each with the timer of its next early byte."""
        self.unanswered = 0
        self._peer_slow = False
        self._reading = True
        self._now_ns = server.clock.now_ns
        self._received_ns = 0
        """The time at which the last data arrived."""
        self._mark_ns = 0
        """The time at which the next call begins, which is the end of the previous dispatch."""
        self._counts: UserCounts | None = None
        self._shares_runs = False
        self._run_header = b""
        self._run_key: Hashable | None = None
        """The dispatcher's `run_key` for `_run_header`, the request header of the last call."""

    # -- asyncio.Protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self.outbox.attach(self._transport)
        peer = transport.get_extra_info("peername")
        if peer:
            self._core.address, self._core.port = str(peer[0]), peer[1]
        self._received_ns = self._now_ns()
        self._server.add_connection(self)
        close = partial(self._loop.call_soon_threadsafe, self.abort)
        if 0 < self._server.connections_max < self._server.connection_count:
            self._drop()
        elif self._server.is_broken or not CONNECTIONS.admit(self, self._idle_ms, close):
            self.abort()
        elif (login := self._server.dispatcher.kerberos) is not None:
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
        while self._long_calls:
            self._long_calls.popitem()[1].cancel()
        self._discard_events()
        self.outbox.detach()
        self._server.remove_connection(self)
        CONNECTIONS.release(self)
        listeners, self._disconnect_listeners = self._disconnect_listeners or {}, None
        for listener in listeners.values():
            listener()

    def on_disconnect(self, key: Hashable, listener: Callable[[], None]) -> None:
        if self._disconnect_listeners is None:
            self._disconnect_listeners = {}
        self._disconnect_listeners[key] = listener

    @property
    def heard_ms(self) -> int:
        """The last time at which data arrived. While nothing is read, the peer counts as heard."""
        is_paused = not self._reading and self._transport is not None
        return (self._now_ns() if is_paused else self._received_ns) // 1_000_000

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
        self._received_ns = self._mark_ns = self._now_ns()
        self._server.counts.received_bytes += len(data)
        events = self._core.receive(data)
        if self._server.scheduler is None and not self._backlog and self._waiting_for is None:
            self._process(events)  # The usual case saves the call of `_accept`.
        else:
            self._accept(events)

    def _accept(self, events: list[ServerEvent]) -> None:
        scheduler = self._server.scheduler
        if scheduler is not None and (line := self._line or self._open_line()) is not None:
            scheduler.add(line, events)
            self._update_reading()
        elif self._backlog or self._waiting_for is not None:
            self._backlog += events
        else:
            self._process(events)

    def eof_received(self) -> None:
        if self._shares_runs:
            self._server.shared_runs.serve()
        self.outbox.finish_sending()

    def pause_writing(self) -> None:
        self._peer_slow = True
        self._update_reading()

    def resume_writing(self) -> None:
        self._peer_slow = False
        self._resume(admitted=False)

    # -- shared runs

    def take_call(self, data: bytes, now_ns: int, groups: Groups) -> None:
        """Adds the call in the data to its group, if it is the only event and may share a run.
        Otherwise serves the data."""
        server, transport = self._server, self._transport
        if transport is None or transport.is_closing():
            return
        self._received_ns = now_ns
        server.counts.received_bytes += len(data)
        events = self._core.receive(data)
        is_waiting = self._backlog or self._peer_slow or self._waiting_for is not None
        if len(events) == 1 and server.scheduler is None and not is_waiting:
            request = events[0]
            if type(request) is Request:
                if (header := request.header) != self._run_header or self._run_key is None:
                    assert self._core.caller is not None
                    self._run_header = header
                    self._run_key = server.dispatcher.run_key(self, self._core.caller, header)
                if self._run_key is not None:
                    groups[self._run_key][self] = request
                    return
        self._mark_ns = self._now_ns()
        self._accept(events)

    def lend_socket(self) -> None:
        """Lets the extension read the socket in place of the transport."""
        transport = self._transport
        if transport is not None and self._reading and not transport.is_closing():
            socket = transport.get_extra_info("socket").fileno()
            if self._server.shared_runs.watch(socket, self, transport.is_closing):
                self.outbox.lent_socket = socket
                transport.pause_reading()

    def reclaim_socket(self) -> None:
        """Lets the transport read the socket again, if the extension does that now."""
        socket, self.outbox.lent_socket = self.outbox.lent_socket, None
        if socket is not None:
            self._server.shared_runs.unwatch(socket)
            if self._transport is not None and not self._transport.is_closing():
                self._transport.resume_reading()

    def admit(self, request: Request) -> bool:
        """Returns whether a call from `take_call` is admitted now. Otherwise it waits for its
        admission here, or is refused."""
        assert self._core.caller is not None
        try:
            waiting = self._server.dispatcher.admit(self, self._core.caller, self._core.protocol)
        except AuthorizationFailed as fault:
            self._refuse(fault)
            return False
        if waiting is not None:
            self._continue_after(waiting, [request], admitted=True)
        return waiting is None

    def serve_call(self, request: Request) -> None:
        """Serves a call from `take_call` that no shared run has answered."""
        if not self._server.is_broken:
            self._mark_ns = self._now_ns()
            self._process([request])

    def begin_dispatch(self, now_ns: int) -> None:
        self._mark_ns = now_ns

    def defer_shared(self, run: HeldRun, began_ns: int) -> None:
        """Counts this connection's call in a shared run whose replies are held."""
        self._mark_ns = began_ns
        self.defer(run, 1)
        if self.unanswered >= self._server.limits.unanswered_max:
            self._update_reading()

    def _may_share_runs(self) -> bool:
        """Returns whether this is a client's socket. Other daemons make no calls that have runs,
        and the log of slow calls needs the time of each call."""
        server, transport = self._server, self._transport
        return (
            server.policy.stages.run_key is not None
            and server.slow_calls is None
            and self._core.protocol == CLIENT_PROTOCOL
            and transport is not None
            and transport.get_extra_info("socket") is not None
        )

    # -- the call queue

    def _open_line(self) -> Line | None:
        caller = self._core.caller
        if caller is not None and self._core.protocol not in UNQUEUED_PROTOCOLS:
            self._line = Line(caller.user, self)
        return self._line

    @property
    def is_ready(self) -> bool:
        return (
            not (self._backlog or self._peer_slow or self._waiting_for is not None)
            and self._transport is not None
            and not self._transport.is_closing()
        )

    def take_turn(self, events: list[ServerEvent], fault: RemoteFault | None) -> None:
        if fault is not None:
            for event in events:
                if isinstance(event, Request):
                    self._server.counts.backed_off += 1
                    self._send_fault(event, fault)
            events = [event for event in events if not isinstance(event, Request)]
        self._mark_ns = self._now_ns()
        self._process(events)
        self._update_reading()

    def requeue(self, former: Scheduler) -> None:
        """Moves the waiting events out of a call queue that has been replaced."""
        line, self._line = self._line, None
        if line is not None and (events := former.withdraw(line)):
            self._mark_ns = self._now_ns()
            self._accept(events)
            self._update_reading()

    def _discard_events(self) -> None:
        self._backlog.clear()
        if self._line is not None and self._server.scheduler is not None:
            self._server.scheduler.withdraw(self._line)

    # -- requests

    def _resume(self, *, admitted: bool) -> None:
        """Processes the backlog, unless there is still something to wait for."""
        if self._peer_slow or self._waiting_for is not None:
            return
        events, self._backlog = self._backlog, []
        self._mark_ns = self._now_ns()
        self._process(events, admitted=admitted)
        if self._line is not None and self._server.scheduler is not None:
            self._server.scheduler.update(self._line)
        self._update_reading()

    def _continue_after(
        self, waiting: Awaitable[None], events: list[ServerEvent], *, admitted: bool
    ) -> None:
        """Queues the events until `waiting` has ended. If it raises RemoteFault, the connection is
        refused. `admitted` says that the requests need no admission afterwards."""
        self._backlog = events
        self._waiting_for = asyncio.ensure_future(waiting)
        self._waiting_for.add_done_callback(partial(self._on_waited, admitted=admitted))
        self._update_reading()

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
        self._dispatching = True
        dispatcher, limits, caller = self._server.dispatcher, self._server.limits, self._core.caller
        bytes_max = limits.output_bytes_max
        end, until_ns = 0, self._mark_ns + limits.batch_ms * 1_000_000
        while end < len(events):
            event = events[end]
            waiting = None
            try:
                if isinstance(event, Request):
                    assert caller is not None
                    if not admitted:
                        waiting = dispatcher.admit(self, caller, self._core.protocol)
                        admitted = True
                    if waiting is None:
                        end += dispatcher.dispatch(self, caller, events, end, bytes_max)
                else:
                    end += 1
                    if isinstance(event, Output):
                        self.outbox.add(event.data)
                    elif isinstance(event, Protect):
                        self.outbox.flush()
                        self.outbox.wrap = event.wrap
                    elif isinstance(event, ProxyContext):
                        waiting = dispatcher.authorize_proxy(event.caller)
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
            if self._peer_slow:
                self._backlog = events[end:]
                break
            if self._mark_ns > until_ns and end < len(events):
                self._continue_after(asyncio.sleep(0), events[end:], admitted=False)
                break
        if self._batch_work:
            batch_work, self._batch_work = self._batch_work, {}
            for work in batch_work:
                work()
        self._dispatching = False
        self.outbox.flush()
        if self.unanswered >= limits.unanswered_max:
            self._update_reading()

    # -- counting

    def end_dispatch(self, method: Method, answered: int) -> MethodCounts:
        """Counts the time of the dispatch that ends now and the calls that it has answered.
        Returns the counts of the method for this connection's user."""
        counts = (self._begin_counting() if self._counts is None else self._counts)[method.name]
        now_ns, began_ns = self._now_ns(), self._mark_ns
        if began_ns != self._received_ns:
            self._server.counts.queued_nanos += began_ns - self._received_ns
        if answered:
            counts.calls += answered
            counts.nanos += now_ns - began_ns
            if self._server.slow_calls is not None:
                self._log_if_slow(method, (now_ns - began_ns) // answered)
        self._mark_ns = now_ns
        return counts

    def _log_if_slow(self, method: Method, nanos: int) -> None:
        slow_calls, caller = self._server.slow_calls, self._core.caller
        if slow_calls is not None and caller is not None and slow_calls.is_slow(nanos):
            self._server.counts.slow_calls += 1
            log.warning(
                "Slow RPC : %s took %d MILLISECONDS to process from client %s:%d (user %s)",
                method.name,
                nanos // 1_000_000,
                caller.address,
                self._core.port,
                ascii(caller.user),
            )

    def _begin_counting(self) -> UserCounts:
        assert self._core.caller is not None
        self._server.counts.admitted += 1
        self._shares_runs = self._may_share_runs()
        self._counts = self._server.counts.of_user(self._core.caller.user)
        return self._counts

    def defer(self, call: Call | HeldRun, count: int) -> None:
        """Ends the dispatch of `count` calls that will be answered later."""
        self.unanswered += count
        call.began_ns = self._mark_ns
        call.counts = self.end_dispatch(call.method, 0)

    # -- long calls

    def has_left(self) -> bool:
        return self._transport is None or has_left(self._transport)

    def keep_waiting(self, call: Call) -> None:
        """Keeps the client from timing out until the call is answered. A client that sends pulses
        is one of hdfsd's daemons, which needs no such help."""
        interval_s = self._server.limits.client_timeout_ms / 1000 / EARLY_BYTES_PER_TIMEOUT
        if interval_s > 0 and not self.pulse_ms and self._transport is not None:
            self._long_calls[call] = self._loop.call_later(
                interval_s, self._send_early_byte, call, self._received_ns
            )

    def _send_early_byte(self, call: Call, received_ns: int) -> None:
        """Begins no frame while the connection carries other calls, whose replies might not fit."""
        is_alone = received_ns == self._received_ns and self.unanswered == len(self._long_calls)
        if is_alone or self.outbox.early is not None:
            self.outbox.send_early_byte()
        self.keep_waiting(call)

    def _end_long_call(self, call: Call, outcome: Message | Exception) -> None:
        """Ends the wait of a call whose reply has just been added, and answers its retry too."""
        server = self._server
        if (timer := self._long_calls.pop(call, None)) is not None:
            timer.cancel()
            if self.outbox.early is not None:
                if isinstance(outcome, Exception):
                    log.warning(
                        "%s has failed, but Java's client can't show why: %s", call, outcome
                    )
                self.outbox.early.is_due = True
        # A client that has timed out before may be doing so again at this moment.
        may_be_missed = call.retry_count > 0 and not isinstance(outcome, Exception)
        is_delivered = self._transport is not None and not may_be_missed
        now_ms = server.clock.now_ms()
        retry = server.dispatcher.joins.end(call, outcome, now_ms, is_delivered=is_delivered)
        if retry is not None:
            retry.fail(outcome) if isinstance(outcome, Exception) else retry.reply(outcome)

    # -- answers

    def after_batch(self, work: Callable[[], None]) -> None:
        if self._dispatching:
            self._batch_work[work] = None
        else:
            work()

    def reply(self, call: Call, message: Message) -> None:
        """Replies to a deferred call."""
        self._count_reply(call)
        self.send_success(call, message)
        if call.is_long:
            self._end_long_call(call, message)
        self._flush_soon()

    def fail(self, call: Call, error: Exception) -> None:
        self._count_reply(call)
        call.counts.failures += 1
        self.send_failure(call, error)
        if call.is_long:
            self._end_long_call(call, error)
        self._flush_soon()

    def release(self, run: HeldRun) -> None:
        self._count_reply(run, run.count)
        self.outbox.add_frames(run.frames)
        self._flush_soon()

    def _count_reply(self, call: Call | HeldRun, count: int = 1) -> None:
        call.counts.calls += count
        nanos = self._now_ns() - call.began_ns
        call.counts.nanos += count * nanos
        if self._server.slow_calls is not None:
            self._log_if_slow(call.method, nanos)
        self.unanswered -= count
        assert self.unanswered >= 0, "a call was answered twice"
        if not self._reading:
            self._update_reading()

    def send_frames(self, frames: Frames) -> None:
        self.outbox.add_frames(frames)

    def send_success(self, call: Call, message: Message) -> None:
        if self._transport is None:
            return
        try:
            payload = message.SerializeToString()
        except EncodeError as error:
            log.exception("%s: the reply can't be serialised", call)
            fault = RemoteFault(str(error), "java.lang.RuntimeException")
            self._send_fault(
                call, fault, detail=rpc_header.RpcResponseHeaderProto.ERROR_SERIALIZING_RESPONSE
            )
            return
        state_id, request = self._server.state_id, call.request
        self.outbox.add(
            success_frame(
                request.call_id,
                self._core.reply_tail(request.client_id, request.retry_count),
                payload,
                None if state_id is None else state_id(),
            )
        )

    def send_failure(self, call: Call | Request, error: Exception) -> None:
        """Replies with an error; a violated invariant is not answered but stops the server."""
        if isinstance(error, InvariantBroken):
            self._server.broken(error)
            return
        self._send_fault(call, fault_of(error, call))

    def _send_fault(
        self,
        call: Call | Request,
        fault: RemoteFault,
        *,
        detail: rpc_header.RpcResponseHeaderProto.RpcErrorCodeProto | None = None,
    ) -> None:
        state_id = self._server.state_id
        request = call if isinstance(call, Request) else call.request
        self.outbox.add(
            failure_frame(
                request.call_id,
                request.client_id,
                request.retry_count,
                fault,
                detail=detail,
                state_id=None if state_id is None else state_id(),
            )
        )

    # -- bytes

    def _flush_soon(self) -> None:
        # Many deferred calls are released together: one write sends all their replies.
        if self._dispatching:
            return
        if not self.unanswered:
            self.outbox.flush()
        elif not self._flush_scheduled:
            self._flush_scheduled = True
            self._loop.call_soon(self._flush_scheduled_output)

    def _flush_scheduled_output(self) -> None:
        self._flush_scheduled = False
        self.outbox.flush()

    def _update_reading(self) -> None:
        """Reads only while the peer reads its replies and not too many calls are unanswered."""
        queued = 0 if self._line is None else self._line.length
        wanted = (
            not self._peer_slow
            and self._waiting_for is None
            and self.unanswered + queued < self._server.limits.unanswered_max
        )
        if self._transport is None or wanted == self._reading or self._transport.is_closing():
            return
        self._reading = wanted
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
        return not self._is_busy() and self._received_ns < oldest_ms * 1_000_000

    def _is_busy(self) -> bool:
        is_queued = self._line is not None and self._line.length > 0
        return is_queued or self.unanswered > 0 or self._waiting_for is not None

    def _idle_ms(self) -> int | None:
        if self._is_busy():
            return None
        idle_ms = (self._now_ns() - self._received_ns) // 1_000_000
        has_called = self._counts is not None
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

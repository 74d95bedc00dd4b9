"""Driver. The client of one connection of an RPC server: sends its replies, and counts its calls.

The replies to all calls of one read are sent in one write (D4). `rpc.served_connection` has the
other half of the connection, which reads the requests.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Hashable
from typing import Protocol

from hdfsd.base.errors import InvariantBroken, RemoteFault, StandbyError
from hdfsd.base.ports.clock import Clock
from hdfsd.protocol.rpc.call import Call, HeldRun, fault_of
from hdfsd.protocol.rpc.call_counts import CallCounts, MethodCounts, UserCounts
from hdfsd.protocol.rpc.connection import Request, ServerConnection
from hdfsd.protocol.rpc.frames import OLD_CONNECTION, failure_frame, success_frame
from hdfsd.protocol.rpc.late_calls.terms import Term
from hdfsd.protocol.rpc.long_calls.departure import has_left
from hdfsd.protocol.rpc.long_calls.joins import Joins
from hdfsd.protocol.rpc.outbox import Outbox
from hdfsd.protocol.rpc.runs import Frames
from hdfsd.protocol.rpc.scheduling.settings import ServerLimits
from hdfsd.protocol.rpc.scheduling.slow_calls import SlowCalls
from hdfsd.protocol.wire.messages import EncodeError, Message, rpc_header
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, Method

log = logging.getLogger("hdfsd.rpc.peer")

EARLY_BYTES_PER_TIMEOUT = 4
STANDBY_CLOSE_S = 12.0
"""The time from a standby's refusal to the end of a connection whose term has ended. Java's client
closes an idle connection itself after 10 s."""


class PeerServer(Protocol):
    """The part of rpc.server.RpcServer that replies need."""

    limits: ServerLimits
    clock: Clock
    counts: CallCounts
    state_id: Callable[[], int] | None
    joins: Joins
    slow_calls: SlowCalls | None

    def broken(self, error: InvariantBroken) -> None: ...


class Reader(Protocol):
    """The half of the connection that reads the requests (rpc.served_connection)."""

    is_reading: bool

    def begin_calls(self) -> None: ...
    def update_reading(self) -> None: ...
    def close(self, reason: str) -> None: ...
    def abort(self) -> None: ...


class Peer:
    """One client, with the state of its admission and of its unanswered calls."""

    def __init__(self, server: PeerServer, connection: Reader, core: ServerConnection) -> None:
        self._server = server
        self._core = core
        self._loop = asyncio.get_running_loop()
        self._now_ns = server.clock.now_ns
        self.connection: Reader | None = connection
        """None after the connection has ended, so that both are freed without the collector."""
        self.outbox = Outbox(server.counts)
        self.term = Term()
        """The term in which the connection was opened."""
        self.counts_retries = False
        """Whether a call with a positive retry count has arrived."""
        self.authorized_protocol: str | None = None
        """The only protocol that the caller may use. It is None until that has been decided, and
        always if the server has neither Kerberos nor service-level authorization."""
        self.authorized_edition: tuple[int, int] | None = None
        """The edition of the service-level rules that has admitted the caller."""
        self.unanswered = 0
        """The number of calls that have been dispatched, but not answered."""
        self.received_ns = 0
        """The time at which the last data arrived."""
        self.mark_ns = 0
        """The time at which the next call begins, which is the end of the previous dispatch."""
        self.counts: UserCounts | None = None
        """The counts of the client's user; None before its first call."""
        self.is_dispatching = False
        """Whether the calls of a read are being dispatched, which `end_batch` ends."""
        self.send_with_others: Callable[[Peer], None] | None = None
        """If the connection shares runs, this function schedules the sending of its replies."""
        self._batch_work: dict[Callable[[], None], None] = {}
        self._flush_scheduled = False
        self._disconnect_listeners: dict[Hashable, Callable[[], None]] = {}
        self._long_calls: dict[Call, asyncio.TimerHandle] = {}
        """The calls whose client is kept waiting, each with the timer of its next early byte."""

    def on_disconnect(self, key: Hashable, listener: Callable[[], None]) -> None:
        self._disconnect_listeners[key] = listener

    def disconnected(self) -> None:
        if self.connection is not None and self.counts is not None:
            self.counts.connections -= 1
        self.connection = None
        while self._long_calls:
            self._long_calls.popitem()[1].cancel()
        listeners, self._disconnect_listeners = self._disconnect_listeners, {}
        for listener in listeners.values():
            listener()

    def abort(self) -> None:
        if self.connection is not None:
            self.connection.abort()

    # -- counting

    def end_dispatch(self, method: Method, answered: int) -> MethodCounts:
        """Counts the time of the dispatch that ends now and the calls that it has answered.
        Returns the counts of the method for this connection's user."""
        counts = (self._begin_counting() if self.counts is None else self.counts)[method.name]
        now_ns, began_ns = self._now_ns(), self.mark_ns
        if began_ns != self.received_ns:
            self._server.counts.queued_nanos += began_ns - self.received_ns
        if answered:
            counts.calls += answered
            counts.nanos += now_ns - began_ns
            if self._server.slow_calls is not None:
                self._log_if_slow(method, (now_ns - began_ns) // answered)
        self.mark_ns = now_ns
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
        if self.connection is not None:
            self.connection.begin_calls()
        self.counts = self._server.counts.of_user(self._core.caller.user)
        self.counts.connections += self.connection is not None
        return self.counts

    def defer(self, call: Call | HeldRun, count: int) -> None:
        """Ends the dispatch of `count` calls that will be answered later."""
        self.unanswered += count
        call.began_ns = self.mark_ns
        call.counts = self.end_dispatch(call.method, 0)

    def count_held(self, change: int) -> None:
        """Adds or removes this client's call in a shared run whose replies are held."""
        self.unanswered += change
        if (connection := self.connection) is not None:
            if not connection.is_reading or self.unanswered >= self._server.limits.unanswered_max:
                connection.update_reading()

    # -- long calls

    def has_left(self) -> bool:
        return self.outbox.transport is None or has_left(self.outbox.transport)

    def keep_waiting(self, call: Call) -> None:
        """Keeps Java's client from timing out, by sending it the reply's first bytes one by one
        until the call is answered. hdfsd's own daemons, which announce `pulse_ms`, need no such
        help."""
        interval_s = self._server.limits.client_timeout_ms / 1000 / EARLY_BYTES_PER_TIMEOUT
        if interval_s > 0 and not self._core.pulse_ms and self.outbox.transport is not None:
            self._long_calls[call] = self._loop.call_later(
                interval_s, self._send_early_byte, call, self.received_ns
            )

    def _send_early_byte(self, call: Call, received_ns: int) -> None:
        """Sends one byte of a reply whose length is fixed in advance. No such reply is begun while
        other calls are under way, because their replies would have to fit into that length."""
        is_alone = received_ns == self.received_ns and self.unanswered == len(self._long_calls)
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
        # A client that has retried once may be timing out again just now. The outcome is then kept
        # for its next retry.
        may_be_missed = call.retry_count > 0 and not isinstance(outcome, Exception)
        is_delivered = self.outbox.transport is not None and not may_be_missed
        now_ms = server.clock.now_ms()
        retry = server.joins.end(call, outcome, now_ms, is_delivered=is_delivered)
        if retry is not None:
            retry.fail(outcome) if isinstance(outcome, Exception) else retry.reply(outcome)

    # -- answers

    def after_batch(self, work: Callable[[], None]) -> None:
        if self.is_dispatching:
            self._batch_work[work] = None
        else:
            work()

    def end_batch(self) -> None:
        """Does the work that has waited for the last call of a read, and sends the replies."""
        if self._batch_work:
            batch_work, self._batch_work = self._batch_work, {}
            for work in batch_work:
                work()
        self.is_dispatching = False
        self.outbox.flush()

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
        if self.connection is not None and not self.connection.is_reading:
            self.connection.update_reading()

    def send_frames(self, frames: Frames) -> None:
        self.outbox.add_frames(frames)

    def send_success(self, call: Call, message: Message) -> None:
        if self.outbox.transport is None:
            return
        try:
            payload = message.SerializeToString()
        except EncodeError as error:
            log.exception("%s: the reply can't be serialised", call)
            fault = RemoteFault(str(error), "java.lang.RuntimeException")
            self.send_fault(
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
        self.send_fault(call, fault_of(error, call))

    def send_fault(
        self,
        call: Call | Request,
        fault: RemoteFault,
        *,
        detail: rpc_header.RpcResponseHeaderProto.RpcErrorCodeProto | None = None,
    ) -> None:
        state_id = self._server.state_id
        request = call if isinstance(call, Request) else call.request
        if self.term.has_ended and self._core.protocol == CLIENT_PROTOCOL:
            is_leaving = type(fault) is StandbyError and not self.unanswered
            if is_leaving or fault.message == OLD_CONNECTION:
                self._dismiss(request, fault)
                return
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

    def _dismiss(self, request: Request, fault: RemoteFault) -> None:
        """Refuses a call and arranges the end of its connection, whose term has ended.

        Java's client notices the end of an idle connection only at its next call, which then costs
        a failover. A fatal reply makes it close at once, and retry its other calls too. Clients
        that count no retries, such as hdfs-native, survive only a StandbyException and the end of
        an idle connection.
        """
        ids = request.call_id, request.client_id, request.retry_count
        if self.counts_retries:
            fatal = rpc_header.RpcResponseHeaderProto.FATAL
            self.outbox.add(failure_frame(*ids, fault, status=fatal))
            self._close_old()
            return
        self.outbox.add(failure_frame(*ids, StandbyError(fault.message)))
        if fault.message == OLD_CONNECTION:
            # The client now tries the other NameNodes and sleeps. A later end could hit its retry.
            self._loop.call_soon(self._close_old)
        elif self.connection is not None and Term not in self._disconnect_listeners:
            self.on_disconnect(Term, self._loop.call_later(STANDBY_CLOSE_S, self._close_old).cancel)

    def _close_old(self) -> None:
        transport = self.outbox.transport
        if self.connection is not None and transport is not None and not transport.is_closing():
            self.connection.close("it was opened before this NameNode lost the active role")

    def _flush_soon(self) -> None:
        # Many deferred calls are released together: one write sends all their replies.
        if self.is_dispatching:
            return
        if self.send_with_others is not None:
            self.send_with_others(self)
        elif not self.unanswered:
            self.outbox.flush()
        elif not self._flush_scheduled:
            self._flush_scheduled = True
            self._loop.call_soon(self._flush_scheduled_output)

    def _flush_scheduled_output(self) -> None:
        self._flush_scheduled = False
        self.outbox.flush()

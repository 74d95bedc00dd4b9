"""Driver. Takes each request of an RPC server through its stages, from admission to reply.

The stages, in order:

0. The connection authenticates its caller with Kerberos or a token (security.sasl).
1. `authorize_proxy`: the real user of a connection may act for its effective user.
2. `admit`, for the calls that have arrived together: the caller's principal and the current rules
   allow the protocol of the connection, and the caller's groups are known.
3. `dispatch`, for each call:
   a. Find the method, and refuse an attempt that its client has already retried (P4). A
      router's call takes the address and the ids of its client. A retry whose client has left
      again is dropped: an overloaded server would otherwise work only for clients that gave up.
   b. Offer the call and its successors to the extension as a run (D19).
   c. Parse the parameter.
   d. Check that the HA state accepts the method (P2). A standby may hold a retry for a while.
   e. On an observer, wait for the transactions that the caller has seen.
   f. Run the handler, which the audit log may wrap. Repeat it if it needs long work first (P7).
      A retry joins the work of an earlier attempt instead (rpc.long_calls).
   g. Hold the reply until everything that it shows is durable (P6), then send it.

A daemon supplies its part of these stages as one `rpc.policy.Stages`. Calls from within the process
enter at `dispatch_direct`, and runs of calls from several connections at `dispatch_shared`. A stage
that needs no waiting runs synchronously, without a task (D4).
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Generator, Hashable
from functools import partial
from typing import Protocol, cast

from hdfsd.base.errors import (
    AuthorizationFailed,
    InvariantBroken,
    IOFault,
    RemoteFault,
    StandbyError,
)
from hdfsd.ports.login import Login
from hdfsd.rpc.call import DEFERRED, Call, DirectCall, Handler, HeldRun, Replier, Result, RunPeer
from hdfsd.rpc.call_counts import NativeCounts
from hdfsd.rpc.connection import TOO_LATE, Caller, Request, ServerEvent
from hdfsd.rpc.long_calls.early_frame import UNRETRIED_METHODS
from hdfsd.rpc.long_calls.joins import Job, Joins
from hdfsd.rpc.policy import CallPolicy
from hdfsd.rpc.protocol_principals import refusal, require_allowed
from hdfsd.rpc.repeats import Repeats
from hdfsd.rpc.routes import Route, Routes, parse_parameter
from hdfsd.rpc.runs import Run, RunHandler
from hdfsd.security.kerberos.names import PrincipalName
from hdfsd.wire.messages import Message, rpc_header
from hdfsd.wire.services import PROTOCOL_META_INFO, Method, RetryClass

_IN_THE_FRAMES = rpc_header.RpcResponseHeaderProto()
"""The placeholder for the replies of a held run, which are serialised already."""


class Peer(Replier, RunPeer, Protocol):
    """The connection on which requests arrive (rpc.served_connection)."""

    authorized_protocol: str | None
    """The only protocol that the caller may use; None until that has been decided, and always if
    the server has neither Kerberos nor service-level authorization."""
    authorized_edition: tuple[int, int] | None
    """The edition of the service-level rules that has admitted the caller."""

    def send_success(self, call: Call, message: Message) -> None: ...
    def send_failure(self, call: Call | Request, error: Exception) -> None: ...
    def defer(self, call: Call | HeldRun, count: int) -> None: ...
    def has_left(self) -> bool: ...
    def keep_waiting(self, call: Call) -> None: ...


class Dispatcher:
    """The dispatcher of one server, shared by all of its connections."""

    def __init__(
        self,
        routes: Routes,
        policy: CallPolicy,
        *,
        native_counts: NativeCounts,
        state_id: Callable[[], int] | None,
        on_broken: Callable[[InvariantBroken], None],
    ) -> None:
        self._routes = routes
        self._policy = policy
        self._native_counts = native_counts
        self._state_id = state_id
        self._on_broken = on_broken
        self._repeats = Repeats()
        self._tasks: dict[asyncio.Task[None], None] = {}
        self.joins = Joins()
        self.kerberos: Login | None = None
        """The login of a server in secure mode."""
        self.offers_runs = True
        """False after a violated invariant: the extension must not work on damaged state."""

    # --- stages of a connection ---

    def authorize_proxy(self, caller: Caller) -> Awaitable[None] | None:
        """Checks that the caller's real user may act for its effective user.

        Returns None if the connection may proceed, or an awaitable that its requests must wait for.
        A refusal raises AuthorizationFailed, here or in the awaitable.
        """
        return self._policy.impersonation.authorize(caller)

    def admit(self, peer: Peer, caller: Caller, protocol: str) -> Awaitable[None] | None:
        """Admits the requests that have arrived together. Returns and raises like
        `authorize_proxy`."""
        services = self._policy.impersonation.services
        waiting: Awaitable[None] | None = None
        if self.kerberos is not None and peer.authorized_protocol is None:
            login = self.kerberos
            has_host = require_allowed(login.settings, protocol, caller, login.principal)
            peer.authorized_protocol = protocol
            if has_host and services is not None:
                waiting = _require_own_host(login, caller, protocol)
        if waiting is None and services is not None:
            if (edition := services.edition(protocol)) != peer.authorized_edition:
                waiting = services.authorize(caller, protocol, self._policy.impersonation.groups_of)
                peer.authorized_protocol, peer.authorized_edition = protocol, edition
        if waiting is not None:
            return self._admit_after(waiting, peer, caller, protocol)
        look_up = self._policy.stages.look_up
        return None if look_up is None else look_up(caller)

    async def _admit_after(
        self, check: Awaitable[None], peer: Peer, caller: Caller, protocol: str
    ) -> None:
        """Continues the admission after a check. If that refuses, the connection ends."""
        await check
        if (waiting := self.admit(peer, caller, protocol)) is not None:
            await waiting

    # --- stages of a call ---

    def dispatch(
        self, peer: Peer, caller: Caller, events: list[ServerEvent], index: int, bytes_max: int
    ) -> int:
        """Serves the request at `index`, or a run that begins there and whose replies take about
        `bytes_max` at most. Returns the number of requests that it has consumed."""
        request: Request = events[index]  # type: ignore[assignment]
        stages, repeats = self._policy.stages, self._repeats

        # a. Find the method, and refuse a late attempt.
        try:
            route = self._routes.cached.get(request.header) or self._routes.find(request.header)
            if (request.retry_count > 0 or repeats.retries) and repeats.is_late(request):
                raise IOFault(TOO_LATE)
            if request.retry_count > 0 and peer.has_left():
                return 1
            method, authorized = route.method, peer.authorized_protocol
            # Hadoop's clients open one connection for each protocol.
            if authorized is not None and method.protocol not in (authorized, PROTOCOL_META_INFO):
                raise AuthorizationFailed(f"This connection is for {authorized}")
        except RemoteFault as fault:
            peer.send_failure(request, fault)
            return 1

        origin, may_run = None, self.offers_runs
        if stages.routers is not None and stages.routers.includes(caller):
            origin = stages.routers.origin_of(caller, request)
            # The next call may be another client's, and the extension would put the router's ids
            # into the retry cache.
            caller, events, index = origin.caller, [request], 0
            may_run = may_run and method.retry is not RetryClass.AT_MOST_ONCE
            if stages.look_up is not None and (lookup := stages.look_up(caller)) is not None:
                call = Call(peer, caller, method, request)
                _, call.client_id, call.call_id = origin
                self._spawn(self._handle_after_lookup(lookup, route, call), call)
                peer.defer(call, 1)
                return 1

        # b. Offer a run to the extension.
        if route.run_handler is not None and may_run:
            state_id = None if self._state_id is None else self._state_id()
            run = Run(caller, events, index, request.header, repeats.retries, state_id, bytes_max)
            if served := self._dispatch_run(peer, route.run_handler, method, run):
                return served
            self._native_counts.declined[method.name] += 1

        call = Call(peer, caller, method, request)
        if origin is not None:
            _, call.client_id, call.call_id = origin
        try:
            # c. Parse the parameter.
            message = parse_parameter(route, request.parameter)
            # d. Check the HA state.
            if stages.check_state is not None:
                stages.check_state(method)
            # e. Wait for the caller's state id.
            waiting = None
            if method.coordinated and stages.wait_for_state is not None:
                waiting = stages.wait_for_state(call.state_id)
            # f. Run the handler.
            result: Result
            if waiting is not None:
                result = self._handle_after(waiting, route.handler, message, call)
            elif (call.retry_count > 0 or origin) and (job := self.joins.join(call)) is not None:
                result = _join(job, call)
            else:
                result = route.handler(message, call)
                if type(result) is not method.response and result is not DEFERRED:
                    self._begin_long(peer, call)
        except Exception as error:  # noqa: BLE001 - outermost: every error of a handler is answered
            if isinstance(error, RemoteFault) and error.awaits_removal:
                result = self._repeat(route.handler, message, call)
                self._begin_long(peer, call)
            elif (takeover := self._wait_for_takeover(call, error)) is not None:
                result = self._handle_after_takeover(takeover, error, route, request, call)
            elif self._is_held(call, error):
                result = DEFERRED
            else:
                peer.send_failure(call, error)
                peer.end_dispatch(method, 1).failures += 1
                return 1

        # g. Hold the reply or send it. A handler that has not finished does so from its task.
        if type(result) is method.response:
            if stages.hold is None or not stages.hold(call, result):
                peer.send_success(call, result)
                peer.end_dispatch(method, 1)
                return 1
        elif isinstance(result, Generator):
            self._spawn(self._repeat(route.handler, message, call), call)
        elif result is not DEFERRED:
            self._spawn(result, call)  # type: ignore[arg-type]
        peer.defer(call, 1)
        return 1

    def run_key(self, peer: Peer, caller: Caller, header: bytes) -> Hashable | None:
        """Returns a value that is equal for the calls that may share a run, or None if calls with
        this request header share no runs."""
        route, run_key = self._routes.cached.get(header), self._policy.stages.run_key
        if route is None or route.run_handler is None or run_key is None:
            return None
        if peer.authorized_protocol not in (None, route.method.protocol):
            return None
        if (routers := self._policy.stages.routers) is not None and routers.includes(caller):
            return None
        return header, caller.user, run_key(route.method, caller)

    def dispatch_shared(
        self, peers: RunPeer, caller: Caller, requests: list[Request], index: int, bytes_max: int
    ) -> int:
        """Offers the admitted requests from `index` on, which have the same `run_key`, to the
        extension. Returns the number that it has taken; the next one needs `dispatch`."""
        header = requests[index].header
        route = self._routes.cached[header]
        if route.run_handler is None or not self.offers_runs:
            return 0
        state_id = None if self._state_id is None else self._state_id()
        events = cast(list[ServerEvent], requests)
        run = Run(caller, events, index, header, self._repeats.retries, state_id, bytes_max)
        return self._dispatch_run(peers, route.run_handler, route.method, run, is_shared=True)

    def _dispatch_run(
        self,
        peer: RunPeer,
        handler: RunHandler,
        method: Method,
        run: Run,
        *,
        is_shared: bool = False,
    ) -> int:
        """Applies stages d, f and g to a run as a whole, and returns the number of calls that the
        handler has taken. The handler must leave the calls that would wait in stage e."""
        stages = self._policy.stages
        try:
            if stages.check_state is not None:
                stages.check_state(method)
            count, frames = handler(run)
        except RemoteFault:
            return 0  # The ordinary dispatch meets the same fault, and replies with it.
        except Exception as error:  # noqa: BLE001 - edits may be applied without being logged
            broken = InvariantBroken(f"P1: a run of {method.name} failed half-way: {error!r}")
            broken.__cause__ = error
            self._on_broken(broken)
            return len(run.events) - run.start
        if count:
            self._native_counts.answered[method.name] += count
            held = HeldRun(peer, method, count, frames, count if is_shared else 1)
            if stages.hold is not None and stages.hold(held, _IN_THE_FRAMES):
                peer.defer(held, count)
            else:
                peer.send_frames(frames)
                peer.end_dispatch(method, count)
        return count

    async def dispatch_direct(
        self, handler: Handler, message: Message, call: DirectCall
    ) -> Message | Exception:
        """Takes a call from within the process through the group lookup and stages d, f and g, in
        the task of its caller. Returns the reply or the error."""
        look_up = self._policy.stages.look_up
        if look_up is not None and (waiting := look_up(call.caller)) is not None:
            await waiting
        outcome: Message | Exception
        try:
            result = await self._handle(handler, message, call)
            outcome = await (call.answer() if result is DEFERRED else _message(result))
        except Exception as error:  # noqa: BLE001 - outermost: every error of a handler is answered
            outcome = error
        try:
            return await call.answer() if self._is_held(call, outcome) else outcome
        except Exception as error:  # noqa: BLE001 - a held reply can turn into an error
            return error

    # --- handlers that can't finish at once ---

    def _begin_long(self, peer: Peer, call: Call) -> None:
        """Prepares for work that may outlast the client's time-out."""
        call.is_long = True
        self.joins.begin(call)
        if (call.method.protocol, call.method.name) in UNRETRIED_METHODS:
            peer.keep_waiting(call)

    def _attempt(self, handler: Handler, message: Message, call: Call, found: object) -> Result:
        """Runs stages d and f. The HA state may have changed since the call began to wait."""
        call.found = found
        if (check_state := self._policy.stages.check_state) is not None:
            check_state(call.method)
        return handler(message, call)

    async def _handle(self, handler: Handler, message: Message, call: Call) -> Result:
        """Makes one attempt, and further ones if the handler needs long work first."""
        try:
            result = self._attempt(handler, message, call, None)
            if not isinstance(result, Generator):
                return result
        except RemoteFault as fault:
            if not fault.awaits_removal:
                raise
        return await self._repeat(handler, message, call)

    async def _handle_after(
        self, waiting: Awaitable[None], handler: Handler, message: Message, call: Call
    ) -> Message:
        await waiting
        return await _message(await self._handle(handler, message, call))

    async def _handle_after_lookup(
        self, lookup: Awaitable[None], route: Route, call: Call
    ) -> Message:
        """Runs stages c to f once the rack of a router's client is known. The calls of the router's
        other clients do not wait for that."""
        await lookup
        stages, message = self._policy.stages, parse_parameter(route, call.request.parameter)
        waits = call.method.coordinated and stages.wait_for_state
        if waits and (waiting := waits(call.state_id)) is not None:
            await waiting
        return await _message(await self._handle(route.handler, message, call))

    def _wait_for_takeover(self, call: Call, error: Exception) -> Awaitable[bool] | None:
        wait = self._policy.stages.wait_for_takeover
        return wait(call) if wait is not None and isinstance(error, StandbyError) else None

    async def _handle_after_takeover(
        self,
        takeover: Awaitable[bool],
        refused: Exception,
        route: Route,
        request: Request,
        call: Call,
    ) -> Message:
        if not await takeover:
            raise refused
        if self._repeats.is_late(request):
            raise IOFault(TOO_LATE)
        message = parse_parameter(route, request.parameter)
        return await _message(await self._handle(route.handler, message, call))

    async def _repeat(self, handler: Handler, message: Message, call: Call) -> Message:
        repeat = self._policy.stages.repeat
        assert repeat is not None, f"{call}: its server does not repeat calls"
        return await _message(await repeat(partial(self._attempt, handler, message, call)))

    def _is_held(self, call: Call, outcome: Message | Exception) -> bool:
        """Offers a reply to the stage that holds replies. A violated invariant is never held."""
        hold = self._policy.stages.hold
        return hold is not None and not isinstance(outcome, InvariantBroken) and hold(call, outcome)

    def _spawn(self, work: Awaitable[Message], call: Call) -> None:
        task = asyncio.ensure_future(self._answer_when_done(work, call))
        self._tasks[task] = None
        task.add_done_callback(lambda done: self._tasks.pop(done, None))

    async def _answer_when_done(self, work: Awaitable[Message], call: Call) -> None:
        try:
            message = await work
        except Exception as error:  # noqa: BLE001 - outermost: every error of a handler is answered
            if not self._is_held(call, error):
                call.fail(error)
        else:
            if not self._is_held(call, message):
                call.reply(message)

    async def cancel_handlers(self) -> None:
        """Cancels the handlers that run in tasks, and waits until they have ended."""
        tasks = list(self._tasks)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


def _join(job: Job, retry: Call) -> Result:
    """Returns or raises the outcome of a job, or lets the retry wait for it."""
    if isinstance(job.outcome, Exception):
        raise job.outcome
    if job.outcome is not None:
        return job.outcome
    former, job.retry, retry.is_long = job.retry, retry, True
    if former is not None:
        former.fail(IOFault(TOO_LATE))
    return DEFERRED


async def _require_own_host(login: Login, caller: Caller, protocol: str) -> None:
    """Refuses a daemon that calls from another host than its principal names, as Hadoop does with
    service-level authorization."""
    host = PrincipalName.parse(caller.full_name).host
    if host not in await login.names_of(caller.address):
        reason = f"the host name differs from the principal's: {caller.address} is not {host}"
        raise refusal(caller, protocol, reason)


async def _message(result: Result) -> Message:
    """Returns the reply of a handler that runs in a task and therefore can't defer it."""
    if isinstance(result, Message):
        return result
    assert isinstance(result, Awaitable), result
    return await result

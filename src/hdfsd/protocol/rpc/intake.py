"""Driver. Admits the requests of an RPC server's connections, and turns them into calls.

1. The connection authenticates its caller with Kerberos or a token (security.sasl).
2. `authorize_proxy` checks that the real user of a connection may act for its effective user.
3. `admit` checks, once for the requests that have arrived together, that the caller may use the
   connection's protocol, and looks up the caller's groups.
4. `take` finds the method of a request. It offers the request and its successors to the extension
   as a run (rpc.runs). If the extension declines, it passes the call to `rpc.dispatcher`, and sends
   the reply.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Hashable, Sequence

from hdfsd.base.errors import AuthorizationFailed, InvariantBroken, IOFault, RemoteFault
from hdfsd.base.ports.login import Login
from hdfsd.protocol.rpc.access.protocol_principals import refusal, require_allowed
from hdfsd.protocol.rpc.call import DEFERRED, Call, HeldRun, RunPeer
from hdfsd.protocol.rpc.call_counts import NativeCounts
from hdfsd.protocol.rpc.connection import Caller, Request, ServerEvent
from hdfsd.protocol.rpc.dispatcher import Dispatcher
from hdfsd.protocol.rpc.frames import TOO_LATE
from hdfsd.protocol.rpc.peer import Peer
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.routes import Routes
from hdfsd.protocol.rpc.runs import Run, Sender
from hdfsd.protocol.security.kerberos.names import PrincipalName
from hdfsd.protocol.wire.messages import rpc_header
from hdfsd.protocol.wire.methods import Memory
from hdfsd.protocol.wire.services import PROTOCOL_META_INFO

DECLINED_MAX = 32
OFFER_INTERVAL = 8
"""After DECLINED_MAX empty runs of a method in a row, only one in OFFER_INTERVAL is offered to the
extension. It keeps declining while clients poll for a lock file, for example, and each declined
offer adds half to the cost of the call."""

ROUTED_MARK = b"clientCallId:"
"""The part of a caller context that shows that a router names the ids of its client."""

_IN_THE_FRAMES = rpc_header.RpcResponseHeaderProto()
"""The placeholder for the replies of a held run, which are serialised already."""


class Intake:
    """The intake of one server, shared by all of its connections."""

    def __init__(
        self,
        routes: Routes,
        policy: CallPolicy,
        dispatcher: Dispatcher,
        *,
        native_counts: NativeCounts,
        state_id: Callable[[], int] | None,
        on_broken: Callable[[InvariantBroken], None],
    ) -> None:
        self._routes = routes
        self._policy = policy
        self._dispatcher = dispatcher
        self._repeats = dispatcher.repeats
        self._native_counts = native_counts
        self._empty_runs: dict[str, int] = {}
        """The number of runs of each method since the last one that has answered a call."""
        self._state_id = state_id
        self._on_broken = on_broken
        self.kerberos: Login | None = None
        """The server's login if it requires Kerberos."""
        self.offers_runs = True
        """False after a violated invariant: the extension must not work on damaged state."""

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
        if (login := self.kerberos) is not None and peer.authorized_protocol is None:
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

    def take(
        self, peer: Peer, caller: Caller, events: list[ServerEvent], index: int, bytes_max: int
    ) -> int:
        """Serves the request at `index`, or a run that begins there and whose replies take about
        `bytes_max` at most. If the extension has declined the call already, pass 0 to skip the run.
        Returns the number of requests that it has consumed."""
        request: Request = events[index]  # type: ignore[assignment]
        stages, repeats = self._policy.stages, self._repeats
        try:
            route = self._routes.cached.get(request.header) or self._routes.find(request.header)
            # An attempt that its client has already retried must not take effect later (P4).
            if (request.retry_count > 0 or repeats.retries) and repeats.is_late(request):
                raise IOFault(TOO_LATE)
            if request.retry_count > 0:
                peer.counts_retries = True
                # An overloaded server would otherwise work only for clients that gave up.
                if peer.has_left():
                    return 1
            method, authorized = route.method, peer.authorized_protocol
            # Hadoop's clients open one connection for each protocol.
            if authorized is not None and method.protocol not in (authorized, PROTOCOL_META_INFO):
                raise AuthorizationFailed(f"This connection is for {authorized}")
        except RemoteFault as fault:
            peer.send_failure(request, fault)
            return 1

        origin, lookup, may_run = None, None, self.offers_runs
        routers, is_cached = stages.routers, method.facts.memory is not Memory.NONE
        if routers is not None and (
            (is_cached and ROUTED_MARK in request.context) or routers.includes(caller)
        ):
            # A router's call counts as that of its client. The next call may be another client's,
            # and the extension would put the router's ids into the retry cache.
            origin = routers.origin_of(caller, request)
            caller, events, index = origin.caller, [request], 0
            lookup = None if stages.look_up is None else stages.look_up(caller)
            may_run = may_run and lookup is None and not is_cached

        if peer.term.has_ended and peer.term.bars(method):
            may_run = False
        if route.run_handler is not None and may_run:
            if bytes_max and (served := self.offer_run(peer, caller, events, index, bytes_max)):
                return served
            self._native_counts.declined[method.name] += 1

        call = Call(peer, caller, method, request)
        if origin is not None:
            _, call.client_id, call.call_id, call.routed_id = origin
        try:
            outcome = self._dispatcher.dispatch(route, call, None, lookup)
        except Exception as error:  # noqa: BLE001 - outermost: every error of a handler is answered
            peer.send_failure(call, error)
            peer.end_dispatch(method, 1).failures += 1
            return 1
        if type(outcome) is method.response:
            peer.send_success(call, outcome)
            peer.end_dispatch(method, 1)
        else:
            if outcome is not DEFERRED:
                self._dispatcher.spawn(outcome)  # type: ignore[arg-type]
            peer.defer(call, 1)
        return 1

    def run_key(self, peer: Peer, caller: Caller, header: bytes) -> Hashable | None:
        """Returns a value that is equal for the calls that the extension may answer together, or
        None if it answers no calls with this request header for several connections."""
        try:
            route, run_key = self._routes.find(header), self._policy.stages.run_key
        except RemoteFault:
            return None
        if route.run_handler is None or run_key is None:
            return None
        if peer.authorized_protocol not in (None, route.method.protocol):
            return None
        if peer.term.bars(route.method):
            return None
        if (routers := self._policy.stages.routers) is not None and routers.includes(caller):
            return None
        user = None if self._policy.stages.runs_mix_users else caller.user
        return header, user, run_key(route.method, caller)

    def offer_run(
        self,
        peer: RunPeer,
        caller: Caller,
        events: list[ServerEvent],
        index: int,
        bytes_max: int,
        *,
        senders: Sequence[Sender] | None = None,
    ) -> int:
        """Offers the admitted requests from `index` on to the extension, and returns the number
        that it has answered. With `senders`, each came on a connection of its own.

        The HA state is checked, and the replies are held, for the run as a whole. The extension
        leaves the calls that would have to wait for their state id.
        """
        header: bytes = events[index].header  # type: ignore[union-attr]
        route = self._routes.cached.get(header) or self._routes.find(header)
        if route.run_handler is None or not self.offers_runs:
            return 0
        stages, method = self._policy.stages, route.method
        empty = self._empty_runs.get(method.name, 0)
        self._empty_runs[method.name] = empty + 1
        if empty >= DECLINED_MAX and empty % OFFER_INTERVAL and method.name in stages.optional_runs:
            return 0
        state_id = None if self._state_id is None else self._state_id()
        run = Run(caller, events, index, header, self._repeats.retries, state_id, bytes_max)
        run.senders = senders
        try:
            if stages.check_state is not None:
                stages.check_state(method)
            count, frames = route.run_handler(run)
        except RemoteFault:
            return 0  # The dispatcher meets the same fault, and replies with it.
        except Exception as error:  # noqa: BLE001 - edits may be applied without being logged
            broken = InvariantBroken(f"P1: a run of {method.name} failed half-way: {error!r}")
            broken.__cause__ = error
            self._on_broken(broken)
            return len(events) - index
        if count:
            self._empty_runs[method.name] = 0
            self._native_counts.answered[method.name] += count
            held = HeldRun(peer, method, count, frames, count if senders else 1)
            if stages.hold is not None and stages.hold(held, _IN_THE_FRAMES):
                peer.defer(held, count)
            else:
                peer.send_frames(frames)
                peer.end_dispatch(method, count)
        return count


async def _require_own_host(login: Login, caller: Caller, protocol: str) -> None:
    """Refuses a daemon that calls from another host than its principal names, as Hadoop does with
    service-level authorization."""
    host = PrincipalName.parse(caller.full_name).host
    if host not in await login.names_of(caller.address):
        reason = f"the host name differs from the principal's: {caller.address} is not {host}"
        raise refusal(caller, protocol, reason)

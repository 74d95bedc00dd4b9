"""Driver. What a daemon contributes to the dispatchers of its RPC servers (rpc.dispatcher)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Generator, Hashable, Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.ids import Address
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.call_counts import CallCounts
from hdfsd.protocol.rpc.caller import Caller, Origin
from hdfsd.protocol.rpc.connection import Request
from hdfsd.protocol.rpc.late_calls.terms import Terms
from hdfsd.protocol.rpc.runs import RunHandler
from hdfsd.protocol.rpc.scheduling.fair_queue import FairQueue
from hdfsd.protocol.security.sasl import TokenVerifier
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import Method

type Work = Generator[None, None, object]
"""Work that would delay other calls, and is therefore done in steps (P7)."""


DirectCaller = Callable[[Caller, str, Message], Awaitable[Any]]
"""A function that takes the caller, the method and its request, and returns the response. It raises
RemoteFault."""


class HeldCall(Protocol):
    """The part of rpc.server.Call that is needed to reply later."""

    method: Method

    @property
    def callers(self) -> int:
        """The number of connections that wait for the reply."""
        ...

    def reply(self, message: Message) -> None: ...

    def fail(self, error: Exception) -> None: ...


class Counted(Protocol):
    """The part of an RPC server that monitoring reads."""

    counts: CallCounts

    @property
    def address(self) -> Address: ...

    @property
    def protocols(self) -> Collection[str]: ...

    @property
    def call_queue(self) -> FairQueue[Any] | None: ...

    def connections_by_user(self) -> Counter[str]: ...

    def unanswered(self) -> tuple[int, int]: ...


class Audit(Protocol):
    """The log of who did what."""

    def watch(self, method: Method, handler: Callable[..., Any]) -> Callable[..., Any]:
        """Returns a handler that also logs its calls."""
        ...

    def record(self, caller: Caller, protocol: str, command: str, path: str, allowed: bool) -> None:
        """Logs a read that no handler serves."""
        ...

    async def wait_for_room(self) -> None:
        """Returns when the log can take more lines."""
        ...


class Routers(Protocol):
    """The callers that name the client for which they make a call."""

    def includes(self, caller: Caller) -> bool:
        """Returns whether the caller may also name its client's address."""
        ...

    def origin_of(self, router: Caller, request: Request) -> Origin: ...


@dataclass(frozen=True, slots=True)
class Stages:
    """A daemon's part of the dispatcher's stages, in their order. A stage that is None is skipped.

    A daemon builds this once. A stage that depends on the HA state reads that state itself.
    """

    look_up: Callable[[Caller], Awaitable[None] | None] | None = None
    """Looks up the groups of the caller of requests that have arrived together. Returns an
    awaitable if that takes time; other connections are not delayed."""
    runs: Mapping[tuple[str, str], RunHandler] = field(default_factory=dict)
    """The handlers of runs, by protocol and method. They must be known before the first call."""
    check_state: Callable[[Method], None] | None = None
    """Raises the error to reply with if the daemon's state does not accept the method."""
    wait_for_state: Callable[[int | None], Awaitable[None] | None] | None = None
    """Takes the state id of a coordinated call, and returns what the call must wait for, if
    anything (observers)."""
    repeat: Callable[[Callable[[object], Any]], Awaitable[Any]] | None = None
    """Completes a call whose handler has returned work, or whose error awaits removal. Its argument
    takes the result of the work and runs the handler again."""
    hold: Callable[[HeldCall, Message | Exception], bool] | None = None
    """Returns True if it takes a reply over, to send it later through the call (P6: what is not
    durable yet must not be visible)."""
    audit: Audit | None = None
    """The audit log, which wraps the handlers. It must be known before the first call."""
    verify_token: TokenVerifier | None = None
    """Checks the token with which a connection logs in, before all other stages. Without it, the
    server does not offer tokens."""
    wait_for_takeover: Callable[[Any], Awaitable[bool] | None] | None = None
    """Takes an rpc.call.Call that `check_state` has refused. If the refusal should wait, it returns
    an awaitable that says whether to serve the call after all."""
    run_key: Callable[[Method, Caller], Hashable] | None = None
    """Returns everything but the user's name that a method's run handler reads from `Run.caller`.
    Calls of several connections share a run only if it is equal. It must be known before the first
    call."""
    routers: Routers | None = None
    """The callers whose calls count as those of their clients, from the run handler on."""
    runs_mix_users: bool = False
    """Whether the run handlers take the user of each call from `Run.senders`. Otherwise only calls
    of one user share a run."""
    optional_runs: Collection[str] = ()
    """The methods whose calls may skip a run handler that keeps declining them. Their ordinary
    handlers must not be much slower."""
    catch_up: Callable[[Method], Awaitable[None] | None] | None = None
    """Takes the place of `wait_for_state` for a read that is not coordinated, or that comes from
    within the process and therefore has no state id."""


class CallPolicy:
    """The rules for calls that the RPC servers and the web pages of one daemon share."""

    __slots__ = ("conf", "direct", "impersonation", "servers", "stages", "terms", "wait_for_turn")

    def __init__(
        self,
        impersonation: Impersonation | None = None,
        stages: Stages | None = None,
        *,
        conf: Configuration | None = None,
    ) -> None:
        self.conf = conf
        """The configuration from which each server takes its `ipc.*` keys when it starts."""
        self.impersonation = impersonation or Impersonation()
        """The rules for proxy users and protocols; by default no user may act for another."""
        self.stages = stages or Stages()
        """A daemon whose stages need its loaded state sets them before it starts its servers."""
        self.terms = Terms()
        self.servers: list[Counted] = []
        """The running servers, for monitoring."""
        self.direct: DirectCaller | None = None
        """The entry for ClientProtocol calls from within this process; None until it is served."""
        self.wait_for_turn: Callable[[Caller, Method], Awaitable[None]] | None = None
        """The entry to the clients' call queue for reads that no handler serves."""

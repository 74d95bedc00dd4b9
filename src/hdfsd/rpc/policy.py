"""Driver. The hooks with which a daemon accepts, delays or refuses calls to its RPC servers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Generator, Mapping
from typing import Any, Protocol, TypeAlias

from hdfsd.base.ids import Address
from hdfsd.rpc.call_counts import CallCounts
from hdfsd.rpc.connection import Caller
from hdfsd.rpc.impersonation import Impersonation
from hdfsd.rpc.runs import RunHandler
from hdfsd.wire.messages import Message
from hdfsd.wire.services import Method

Work: TypeAlias = Generator[None, None, object]
"""Would delay other calls, and is therefore done in steps (P7)."""


DirectCaller = Callable[[Caller, str, Message], Awaitable[Any]]
"""Gets the caller, the method and its request; returns the response. Raises RemoteFault."""


class HeldCall(Protocol):
    """The part of rpc.server.Call that is needed to reply later."""

    method: Method

    def reply(self, message: Message) -> None: ...

    def fail(self, error: Exception) -> None: ...


class Counted(Protocol):
    """What monitoring reads of an RPC server."""

    counts: CallCounts

    @property
    def address(self) -> Address: ...

    @property
    def protocols(self) -> Collection[str]: ...

    def connections_by_user(self) -> Counter[str]: ...

    def unanswered(self) -> tuple[int, int]: ...


class CallPolicy:
    """Servers read it for each call; the daemon changes it with its own state. None: no check."""

    __slots__ = (
        "direct",
        "gate",
        "hold",
        "impersonation",
        "look_up",
        "repeat",
        "runs",
        "servers",
        "wait_for_state",
    )

    def __init__(self, impersonation: Impersonation | None = None) -> None:
        self.servers: list[Counted] = []
        """The running servers, for monitoring."""
        self.impersonation = impersonation or Impersonation()
        """Decides which users may act for others; by default none may."""
        self.look_up: Callable[[Caller], Awaitable[None] | None] | None = None
        """Called before requests that arrived together are dispatched. Returns an awaitable if
        looking up their caller takes time, else None. Other connections are not delayed."""
        self.gate: Callable[[Method], None] | None = None
        """Called before each handler; an exception that it raises is the reply (HA state check)."""
        self.wait_for_state: Callable[[int | None], Awaitable[None] | None] | None = None
        """Called with the state id of each coordinated call; returns what to wait for, or None
        (observers)."""
        self.repeat: Callable[[Callable[[object], Any]], Awaitable[Any]] | None = None
        """Called if a handler has returned work, or if its error awaits removal. The argument runs
        the handler again; this takes the result of the work."""
        self.hold: Callable[[HeldCall, Message | Exception], bool] | None = None
        """Called before each reply is sent. True means that it took the reply over and will send it
        later through the call (P6: what is not durable yet must not be visible)."""
        self.runs: Mapping[tuple[str, str], RunHandler] = {}
        """By protocol and method; set before the servers start. All hooks apply to a run as a
        whole, except `wait_for_state`: its handler must leave the calls that have to wait."""
        self.direct: DirectCaller | None = None
        """Makes calls of ClientProtocol from within this process; None until it serves them."""

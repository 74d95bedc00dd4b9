"""Driver. A call while it is served: what its handler gets, and what the handler may return."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Hashable
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, Final, Protocol

from hdfsd.base.errors import (
    HdfsdError,
    IOFault,
    NotBuilt,
    RemoteFault,
    Unsupported,
)
from hdfsd.protocol.rpc.call_counts import MethodCounts
from hdfsd.protocol.rpc.connection import (
    Caller,
    Request,
)
from hdfsd.protocol.rpc.late_calls.terms import Term
from hdfsd.protocol.rpc.policy import Work
from hdfsd.protocol.rpc.runs import Frames
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import Method

log = logging.getLogger("hdfsd.rpc.call")

NO_CALL_ID = -2
"""RpcConstants.INVALID_CALL_ID"""


class Deferred(Enum):
    """The result of a handler that will reply later."""

    DEFERRED = "deferred"


DEFERRED: Final = Deferred.DEFERRED

type Result = Message | Deferred | Awaitable[Message] | Work
Handler = Callable[[Any, "Call"], Result]


class Replier(Protocol):
    """The connection on which a call has arrived (rpc.peer)."""

    term: Term

    def reply(self, call: Call, message: Message) -> None: ...
    def fail(self, call: Call, error: Exception) -> None: ...
    def on_disconnect(self, key: Hashable, listener: Callable[[], None]) -> None: ...
    def after_batch(self, work: Callable[[], None]) -> None: ...
    def keep_waiting(self, call: Call) -> None: ...


class RunPeer(Protocol):
    """The recipient of a run's replies: one connection, or several (rpc.shared_runs)."""

    def send_frames(self, frames: Frames) -> None: ...
    def end_dispatch(self, method: Method, answered: int) -> MethodCounts: ...
    def defer(self, call: HeldRun, count: int) -> None: ...
    def release(self, run: HeldRun) -> None: ...
    def abort(self) -> None: ...


class Call:
    """One call while it is served. A handler that returned DEFERRED replies exactly once."""

    __slots__ = (
        "_connection",
        "began_ns",
        "call_id",
        "caller",
        "client_id",
        "context",
        "counts",
        "found",
        "is_logged",
        "is_long",
        "is_repeated",
        "method",
        "request",
        "retry_count",
        "routed_id",
        "state_id",
    )

    began_ns: int
    """The time of the dispatch. This and `counts` are set only for a call that is answered
    later."""
    counts: MethodCounts
    callers = 1
    is_remote = True
    """False for a call from within the process, which carries no state id and is not retried."""

    def __init__(
        self, connection: Replier, caller: Caller, method: Method, request: Request
    ) -> None:
        self._connection = connection
        self.caller = caller
        self.method = method
        self.request = request
        """The call as it has arrived, with the ids for the reply."""
        self.call_id = request.call_id
        """This and `client_id` identify the call in the retry cache. For a router's call, they are
        those of its client."""
        self.client_id = request.client_id
        self.routed_id = b""
        """The id that replaces `client_id` in the retry cache for a router's call."""
        self.retry_count = request.retry_count
        self.state_id = request.state_id
        self.context = request.context
        self.is_long = False
        """Whether the call may outlast its client's time-out (rpc.long_calls)."""
        self.is_repeated = False
        """Whether the call was executed before, so that its reply comes from the retry cache."""
        self.is_logged = False
        """Whether an edit records the call for the retry caches of other NameNodes."""
        self.found: object = None
        """The result of the work that the handler returned when it ran before."""

    def reply(self, message: Message) -> None:
        """Replies to a deferred call; does nothing if the connection is closed."""
        self._connection.reply(self, message)

    def fail(self, error: Exception) -> None:
        """Fails a deferred call, by the same rules as for a raised error."""
        self._connection.fail(self, error)

    @property
    def may_be_retry(self) -> bool:
        """Whether the client may have sent this call before. A router does not pass that on."""
        is_routed = self.is_remote and self.client_id != self.request.client_id
        return is_routed or self.retry_count > 0

    @property
    def term(self) -> Term:
        """The earliest term in which the client may have sent the call. A handler that has waited
        must check it again before it changes anything."""
        return self._connection.term

    @property
    def connection(self) -> object:
        """Identifies the connection: all of its calls return the same object."""
        return self._connection

    def on_disconnect(self, key: Hashable, listener: Callable[[], None]) -> None:
        """Calls `listener` when the connection ends. Each key has one listener: the last."""
        self._connection.on_disconnect(key, listener)

    def after_batch(self, work: Callable[[], None]) -> None:
        """Runs `work` once, after all calls received with this one have been dispatched."""
        self._connection.after_batch(work)

    def keep_waiting(self) -> None:
        """Keeps the client from timing out until the call is answered."""
        self._connection.keep_waiting(self)

    def __repr__(self) -> str:
        return f"Call({self.method.name}#{self.call_id} of {self.caller.user})"


class DirectCall(Call):
    """A call without a connection."""

    __slots__ = ("_answer", "_term")
    is_remote = False

    def __init__(self, caller: Caller, method: Method, term: Term | None = None) -> None:
        self._term = term or Term()
        self.caller = caller
        self.method = method
        self.call_id = NO_CALL_ID
        self.client_id = self.routed_id = b""
        self.retry_count = 0
        self.state_id = None
        self.context = b""
        self.is_repeated = self.is_logged = False
        self.found = None
        self._answer: asyncio.Future[Message] | None = None

    def answer(self) -> asyncio.Future[Message]:
        """Returns the future of the reply to a call that the handler deferred, or that the
        dispatcher holds back."""
        if self._answer is None:
            self._answer = asyncio.get_running_loop().create_future()
        return self._answer

    def reply(self, message: Message) -> None:
        if not self.answer().done():
            self.answer().set_result(message)

    def fail(self, error: Exception) -> None:
        if not self.answer().done():
            self.answer().set_exception(error)

    @property
    def term(self) -> Term:
        return self._term

    @property
    def connection(self) -> object:
        return self

    def on_disconnect(self, key: Hashable, listener: Callable[[], None]) -> None:
        """Does nothing, because there is no connection that could end."""

    def after_batch(self, work: Callable[[], None]) -> None:
        work()

    def keep_waiting(self) -> None:
        """Does nothing, because the caller has no time-out."""


@dataclass(slots=True)
class HeldRun:
    """The replies to a run, which are held and released like one reply (rpc.policy.HeldCall)."""

    connection: RunPeer
    method: Method
    count: int
    frames: Frames
    callers: int = 1
    counts: MethodCounts = field(init=False)
    """This and `began_ns` are set when the run is held."""
    began_ns: int = field(init=False)

    def reply(self, message: Message) -> None:
        self.connection.release(self)

    def fail(self, error: Exception) -> None:
        self.connection.abort()  # The client then retries all calls of the run.


def fault_of(error: Exception, call: Call | Request) -> RemoteFault:
    """Returns the error to send for an exception in a handler; bugs are logged with a traceback."""
    if isinstance(error, RemoteFault):
        return error
    if isinstance(error, NotBuilt):
        return Unsupported(f"{error} (see docs/reference/coverage.md)")
    if isinstance(error, HdfsdError | OSError):
        log.warning("%s: %s", call, error)
        return IOFault(str(error))
    log.error("%s: unexpected error", call, exc_info=error)
    return RemoteFault(f"{type(error).__name__}: {error}", "java.lang.RuntimeException")

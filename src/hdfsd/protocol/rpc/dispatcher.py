"""Driver. Runs the handler of each call that an RPC server answers in Python.

Calls from connections (rpc.intake) and from within the process (rpc.direct_calls) all enter at
`Dispatcher.dispatch`, and pass these stages:

1. Parse the parameter.
2. Check that the HA state accepts the method (P2). A standby may hold a retry for a while.
   Refuse a change that may have been sent before a loss of the active role (late_calls.terms).
3. On an observer, wait for the transactions that the caller has seen, or else for all of them.
4. Run the handler, which the audit log may wrap. Repeat it if it needs long work first (P7). A
   retry joins the work of an earlier attempt instead (rpc.long_calls).
5. Hold the reply until everything that it shows is durable (P6).

A daemon supplies its part of these stages as one `rpc.policy.Stages`. A call that needs no waiting
passes them synchronously, without a task (D4).
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Coroutine, Generator
from functools import partial
from typing import Any

from hdfsd.base.errors import InvariantBroken, IOFault, RemoteFault, StandbyError
from hdfsd.protocol.rpc.call import DEFERRED, Call, Deferred, Handler, Result
from hdfsd.protocol.rpc.frames import TOO_LATE
from hdfsd.protocol.rpc.late_calls.repeats import Repeats
from hdfsd.protocol.rpc.long_calls.joins import Job, Joins
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.routes import Route, parse_parameter
from hdfsd.protocol.wire.messages import Message

type Rest = Coroutine[Any, Any, None]
"""The rest of a call's work, which ends by answering through the call."""


class Dispatcher:
    """The dispatcher of one server."""

    def __init__(self, policy: CallPolicy) -> None:
        self._policy = policy
        self._tasks: dict[asyncio.Task[None], None] = {}
        self.repeats = Repeats()
        self.joins = Joins()

    def dispatch(
        self, route: Route, call: Call, message: Message | None, lookup: Awaitable[None] | None
    ) -> Message | Deferred | Rest:
        """Takes a call through its stages. `message` is its parameter if that needs no parsing, and
        `lookup` a lookup of its caller that must end first.

        Returns the reply, or raises the error, if that may be sent now. DEFERRED means that the
        answer will come through the call. A `Rest` must be awaited, or passed to `spawn`.
        """
        if lookup is not None:
            return self._dispatch_after(lookup, route, call, message)
        stages, method, handler = self._policy.stages, route.method, route.handler
        result: Result
        try:
            if message is None:
                message = parse_parameter(route, call.request.parameter)
            if stages.check_state is not None:
                stages.check_state(method)
            if not method.read_only:
                call.term.check(method)
            waiting = None
            if method.coordinated and stages.wait_for_state is not None and call.is_remote:
                waiting = stages.wait_for_state(call.state_id)
            elif method.read_only and stages.catch_up is not None:
                waiting = stages.catch_up(method)
            if waiting is not None:
                result = self._handle_after(waiting, handler, message, call)
            elif self.joins.jobs and call.may_be_retry and (job := self.joins.join(call)):
                result = _join(job, call)
            else:
                result = handler(message, call)
                if type(result) is not method.response and result is not DEFERRED:
                    self._begin_long(call)
        except Exception as error:
            if message is not None and (again := self._recover(error, handler, message, call)):
                return self._answer_when_done(again, call)
            if self._is_held(call, error):
                return DEFERRED
            raise
        if type(result) is method.response:
            return DEFERRED if stages.hold is not None and stages.hold(call, result) else result
        if result is DEFERRED:
            return DEFERRED
        if isinstance(result, Generator):
            result = self._repeat(handler, message, call)
        return self._answer_when_done(result, call)  # type: ignore[arg-type]

    async def _dispatch_after(
        self, lookup: Awaitable[None], route: Route, call: Call, message: Message | None
    ) -> None:
        try:
            await lookup
            outcome = self.dispatch(route, call, message, None)
        except Exception as error:  # noqa: BLE001 - outermost: every call is answered
            call.fail(error)
            return
        if isinstance(outcome, Message):
            call.reply(outcome)
        elif outcome is not DEFERRED:
            await outcome

    def _recover(
        self, error: Exception, handler: Handler, message: Message, call: Call
    ) -> Awaitable[Message] | None:
        """Returns a further attempt, if waiting may remove the cause of an error."""
        if isinstance(error, RemoteFault) and error.awaits_removal:
            self._begin_long(call)
            return self._repeat(handler, message, call)
        wait = self._policy.stages.wait_for_takeover
        if wait is None or not isinstance(error, StandbyError) or not call.is_remote:
            return None
        if call.term.has_ended or (takeover := wait(call)) is None:
            return None
        return self._handle_after(self._require(takeover, error, call), handler, message, call)

    async def _require(self, takeover: Awaitable[bool], refused: Exception, call: Call) -> None:
        """Raises unless this NameNode becomes active before the client retries the call."""
        if not await takeover:
            raise refused
        if self.repeats.is_late(call.request):
            raise IOFault(TOO_LATE)

    def _begin_long(self, call: Call) -> None:
        """Prepares for work that may outlast the client's time-out."""
        call.is_long = True
        self.joins.begin(call)
        if call.method.facts.keeps_caller_waiting:
            call.keep_waiting()

    def _attempt(self, handler: Handler, message: Message, call: Call, found: object) -> Result:
        """Checks the HA state, which may have changed during a wait, and runs the handler."""
        call.found = found
        if (check_state := self._policy.stages.check_state) is not None:
            check_state(call.method)
        call.term.check(call.method)
        return handler(message, call)

    async def _handle_after(
        self, waiting: Awaitable[None], handler: Handler, message: Message, call: Call
    ) -> Message:
        """Waits, makes one attempt, and makes further ones if the handler needs long work first."""
        await waiting
        try:
            result = self._attempt(handler, message, call, None)
        except RemoteFault as fault:
            if not fault.awaits_removal:
                raise
        else:
            if not isinstance(result, Generator):
                return await _message(result)
        return await self._repeat(handler, message, call)

    async def _repeat(self, handler: Handler, message: Message, call: Call) -> Message:
        repeat = self._policy.stages.repeat
        assert repeat is not None, f"{call}: its server does not repeat calls"
        return await _message(await repeat(partial(self._attempt, handler, message, call)))

    def _is_held(self, call: Call, outcome: Message | Exception) -> bool:
        """Offers a reply to the stage that holds replies. A violated invariant is never held."""
        hold = self._policy.stages.hold
        return hold is not None and not isinstance(outcome, InvariantBroken) and hold(call, outcome)

    def spawn(self, rest: Rest) -> None:
        """Runs the rest of a call in a task, which `cancel_handlers` ends."""
        task = asyncio.ensure_future(rest)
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


async def _message(result: Result) -> Message:
    """Returns the reply of a handler that runs in a task and therefore can't defer it."""
    if isinstance(result, Message):
        return result
    assert isinstance(result, Awaitable), result
    return await result

"""Driver. Calls handlers of an RPC server from within its process, by the same rules as for calls
that arrive on a connection: groups of the caller, HA state, durability before the reply.

Such calls have no client id, so a repeated one is executed again, as in Hadoop
(Server.ExternalCall).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Generator, Hashable
from typing import Any

from hdfsd.base.errors import InvariantBroken, RemoteFault
from hdfsd.rpc.connection import Caller
from hdfsd.rpc.policy import CallPolicy
from hdfsd.rpc.server import DEFERRED, Call, Handler, RpcServer, fault_of
from hdfsd.wire.messages import Message
from hdfsd.wire.services import PROTOCOLS, Method

NO_CALL_ID = -2
"""RpcConstants.INVALID_CALL_ID"""


class DirectCall(Call):
    """A call without a connection."""

    __slots__ = ("_answer",)

    def __init__(self, caller: Caller, method: Method) -> None:
        self.caller = caller
        self.method = method
        self.call_id = NO_CALL_ID
        self.client_id = b""
        self.retry_count = 0
        self.state_id = None
        self.found = None
        self._answer: asyncio.Future[Message] | None = None

    def answer(self) -> asyncio.Future[Message]:
        """The reply to a call that the handler deferred, or that the policy holds back."""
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
    def connection(self) -> object:
        return self

    def on_disconnect(self, key: Hashable, listener: Callable[[], None]) -> None:
        """There is no connection that could end."""

    def after_batch(self, work: Callable[[], None]) -> None:
        work()


class DirectCalls:
    """The calls to one protocol of a server."""

    def __init__(self, server: RpcServer, protocol: str) -> None:
        self._server = server
        self._policy: CallPolicy = server.policy
        self._methods = PROTOCOLS[protocol].methods
        self._handlers = {name: server.routes.handler(protocol, name) for name in self._methods}

    async def __call__(self, caller: Caller, name: str, request: Message) -> Any:
        """The response. Raises RemoteFault. The caller must have been authorised to act for the
        user, if he does."""
        clock, failed = self._server.clock, True
        began_ns = clock.now_ns()
        try:
            found = await self._call(caller, name, request)
            failed = False
            return found
        finally:
            nanos = clock.now_ns() - began_ns
            self._server.counts.add(caller.user, name, nanos, failed=failed)

    async def _call(self, caller: Caller, name: str, request: Message) -> Any:
        policy = self._policy
        waiting = None if policy.look_up is None else policy.look_up(caller)
        if waiting is not None:
            await waiting
        call = DirectCall(caller, self._methods[name])
        try:
            outcome: Message | Exception = await self._handle(self._handlers[name], request, call)
        except Exception as error:  # noqa: BLE001 - outermost: every error of a handler is answered
            outcome = error
        try:
            if not isinstance(outcome, InvariantBroken) and policy.hold is not None:
                if policy.hold(call, outcome):
                    outcome = await call.answer()
        except Exception as error:  # noqa: BLE001 - the same
            outcome = error
        if isinstance(outcome, Message):
            return outcome
        if isinstance(outcome, InvariantBroken):
            self._server.broken(outcome)
        raise fault_of(outcome, call) from outcome

    async def _handle(self, handler: Handler, request: Message, call: DirectCall) -> Message:
        policy = self._policy

        def attempt(found: object) -> Any:
            call.found = found
            if policy.gate is not None:
                policy.gate(call.method)
            return handler(request, call)

        try:
            result = attempt(None)
        except RemoteFault as error:
            if not error.awaits_removal:
                raise
            result = None
        if result is None or isinstance(result, Generator):
            assert policy.repeat is not None, f"{call}: its server does not repeat calls"
            result = await policy.repeat(attempt)
        if result is DEFERRED:
            return await call.answer()
        if not isinstance(result, Message):
            result = await result
        found: Message = result
        return found

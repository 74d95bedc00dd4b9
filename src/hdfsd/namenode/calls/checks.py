"""Driver. Puts the checks that a method declares (wire.methods) around its handler. Enforces P4.

The order is Hadoop's, and it decides which error a caller gets:

1. A call that was executed before gets its earlier reply from the retry cache.
2. A caller without the required rights is refused.
3. Safe mode refuses the call.
4. The handler runs, and the retry cache keeps its reply.

A handler commits its change with `HandlerContext.commit_call` or `change`, which put the call's ids
into the journal together with the change.

Anything may change while a handler waits. A handler that returns an awaitable must therefore make
its change through `with_checks` or `HandlerContext.change_once`, which also keep the reply.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial, wraps
from inspect import iscoroutinefunction
from typing import Any, Protocol, cast

from hdfsd.base.errors import RemoteFault
from hdfsd.base.twins import restated_in
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.protocol.rpc.call import Call
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.methods import Access, Memory
from hdfsd.protocol.wire.services import PROTOCOLS, Method

_REQUIRE = {
    Access.SUPERUSER: HandlerContext.require_superuser,
    Access.ADMINISTRATOR: HandlerContext.require_administrator,
}


class _Service(Protocol):
    _context: HandlerContext


def serves[S: _Service](protocol: str) -> Callable[[type[S]], type[S]]:
    """Decorates a class whose methods are handlers of a protocol, and adds their checks."""

    def decorate(service: type[S]) -> type[S]:
        for method in PROTOCOLS[protocol].methods.values():
            if (handler := vars(service).get(method.handler)) is not None:
                setattr(service, method.handler, with_checks(method, handler))
        return service

    return decorate


@restated_in("writes::handle")
def with_checks[H: Callable[..., Any]](method: Method, handler: H) -> H:
    """Adds the checks of a method to a function of a service, a request and a call."""
    facts, response = method.facts, method.response
    is_cached, require = facts.memory is not Memory.NONE, _REQUIRE.get(facts.access)
    refusal, keeps_reply = facts.safe_mode, facts.has_cached_reply
    if not (is_cached or require or refusal):
        return handler
    run = _concluding(handler)
    fields = list(response.DESCRIPTOR.fields_by_name)
    # The journal records only that a call has succeeded, unless its edits contain the reply.
    success: Callable[[], Message] | None = None
    if fields in ([], ["result"]):
        success = partial(response, **dict.fromkeys(fields, True))

    @wraps(handler)
    def checked(service: _Service, request: Message, call: Call) -> Any:
        context = service._context
        if keeps_reply and (earlier := context.earlier(call, success)) is not None:
            return earlier
        try:
            if require is not None:
                require(context, call.caller, method.operation)
            if refusal and context.state.blocks.safe_mode.active:
                context.refuse_in_safe_mode(refusal.format(request))
            result: Any = run(service, request, call)
        except RemoteFault as error:
            context.note_refusal(call, error)
            raise
        return (
            context.conclude(call, result) if keeps_reply and type(result) is response else result
        )

    return cast(H, checked)


def _concluding(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Lets the retry cache keep the outcome of a handler that is a coroutine function."""
    if not iscoroutinefunction(handler):
        return handler

    async def concluding(service: _Service, request: Message, call: Call) -> Any:
        context = service._context
        try:
            reply = await handler(service, request, call)
        except RemoteFault as error:
            context.note_refusal(call, error)
            raise
        return context.conclude(call, reply) if call.method.facts.has_cached_reply else reply

    return concluding

"""Driver. Calls handlers of an RPC server from within its process, by the same rules as for calls
that arrive on a connection: call queue, groups, HA state, durability before the reply.

Such calls have no client id, so a repeated one is executed again, as in Hadoop
(Server.ExternalCall).
"""

from __future__ import annotations

from typing import Any

from hdfsd.base.errors import InvariantBroken, RemoteFault
from hdfsd.protocol.rpc.call import DEFERRED, DirectCall, fault_of
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import PROTOCOLS


class DirectCalls:
    """The entry for calls from within the process to one protocol of a server."""

    def __init__(self, server: RpcServer, protocol: str) -> None:
        self._server = server
        self._routes = {
            name: server.routes.of_method(method)
            for name, method in PROTOCOLS[protocol].methods.items()
        }

    async def __call__(self, caller: Caller, name: str, request: Message) -> Any:
        """Returns the response, or raises RemoteFault. A caller that acts for another user must
        have been authorised already."""
        server, route = self._server, self._routes[name]
        call = DirectCall(caller, route.method, server.policy.terms.current)
        look_up = server.policy.stages.look_up
        if server.scheduler is not None:
            await server.wait_for_turn(caller, call.method)
        began_ns, failed = server.clock.now_ns(), True
        try:
            lookup = None if look_up is None else look_up(caller)
            outcome = server.dispatcher.dispatch(route, call, request, lookup)
            if not isinstance(outcome, Message):
                if outcome is not DEFERRED:
                    await outcome
                outcome = await call.answer()
            failed = False
            return outcome
        except Exception as error:
            if isinstance(error, InvariantBroken):
                server.broken(error)
            if isinstance(error, RemoteFault):
                raise
            raise fault_of(error, call) from error
        finally:
            server.counts.add(caller.user, name, server.clock.now_ns() - began_ns, failed=failed)

"""Driver. Decides who may make a NameNode reload its users, rules and queues.

Hadoop lets everybody do that unless hadoop-policy.xml says otherwise. In secure mode, hdfsd keeps
these calls for superusers if that file does not name their callers.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.call import Call
from hdfsd.protocol.security.sasl import AuthMethod

Require = Callable[[Call], None]
"""A function that raises AccessControl unless the caller may make the call."""


def everybody(call: Call) -> None:
    """Allows every call."""


@dataclass(frozen=True, slots=True)
class RefreshAccess:
    context: HandlerContext
    impersonation: Impersonation

    def require(self, call: Call) -> None:
        """Raises AccessControl unless the caller may make the call."""
        services = self.impersonation.services
        is_listed = services is not None and services.names_callers(call.method.protocol)
        if call.caller.auth is not AuthMethod.SIMPLE and not is_listed:
            self.context.require_administrator(call.caller, call.method.name)

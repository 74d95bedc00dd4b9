"""Driver. ClientProtocol, the calls for delegation tokens."""

from __future__ import annotations

from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.delegation_tokens import DelegationTokens
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.security.tokens.encoding import from_proto, to_proto
from hdfsd.protocol.wire.messages import security
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL


@serves(CLIENT_PROTOCOL)
class ClientTokens:
    """The handlers of delegation tokens. `DelegationTokens` makes all of their checks."""

    def __init__(self, context: HandlerContext, tokens: DelegationTokens) -> None:
        self._context = context
        self._tokens = tokens

    def get_delegation_token(
        self, request: security.GetDelegationTokenRequestProto, call: Call
    ) -> security.GetDelegationTokenResponseProto:
        token = self._tokens.issue(call, request.renewer)
        return security.GetDelegationTokenResponseProto(
            token=None if token is None else to_proto(token)
        )

    def renew_delegation_token(
        self, request: security.RenewDelegationTokenRequestProto, call: Call
    ) -> security.RenewDelegationTokenResponseProto:
        return self._tokens.renew(call, from_proto(request.token))

    def cancel_delegation_token(
        self, request: security.CancelDelegationTokenRequestProto, call: Call
    ) -> security.CancelDelegationTokenResponseProto:
        self._tokens.cancel(call, from_proto(request.token))
        return security.CancelDelegationTokenResponseProto()

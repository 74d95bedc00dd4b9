"""Driver. Logins with a delegation token in each HA state.

A client gives up at InvalidToken. So only a NameNode that is sure to have all edits may say that a
token is invalid; every other one makes the client try again or go on to the next NameNode.
"""

from __future__ import annotations

from hdfsd.base.errors import InvalidToken, RetriableError, StandbyError
from hdfsd.namenode.ha.lifecycle import Lifecycle
from hdfsd.protocol.security.sasl import TokenOwner, TokenVerifier
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS

_A_READ = PROTOCOLS[CLIENT_PROTOCOL].methods["getFileInfo"]


def verify_token(lifecycle: Lifecycle, owner_of: TokenVerifier, identifier: bytes) -> TokenOwner:
    """Returns a token's owner, as the stage `verify_token` of rpc.policy.Stages."""
    try:
        owner = owner_of(identifier)
    except InvalidToken as error:
        if lifecycle.is_becoming_active:
            raise RetriableError(str(error)) from None
        lifecycle.check_state(_A_READ)
        if lifecycle.committer is None or not lifecycle.committer.is_confirmed():
            raise StandbyError(
                f"This NameNode may lack the newest edits, so ask the active one: {error.message}"
            ) from None
        raise
    # A standby may not know yet that the token was cancelled, and a connection outlasts a failover.
    lifecycle.check_state(_A_READ)
    return owner

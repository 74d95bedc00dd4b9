"""Core. The caller of a request in secure mode, from the proof that web.server.guard has added."""

from __future__ import annotations

from collections.abc import Callable

from hdfsd.base.errors import AccessControl, IllegalArgument
from hdfsd.base.ports.http import HttpRequest
from hdfsd.base.tokens import Token
from hdfsd.protocol.rpc.caller import Caller, proven_caller
from hdfsd.protocol.security.sasl import AuthMethod, Identity, TokenOwner
from hdfsd.protocol.security.tokens.encoding import from_url_string

TOKEN_HEADER = "x-hadoop-delegation-token"


def parameter(request: HttpRequest, name: str) -> str:
    """Returns the parameter whose name is this one in lower case; "" if there is none."""
    return next((value for key, value in request.query.items() if key.lower() == name), "")


def token_text(request: HttpRequest) -> str:
    """Returns the delegation token of a request as it was sent; "" if there is none."""
    return request.headers.get(TOKEN_HEADER) or parameter(request, "delegation")


def kerberos_caller(request: HttpRequest) -> Caller:
    """Returns the owner of the ticket or cookie, who may act for the user in `doas`. That right is
    still to be checked. Raises AccessControl or IllegalArgument."""
    if request.proof is None or not request.proof.user:
        raise AccessControl("Authentication required")
    # Hadoop's web servers know their callers by short names, also as the owners of tokens.
    identity = Identity(AuthMethod.KERBEROS, request.proof.user)
    return proven_caller(identity, _wanted(request), str, request.peer, request.peer_port)


def caller_with_token(
    request: HttpRequest, verify: Callable[[Token], TokenOwner], short_name: Callable[[str], str]
) -> Caller:
    """Returns the owner of the request's delegation token, or else `kerberos_caller`. `verify`
    must check the token's password. Raises RemoteFault."""
    if request.proof is None or not request.proof.token:
        return kerberos_caller(request)
    token = from_url_string(request.proof.token)
    owner = verify(token)
    identity = Identity(AuthMethod.TOKEN, owner.name, owner.real_name, token.identifier)
    return proven_caller(identity, _wanted(request), short_name, request.peer, request.peer_port)


def _wanted(request: HttpRequest) -> str:
    user = parameter(request, "doas")
    if not user.isprintable():
        raise IllegalArgument(f"doas: {user!r} is not the name of a user")
    return user

"""Driver. The callers and tokens of a service that issues its own tokens, as HttpFS and the KMS do.

Parameters and replies are those of Hadoop's DelegationTokenAuthenticationHandler.
"""

from __future__ import annotations

import json
import logging
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from hdfsd.base.errors import (
    AccessControl,
    IllegalArgument,
    IOFault,
    LinkError,
    RemoteFault,
    StorageError,
)
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.server.proven_callers import caller_with_token, kerberos_caller, parameter
from hdfsd.daemons.web.server.shared_issuer import SharedIssuer
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.caller import Caller
from hdfsd.protocol.security.sasl import AuthMethod, TokenOwner
from hdfsd.protocol.security.tokens.delegation import MemoryIssuer
from hdfsd.protocol.security.tokens.encoding import from_url_string, to_url_string

log = logging.getLogger(__name__)

UNAVAILABLE = "The tokens in ZooKeeper can't be used now; the log of this server has the cause"
GET, RENEW, CANCEL = "GETDELEGATIONTOKEN", "RENEWDELEGATIONTOKEN", "CANCELDELEGATIONTOKEN"
METHODS: Mapping[str, str] = {GET: "GET", RENEW: "PUT", CANCEL: "PUT"}
JSON = {"Content-Type": "application/json", "Cache-Control": "no-store"}


class TokenOperations:
    def __init__(
        self,
        issuer: MemoryIssuer | SharedIssuer,
        short_name: Callable[[str], str],
        impersonation: Impersonation,
        clock: Clock,
    ) -> None:
        """Creates the operations. `impersonation` has the service's own rules for proxy users."""
        self._issuer = issuer
        self._short_name = short_name
        self._impersonation = impersonation
        self._clock = clock

    async def caller(self, request: HttpRequest) -> Caller:
        """Returns the caller of a request that has passed the guard, after checking its token or
        its right to use `doas`. Raises RemoteFault, for which `refusal` makes the response."""
        if request.proof is None or not request.proof.token:
            caller = kerberos_caller(request)
        else:
            token = from_url_string(request.proof.token)
            owner: TokenOwner = await _settled(self._issuer.verify(token, self._clock.wall_ms()))
            caller = caller_with_token(request, lambda _: owner, self._short_name)
        if (waiting := self._impersonation.authorize(caller)) is not None:
            await waiting
        return caller

    async def answer(self, request: HttpRequest, caller: Caller) -> HttpResponse | None:
        """Gets, renews or cancels a token. Returns None if the request asks for something else."""
        name = parameter(request, "op").upper()
        if name not in METHODS or request.method == "OPTIONS":
            return None
        try:
            result = await self._result(name, request, caller)
        except RemoteFault as error:
            return refusal(error)
        return HttpResponse(200, JSON, b"" if result is None else json.dumps(result).encode())

    async def _result(
        self, name: str, request: HttpRequest, caller: Caller
    ) -> dict[str, Any] | None:
        if request.method != METHODS[name]:
            raise IllegalArgument(
                f"Wrong HTTP method [{request.method}] for operation [{name}], it should be"
                f" [{METHODS[name]}]"
            )
        if name != CANCEL and caller.auth is not AuthMethod.KERBEROS:
            raise AccessControl(f"Operation [{name}] needs Kerberos, not a token")
        now_ms = self._clock.wall_ms()
        if name == GET:
            issuing = self._issuer.issue(
                caller.user,
                self._short_name(parameter(request, "renewer") or caller.user),
                now_ms,
                real_user=caller.real_user or "",
                service=parameter(request, "service"),
            )
            return {"Token": {"urlString": to_url_string(await _settled(issuing))}}
        if not parameter(request, "token"):
            raise IllegalArgument(f"Operation [{name}] requires the parameter [token]")
        token = from_url_string(parameter(request, "token"))
        if name == RENEW:
            return {"long": await _settled(self._issuer.renew(token, caller.user, now_ms))}
        await _settled(self._issuer.cancel(token, caller.full_name, caller.user))
        return None


async def _settled[T](result: Awaitable[T] | T) -> T:
    """Returns the result of either kind of issuer. Raises RemoteFault."""
    if not isinstance(result, Awaitable):
        return result
    try:
        return await result
    except (LinkError, StorageError) as error:
        log.warning("the tokens in ZooKeeper can't be used: %s", error)
        raise IOFault(UNAVAILABLE) from error


def refusal(error: RemoteFault) -> HttpResponse:
    """Returns the response for a refused caller or token, as a RemoteException in JSON."""
    exception = {
        "exception": error.wire_class.rpartition(".")[2].rpartition("$")[2],
        "javaClassName": error.wire_class,
        "message": error.message,
    }
    status = 400 if isinstance(error, IllegalArgument) else 403
    if error.message == UNAVAILABLE:
        status = 500  # The token may be good, so the client should try another server.
    return HttpResponse(status, JSON, json.dumps({"RemoteException": exception}).encode())

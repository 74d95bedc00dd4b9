"""Driver. Identifies the caller of HttpFS by cookie or `user.name`, and by `doas` if it acts for
another user.

Source: Hadoop's AuthenticationFilter, PseudoAuthenticationHandler and
DelegationTokenAuthenticationFilter.
"""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.errors import HdfsdError, IllegalArgument
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import HttpRequest
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.security.signed_cookie import CookieSigner


class Unauthenticated(HdfsdError):
    """The error that a request has no user name."""


@dataclass(frozen=True, slots=True)
class Identified:
    user: str
    """The user for whom the request is carried out."""
    new_cookie: str | None
    """The value of Set-Cookie; None if the request had a cookie that is still valid."""


class HttpFsCallers:
    """The check that identifies callers. Their names are as trustworthy as in an RPC without
    Kerberos."""

    def __init__(self, signer: CookieSigner, impersonation: Impersonation, clock: Clock) -> None:
        """Prepares the identification. `impersonation` has the rules of httpfs.proxyuser.*."""
        self._signer = signer
        self._impersonation = impersonation
        self._clock = clock

    @property
    def no_cookie(self) -> str:
        """The value of Set-Cookie in a refusal."""
        return self._signer.no_cookie

    async def identify(self, request: HttpRequest) -> Identified:
        """Identifies the caller. Raises Unauthenticated, IllegalArgument, or AuthorizationFailed if
        `doas` is not allowed."""
        query = {name.lower(): value for name, value in request.query.items()}
        now_ms = self._clock.wall_ms()
        user = self._signer.user_of(request.headers.get("cookie", ""), now_ms)
        cookie = None
        if user is None:
            user = query.get("user.name")
            if user is None:
                raise Unauthenticated("Authentication required")
            _check_name("user.name", user)
            if _fits_in_cookie(user):
                cookie = self._signer.cookie(user, now_ms)
        if "doas" not in query:
            return Identified(user, cookie)
        effective = query["doas"]
        _check_name("doas", effective)
        waiting = self._impersonation.authorize(Caller(effective, user, request.peer))
        if waiting is not None:
            await waiting
        return Identified(effective, cookie)


def _check_name(parameter: str, user: str) -> None:
    if not user or "&" in user or not user.isprintable():
        raise IllegalArgument(f"{parameter}: {user!r} is not the name of a user")


def _fits_in_cookie(user: str) -> bool:
    return user.isascii() and '"' not in user and "\\" not in user and ";" not in user

"""Driver. The guard in front of an HTTP server that asks for a login, but has no Kerberos.

The handlers behind it believe `user.name`, so the guard replaces that parameter with the user who
has logged in. The routes that daemons and redirected clients use stay open, because without
Kerberos there are no credentials for them.
"""

from __future__ import annotations

from dataclasses import replace
from urllib.parse import quote, unquote_plus

from hdfsd.base.config.http.http_authentication import HttpAuthentication
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse
from hdfsd.daemons.web.server.access_rules import Access, Rules, listed_rule
from hdfsd.daemons.web.server.logins import Logins
from hdfsd.daemons.web.server.proven_callers import TOKEN_HEADER
from hdfsd.protocol.security.signed_cookie import CookieSigner

_CLAIMS = ("user.name", "ugi", "delegation")
"""The parameters in which a request can name its user."""


class LoginGuard:
    def __init__(
        self,
        settings: HttpAuthentication,
        rules: Rules,
        *,
        logins: Logins,
        signer: CookieSigner,
        clock: Clock,
    ) -> None:
        self._settings = settings
        self._rules = rules
        self._logins = logins
        self._signer = signer
        self._clock = clock

    def around(self, handler: Handler) -> Handler:
        """Returns a handler that passes the allowed requests to `handler`."""

        async def handle(request: HttpRequest) -> HttpResponse:
            if self._is_open(request):
                return _without_cookie(await handler(request))
            outcome = await self._logins.log_in(request, self._signer, self._clock.wall_ms())
            if isinstance(outcome, HttpResponse):
                return outcome
            response = _without_cookie(await handler(_as_user(request, outcome.user)))
            return replace(response, headers={**response.headers, **outcome.headers})

        return handle

    def _is_open(self, request: HttpRequest) -> bool:
        settings, access = self._settings, listed_rule(self._rules, request.path)
        if access is Access.INSTRUMENTATION and settings.instrumentation_needs_admin:
            return False
        if access in (Access.OPEN, Access.INSTRUMENTATION):
            return not settings.protects_pages or request.path in settings.open_paths
        if access is Access.USER_OR_TOKEN:
            # Browsers never send credentials when they ask whether another site may call.
            asks = "access-control-request-method" in request.headers
            return asks and request.method == "OPTIONS"
        return access in (Access.TOKEN, Access.IMAGE, Access.DAEMON)


def _as_user(request: HttpRequest, user: str) -> HttpRequest:
    """Returns the request with this user's name, and without any other claim to a name."""
    query = {name: text for name, text in request.query.items() if name.lower() not in _CLAIMS}
    parts = [
        part
        for part in request.query_text.split("&")
        if part and unquote_plus(part.partition("=")[0]).lower() not in _CLAIMS
    ]
    dropped = ("cookie", "authorization", TOKEN_HEADER)
    return replace(
        request,
        query={"user.name": user, **query},
        query_text="&".join([f"user.name={quote(user, safe='')}", *parts]),
        headers={name: text for name, text in request.headers.items() if name not in dropped},
    )


def _without_cookie(response: HttpResponse) -> HttpResponse:
    """Removes the handler's cookie, which would replace that of the login."""
    headers = {name: text for name, text in response.headers.items() if name != "Set-Cookie"}
    return replace(response, headers=headers)

"""Driver. The guard in front of an HTTP server in secure mode: SPNEGO, cookies and access rules.

The guard never reads a body, and never believes `user.name`. Statuses and headers are those of
Hadoop's AuthenticationFilter and KerberosAuthenticationHandler.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Awaitable, Callable
from dataclasses import replace

from hdfsd.base.config.http.http_authentication import HttpAuthentication
from hdfsd.base.config.protection.security import Role
from hdfsd.base.errors import AccessControl, HdfsdError, KerberosFailed, RemoteFault
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse, Proof
from hdfsd.base.ports.login import KerberosContext, Login
from hdfsd.daemons.web.server.access_rules import UNKNOWN, Access, Rules, listed_rule
from hdfsd.daemons.web.server.frame_headers import ALWAYS
from hdfsd.daemons.web.server.logins import Logins
from hdfsd.daemons.web.server.page_access import ADMINISTRATORS
from hdfsd.daemons.web.server.proven_callers import kerberos_caller, token_text
from hdfsd.daemons.web.server.text_responses import OPTIONS, TEXT, text_with_reason
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.access.protocol_principals import daemon_principal
from hdfsd.protocol.rpc.caller import Caller
from hdfsd.protocol.security.sasl import AuthMethod, Identity
from hdfsd.protocol.security.signed_cookie import CookieSigner, Secrets, fits_in_cookie
from hdfsd.protocol.security.spnego import NEGOTIATE, negotiate_header, negotiate_token

log = logging.getLogger(__name__)

CHALLENGE = HttpResponse(
    401,
    {**TEXT, **ALWAYS, "WWW-Authenticate": NEGOTIATE, "Cache-Control": "no-store"},
    b"Authentication required: run kinit, and use curl --negotiate -u : or a browser that may send"
    b" Kerberos tickets to this host\n",
    "Authentication required",
)
_DAEMONS = {
    Access.ADMINISTRATOR: (Role.NAMENODE,),
    Access.IMAGE: (Role.NAMENODE, Role.SECONDARY),
    Access.DAEMON: (Role.NAMENODE, Role.SECONDARY, Role.JOURNALNODE),
}
"""The rules that not every user passes, each with the daemons that do."""
LOGIN = "login"
"""The parameter with which a browser makes an open page ask for its ticket."""
_FAILED_EDIT = b" does not fit the namespace"
_EDIT = re.compile(_FAILED_EDIT + rb'(?:[^"\\]|\\.)*+')
"""Matches the rest of an error that quotes an edit with its paths. Such an error is the reason for
a failed transition on the pages of NameNodes and controllers."""


class HttpGuard:
    def __init__(
        self,
        settings: HttpAuthentication,
        rules: Rules,
        *,
        login: Login,
        accept: Callable[[], KerberosContext],
        secret: bytes | Secrets,
        clock: Clock,
        is_administrator: Callable[[Caller], Awaitable[bool]],
        impersonation: Impersonation,
        logins: Logins | None = None,
    ) -> None:
        """Creates the guard. `accept` returns a new context with the server's `HTTP/` keys, and
        `secret` signs the cookies."""
        self._settings = settings
        self._rules = rules
        self._login = login
        self._accept = accept
        self._signer = CookieSigner(
            secret,
            validity_ms=settings.cookie_ms,
            domain=settings.cookie_domain,
            kind=settings.cookie_kind,
        )
        self._clock = clock
        self._is_administrator = is_administrator
        self._impersonation = impersonation
        self._logins = logins

    def around(self, handler: Handler) -> Handler:
        """Returns a handler that passes the allowed requests to `handler`, each with its proof."""

        async def handle(request: HttpRequest) -> HttpResponse:
            access = self._access_to(request.path)
            if access is Access.OPEN and LOGIN not in request.query:
                return await self._open_page(request, handler)
            if (proof := self._proof_without_ticket(request, access)) is not None:
                return await handler(replace(request, proof=proof))
            try:
                proof, headers = self._authenticate(request)
            except HdfsdError as error:
                log.warning(
                    "%s could not authenticate over HTTP: %s", request.peer, _message(error)
                )
                return _refusal(error)
            if proof is None:
                if self._logins is None:
                    return CHALLENGE
                outcome = await self._logins.log_in(request, self._signer, self._clock.wall_ms())
                if isinstance(outcome, HttpResponse):
                    return outcome
                # This proof has no principal, so that no such user can pass for a daemon.
                proof, headers = Proof(user=outcome.user), dict(outcome.headers)
            response = await self._answer(replace(request, proof=proof), access, handler)
            # Clients check the server's token in errors and redirects too.
            return replace(response, headers={**response.headers, **headers})

        return handle

    async def _open_page(self, request: HttpRequest, handler: Handler) -> HttpResponse:
        """Serves a page that needs no login. Valid credentials count, and others are ignored."""
        try:
            proof, headers = self._authenticate(request)
        except HdfsdError:
            proof, headers = None, {}
        response = await self._status_page(replace(request, proof=proof or Proof()), handler)
        return replace(response, headers={**response.headers, **headers})

    async def _status_page(self, request: HttpRequest, handler: Handler) -> HttpResponse:
        """Serves a status page, with private names only if the caller may see them."""
        assert request.proof is not None
        if self._settings.shows_private_names or await self._sees_private_names(request):
            proof = replace(request.proof, sees_private_names=True)
            return await handler(replace(request, proof=proof))
        response = await handler(request)
        if isinstance(response.body, bytes) and _FAILED_EDIT in response.body:
            return replace(response, body=_EDIT.sub(_FAILED_EDIT, response.body))
        return response

    async def _sees_private_names(self, request: HttpRequest) -> bool:
        """Returns whether the caller is an administrator, a NameNode or this daemon's user."""
        if request.proof is None or not request.proof.user:
            return False
        if self._login.principal and request.proof.user == self._login.user:
            return True
        try:
            await self._authorize(request, Access.ADMINISTRATOR)
        except HdfsdError:
            return False
        return True

    def _access_to(self, path: str) -> Access:
        """Returns the rule of a path under these settings, where OPEN means open to everybody."""
        settings, access = self._settings, listed_rule(self._rules, path) or UNKNOWN
        if access is Access.INSTRUMENTATION and settings.instrumentation_needs_admin:
            return Access.ADMINISTRATOR
        if access not in (Access.OPEN, Access.INSTRUMENTATION):
            return access
        is_open = not settings.protects_pages or path in settings.open_paths
        return Access.OPEN if is_open else Access.USER

    @staticmethod
    def _proof_without_ticket(request: HttpRequest, access: Access) -> Proof | None:
        """Returns the proof of a request that needs no ticket, and otherwise None."""
        if access not in (Access.TOKEN, Access.USER_OR_TOKEN):
            return None
        token = token_text(request)
        # Browsers never send credentials when they ask whether another site may call.
        asks = request.method == "OPTIONS" and "access-control-request-method" in request.headers
        return Proof(token=token) if token or asks or access is Access.TOKEN else None

    def _authenticate(self, request: HttpRequest) -> tuple[Proof | None, dict[str, str]]:
        """Returns the proof of the ticket or else of the cookie, and the headers for the response.
        Raises HdfsdError for a bad ticket."""
        now_ms = self._clock.wall_ms()
        names = self._signer.names_of(request.headers.get("cookie", ""), now_ms)
        remembered = None if names is None else Proof(names.principal, names.user)
        try:
            ticket = negotiate_token(request.headers.get("authorization", ""))
            if not ticket:
                return remembered, {}
            context = self._accept()
            answer = context.step(ticket)
            if not context.is_complete:
                raise KerberosFailed("the first token of SPNEGO must be a Kerberos ticket")
        except KerberosFailed:
            # A ticket is good once, and some clients repeat it after a redirect.
            if remembered is None:
                raise
            return remembered, {}
        proof = Proof(context.peer, self._login.short_name(context.peer))
        headers = {"WWW-Authenticate": negotiate_header(answer)} if answer else {}
        if fits_in_cookie(proof.user + proof.principal):
            headers["Set-Cookie"] = self._signer.cookie(
                proof.user, now_ms, proof.principal, secure=request.secure
            )
        return proof, headers

    async def _answer(self, request: HttpRequest, access: Access, handler: Handler) -> HttpResponse:
        if request.method == "OPTIONS" and access is not Access.USER_OR_TOKEN:
            return OPTIONS  # Java's clients authenticate with OPTIONS, and need the status 200.
        if access in _DAEMONS:
            try:
                await self._authorize(request, access)
            except HdfsdError as error:
                log.warning(
                    "%s of %r was refused: %s", request.method, request.path, _message(error)
                )
                return _refusal(error)
        if listed_rule(self._rules, request.path) in (Access.OPEN, Access.INSTRUMENTATION):
            return await self._status_page(request, handler)
        return await handler(request)

    async def _authorize(self, request: HttpRequest, access: Access) -> None:
        """Raises RemoteFault unless the caller is a daemon or administrator that the rule names."""
        assert request.proof is not None
        principal, roles, login = request.proof.principal, _DAEMONS[access], self._login
        caller = Caller(request.proof.user, None, request.peer)
        if self._settings.obeys_doas:
            caller = kerberos_caller(request)
        name = principal or request.proof.user
        caller = replace(caller, identity=Identity(AuthMethod.KERBEROS, name))
        if principal and login.principal:
            if daemon_principal(login.settings, roles, caller, login.principal):
                return
        is_download = access is Access.IMAGE and request.method in ("GET", "HEAD")
        if access is not Access.ADMINISTRATOR and not is_download:
            keys = ", ".join(role.principal_key for role in roles)
            raise AccessControl(f"Only daemons may use this path: {name} is none of {keys}")
        if (waiting := self._impersonation.authorize(caller)) is not None:
            await waiting
        if not await self._is_administrator(caller):
            raise AccessControl(
                f"User {caller.user} is unauthorized to access this page: see {ADMINISTRATORS}"
            )


def _message(error: HdfsdError) -> str:
    return error.message if isinstance(error, RemoteFault) else str(error)


def _refusal(error: HdfsdError) -> HttpResponse:
    response = text_with_reason(403, _message(error))
    return replace(response, headers={**response.headers, **ALWAYS})

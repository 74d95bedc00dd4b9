"""Driver. Logins to a web server without a Kerberos ticket: by password, or by single sign-on.

Statuses and headers are those of Hadoop's LdapAuthenticationHandler and
JWTRedirectAuthenticationHandler.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace

from hdfsd.base.config.http.web_logins import PasswordLogin, SingleSignOn
from hdfsd.base.errors import AccessControl, RemoteFault
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.server.frame_headers import ALWAYS
from hdfsd.daemons.web.server.proven_callers import parameter
from hdfsd.daemons.web.server.request_url import url_without
from hdfsd.daemons.web.server.text_responses import TEXT, text_with_reason
from hdfsd.protocol.security.directory.passwords import Account, account_in
from hdfsd.protocol.security.directory.sign_on import SignOnTokens
from hdfsd.protocol.security.kerberos.names import NameRules, NoMatchingRule
from hdfsd.protocol.security.signed_cookie import CookieSigner, fits_in_cookie
from hdfsd.protocol.security.spnego import NEGOTIATE

log = logging.getLogger(__name__)

COOKIE_KIND = "ldap"
CHECK_TIMEOUT_S = 30.0
_HEADERS = {**TEXT, **ALWAYS, "Cache-Control": "no-store"}
_TOKEN_OPERATIONS = ("GETDELEGATIONTOKEN", "RENEWDELEGATIONTOKEN")
_NO_REALM = "@"
"""A default realm that no name has, so that the rule `DEFAULT` never applies."""

ShortName = Callable[[str], str]
"""The rules of hadoop.security.auth_to_local, as secure mode applies them."""


@dataclass(frozen=True, slots=True)
class LoggedIn:
    user: str
    headers: Mapping[str, str] = field(default_factory=dict)
    """The headers for the response."""


class PasswordLogins:
    """Logins with HTTP's Basic scheme. A signed cookie then saves further checks."""

    def __init__(
        self,
        settings: PasswordLogin,
        accepts: Callable[[str, str], Awaitable[bool]],
        short_name: ShortName | None,
        rules: NameRules | None = None,
    ) -> None:
        """`accepts` checks a name and password in the directory, and may raise OSError or
        AccessControl. Without Kerberos, `rules` take the place of `short_name`."""
        self._settings = settings
        self._accepts = accepts
        self._short_name = short_name
        self._rules = rules or NameRules("")

    async def log_in(
        self, request: HttpRequest, signer: CookieSigner, wall_ms: int
    ) -> LoggedIn | HttpResponse:
        """Returns the user, or the response that asks for a login or refuses it."""
        if not self._settings.gets_tokens and parameter(request, "op").upper() in _TOKEN_OPERATIONS:
            return _challenge("delegation tokens need a Kerberos ticket", [NEGOTIATE])
        signer = signer.of_kind(COOKIE_KIND)
        names = signer.names_of(request.headers.get("cookie", ""), wall_ms)
        try:
            account = account_in(request.headers.get("authorization", ""), self._settings)
            if names is not None and (account is None or account.name == names.principal):
                return LoggedIn(self._user_of(names.principal))
            if account is None:
                return self._challenge("log in with your name and password")
            await self._check(account)
            user = self._user_of(account.name)
            if self._settings.domain:
                self._check_spelling(account.name, user)
        except RemoteFault as error:
            log.warning("%s could not log in over HTTP: %s", request.peer, error.message)
            if request.headers.get("user-agent", "").startswith("Mozilla/"):
                # After 403, a browser would repeat the wrong password without asking again.
                return self._challenge(error.message)
            refusal = text_with_reason(403, error.message)
            return replace(refusal, headers={**refusal.headers, **_HEADERS})
        except OSError as error:
            reason = str(error) or f"no answer within {CHECK_TIMEOUT_S:g} s"
            log.warning("the password from %s can't be checked: %s", request.peer, reason)
            return HttpResponse(503, _HEADERS, b"The directory of users does not answer\n")
        if not fits_in_cookie(user + account.name):
            return LoggedIn(user)
        cookie = signer.cookie(user, wall_ms, account.name, secure=request.secure)
        return LoggedIn(user, {"Set-Cookie": cookie})

    async def _check(self, account: Account) -> None:
        async with asyncio.timeout(CHECK_TIMEOUT_S):
            if not await self._accepts(account.bind_name, account.password):
                raise AccessControl(f"The directory has refused the password of {account.name!a}")

    def _check_spelling(self, name: str, user: str) -> None:
        """Refuses capitals that would give an account another user than its name in lower case.
        The directory ignores them, but ACLs and blacklists do not."""
        account, at, domain = name.partition("@")
        plain = account.lower() + at + (domain.lower() if "@" in user else domain)
        if user != self._user_of(plain):
            raise AccessControl(f"Log in as {plain!a}, in lower case")

    def _user_of(self, name: str) -> str:
        """Returns the user of an account. Raises RemoteFault."""
        own_domain = self._settings.domain
        if not own_domain:
            return _mapped(name, self._short_name)
        user, _, domain = name.partition("@")
        is_own = bool(user) and domain.lower() == own_domain.lower()
        # Rules see the domain as configured, so that a user can't avoid one by typing capitals.
        if is_own and (mapped := self._by_rule(f"{user}@{own_domain}")):
            return mapped
        if self._short_name:
            return self._short_name(name)
        if mapped := self._by_rule(name):
            return mapped
        if self._by_rule(f"anybody@{own_domain}"):
            # The domain has a rule. An unmapped name could be an alias that escapes a user's ACLs.
            raise NoMatchingRule(f"No rule of hadoop.security.auth_to_local applies to {name!a}")
        return user if is_own else name

    def _by_rule(self, name: str) -> str | None:
        """Returns the user that a rule gives to a name, or None if no rule applies."""
        user = name
        with suppress(NoMatchingRule):
            if self._short_name:
                user = self._short_name(name)
            else:
                user = self._rules.short_name(name, _NO_REALM)
        return None if user == name else user

    def _challenge(self, advice: str) -> HttpResponse:
        # Hadoop's client looks for Negotiate only in the last header.
        others = [NEGOTIATE] if self._short_name else []
        return _challenge(advice, ['Basic realm="hdfsd", charset="UTF-8"', *others])


class SignOnLogins:
    """Logins with the token of single sign-on. Unlike Hadoop, this sets no cookie of its own, so a
    login ends when its token expires."""

    def __init__(self, settings: SingleSignOn, short_name: ShortName | None) -> None:
        """Reads the provider's key. Raises ConfigError."""
        self._tokens = SignOnTokens(settings)
        self._short_name = short_name

    async def log_in(
        self, request: HttpRequest, signer: CookieSigner, wall_ms: int
    ) -> LoggedIn | HttpResponse:
        """Returns the user, or the response that sends a browser to the provider."""
        advice = "sign on with a browser"
        try:
            name = self._tokens.user_in(request.headers.get("cookie", ""), wall_ms)
        except AccessControl as error:
            log.warning("%s could not log in over HTTP: %s", request.peer, error.message)
            name, advice = None, error.message
        if name is not None:
            try:
                return LoggedIn(_mapped(name, self._short_name))
            except RemoteFault as error:
                # Another token would name the same user, so a redirect would never end.
                return HttpResponse(403, _HEADERS, f"{error.message}\n".encode())
        if not self._tokens.is_browser(request.headers.get("user-agent", "")):
            return _challenge(advice, [NEGOTIATE] if self._short_name else [])
        location = self._tokens.login_url(url_without(request, keep_query=True))
        return HttpResponse(302, {**_HEADERS, "Location": location})


Logins = PasswordLogins | SignOnLogins


def _mapped(name: str, short_name: ShortName | None) -> str:
    """Applies the rules for principals to a name that looks like one. Raises RemoteFault."""
    return short_name(name) if short_name and ("@" in name or "/" in name) else name


def _challenge(advice: str, schemes: list[str]) -> HttpResponse:
    # Browsers need a header for each scheme. The names differ in case to be two keys.
    offers = dict(zip(("WWW-Authenticate", "Www-Authenticate"), schemes))
    body = f"Authentication required: {advice}\n".encode()
    return HttpResponse(401, {**_HEADERS, **offers}, body, "Authentication required")

"""Driver. Decides who may see a daemon's own pages, such as its logs.

Sources: Hadoop's HttpServer2.hasAdministratorAccess and isInstrumentationAccessAllowed, and
AuthenticationFilter for the cookie. As in RPC without Kerberos, the caller's name is what the
request says. With Kerberos, web.server.guard decides instead, before the request arrives here.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import replace
from functools import lru_cache

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse
from hdfsd.daemons.web.server.text_responses import OPTIONS, text_with_reason
from hdfsd.protocol.rpc.access.service_policy import AccessList
from hdfsd.protocol.rpc.connection import Caller

log = logging.getLogger(__name__)

ADMINISTRATORS = "dfs.cluster.administrators"
REFUSAL = "Unauthenticated users are not authorized to access this page."
"""Hadoop's text, which is also used for a user who is known but not listed."""
_COOKIE = re.compile(r'\bhadoop\.auth="?u=([^&";]+)')
_PLAIN_NAME = re.compile(r"[\w.@/-]+", re.ASCII)
"""The pattern of user names that fit into a cookie."""
_EXPIRY_MS = 253_402_300_799_000
"""The expiry time that Hadoop's clients expect in the cookie. Browsers forget the cookie when they
exit."""


def user_in_cookie(request: HttpRequest) -> str:
    """Returns the user name that the cookie keeps from an earlier request; "" if there is none."""
    found = _COOKIE.search(request.headers.get("cookie", ""))
    return found[1] if found else ""


@lru_cache(1024)
def cookie_of(user: str) -> Mapping[str, str]:
    """Returns the header that makes a client repeat the user name."""
    if not _PLAIN_NAME.fullmatch(user):
        return {}
    token = f"u={user}&p={user}&t=simple&e={_EXPIRY_MS}&s="
    return {"Set-Cookie": f'hadoop.auth="{token}"; Path=/; HttpOnly; SameSite=Lax'}


class PageAccess:
    def __init__(
        self,
        conf: Configuration,
        groups_of: Callable[[str], Awaitable[Collection[str]]] | None = None,
    ) -> None:
        """Reads the access rules. Without `groups_of`, groups are unknown, and only listed users
        are administrators."""
        self._static_user = conf.get("hadoop.http.staticuser.user") or ""
        self._checks = conf.get_bool("hadoop.security.authorization")
        self._guards_instrumentation = conf.get_bool(
            "hadoop.security.instrumentation.requires.admin"
        )
        self._administrators = AccessList.parse(conf.get_untrimmed(ADMINISTRATORS) or "")
        self._groups_of = groups_of

    def user_of(self, request: HttpRequest) -> str:
        """Returns the user in the parameter `user.name`, or else in the cookie, or else the static
        user."""
        return request.query.get("user.name") or user_in_cookie(request) or self._static_user

    @staticmethod
    def remember_user(request: HttpRequest, response: HttpResponse) -> HttpResponse:
        """Adds the cookie that repeats `user.name`, so that links and scripts of pages need not
        repeat it. Hadoop's `daemonlog` names its user only in the cookie."""
        if request.proof is not None:
            return response
        user = request.query.get("user.name", "")
        return replace(response, headers={**response.headers, **cookie_of(user)})

    def for_administrators(self, handler: Handler) -> Handler:
        """Wraps a handler so that only administrators may use it."""

        async def checked(request: HttpRequest) -> HttpResponse:
            if request.method == "OPTIONS":
                return OPTIONS
            if await self._is_administrator(request):
                return await handler(request)
            log.warning(
                "%s may not see %s: the user is not in %s",
                self.user_of(request),
                request.path,
                ADMINISTRATORS,
            )
            return text_with_reason(403, REFUSAL)

        return checked

    def for_instrumentation(self, handler: Handler) -> Handler:
        """Restricts a handler to administrators if `hadoop.security.instrumentation.requires.admin`
        is true."""
        return self.for_administrators(handler) if self._guards_instrumentation else handler

    async def _is_administrator(self, request: HttpRequest) -> bool:
        if request.proof is not None or not self._checks:
            return True
        return await self.lists(Caller(self.user_of(request), None, request.peer))

    async def lists(self, caller: Caller) -> bool:
        """Returns whether dfs.cluster.administrators includes the caller."""
        groups: Collection[str] = ()
        if self._administrators.groups and self._groups_of is not None:
            try:
                groups = await self._groups_of(caller.user)
            except OSError as error:
                log.warning("the groups of %s can't be looked up: %s", caller.user, error)
        return self._administrators.includes(caller, groups)

"""Driver. HttpFS: WebHDFS at one address, for clients that can't reach the DataNodes.

It keeps nothing that a following request needs, except for tokens that are not in ZooKeeper, so
several gateways can serve one address. Source: Hadoop's HttpFSServer.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator, Mapping
from typing import Any

from hdfsd.base.config.http.httpfs import AccessMode
from hdfsd.base.config.http.web import CrossOriginSettings
from hdfsd.base.errors import AccessControl, HdfsdError, IOFault, RemoteFault
from hdfsd.base.globs import PatternError, name_filter
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.client.gateway.user_connections import UserConnections
from hdfsd.daemons.web.httpfs import errors as httpfs_errors
from hdfsd.daemons.web.httpfs.callers import HttpFsCallers, Unauthenticated
from hdfsd.daemons.web.httpfs.contents import JSON, NOTHING, HttpFsContents, TooManyTransfers
from hdfsd.daemons.web.httpfs.operations import HttpFsRequest, understood
from hdfsd.daemons.web.httpfs.statistics import HttpFsStatistics
from hdfsd.daemons.web.server.cross_site import CSRF_REFUSAL, cross_origin_headers
from hdfsd.daemons.web.server.csrf import is_foreign
from hdfsd.daemons.web.server.text_responses import text_with_reason
from hdfsd.daemons.web.server.token_operations import TokenOperations
from hdfsd.daemons.web.server.token_operations import refusal as token_refusal
from hdfsd.daemons.web.webhdfs import json_replies as webhdfs_json
from hdfsd.daemons.web.webhdfs.execute import Call, carried_out
from hdfsd.daemons.web.webhdfs.filtered_listing import FilteredListing
from hdfsd.daemons.web.webhdfs.operations import OPERATIONS, Understood, given_by
from hdfsd.daemons.web.webhdfs.parameters import ParameterRules
from hdfsd.daemons.web.webhdfs.steps import Asked, check_required
from hdfsd.protocol.wire.messages import Message

REFUSAL = {"Content-Type": "text/plain;charset=utf-8", "WWW-Authenticate": "PseudoAuth"}
SAFE = {
    "Cache-Control": "no-cache",
    "Pragma": "no-cache",
    "X-Content-Type-Options": "nosniff",
    "X-XSS-Protection": "1; mode=block",
}
"""The headers of every reply."""
METHODS = "OPTIONS, HEAD, DELETE, POST, GET, PUT"
VERBS = frozenset(("GET", "PUT", "POST", "DELETE"))
TRANSFERS = frozenset(("OPEN", "CREATE", "APPEND", "GETFILECHECKSUM"))
ALWAYS_READABLE = frozenset(("GETFILESTATUS", "LISTSTATUS"))
"""The read operations that are allowed even in the mode write-only."""


class HttpFs:
    """The handler of the paths below /webhdfs/v1."""

    def __init__(
        self,
        *,
        mode: AccessMode,
        callers: HttpFsCallers,
        namenodes: UserConnections,
        contents: HttpFsContents,
        statistics: HttpFsStatistics,
        is_administrator: Callable[[str], Awaitable[bool]],
        rules: ParameterRules,
        cross_origin: CrossOriginSettings,
        homes: str,
        client_names: Iterator[str],
        tokens: TokenOperations | None = None,
    ) -> None:
        """Creates the gateway. `homes` is the parent of the users' home directories, and
        `client_names` comes from web.webhdfs.execute. With Kerberos, `tokens` replaces
        `callers`."""
        self._tokens = tokens
        self._mode = mode
        self._callers = callers
        self._namenodes = namenodes
        self._contents = contents
        self._statistics = statistics
        self._is_administrator = is_administrator
        self._rules = rules
        self._cross_origin = cross_origin
        self._homes = homes
        self._client_names = client_names

    async def handle(self, request: HttpRequest) -> HttpResponse:
        """Handles one request."""
        readable = cross_origin_headers(self._cross_origin, request)
        # A form of any site can send a POST; browsers ask before they send a PUT or DELETE.
        if request.method == "POST" and not readable and is_foreign(request.headers):
            return text_with_reason(400, CSRF_REFUSAL)
        headers = {**SAFE, **readable}
        verb = "GET" if request.method == "HEAD" else request.method
        if verb not in VERBS:
            return HttpResponse(200 if verb == "OPTIONS" else 405, {**headers, "Allow": METHODS})
        cookie = None
        try:
            if request.proof is None:
                identified = await self._callers.identify(request)
                cookie = identified.new_cookie
                response = await self._answer(request, verb, identified.user)
            else:
                response = await self._answer_proven(request, verb)
        except Unauthenticated as error:
            cookie = self._callers.no_cookie
            message = f"{error}: name the user in the parameter user.name"
            response = HttpResponse(401, REFUSAL, message.encode(), str(error))
        except TooManyTransfers as error:
            response = _refusal(error, 503, {**JSON, "Retry-After": "1"})
        except HdfsdError as error:
            response = _refusal(error)
        if response.status >= 400:
            self._statistics.failures[response.status] += 1
        headers |= response.headers
        if cookie is not None:
            headers["Set-Cookie"] = cookie
        return HttpResponse(response.status, headers, response.body, response.reason)

    async def _answer_proven(self, request: HttpRequest, verb: str) -> HttpResponse:
        assert self._tokens is not None, "a gateway with Kerberos issues tokens"
        try:
            caller = await self._tokens.caller(request)
        except RemoteFault as error:
            return token_refusal(error)
        about_token = await self._tokens.answer(request, caller)
        return about_token or await self._answer(request, verb, caller.user)

    async def _answer(self, request: HttpRequest, verb: str, user: str) -> HttpResponse:
        given = given_by(request)
        wanted = understood(verb, request.raw_path or request.path, given, self._rules)
        if not self._allows(wanted):
            return _refusal(
                AccessControl(f"{wanted.name}: this gateway is {self._mode.value}"), 403
            )
        with self._statistics.running(wanted.name, wanted.operation):
            if wanted.name in TRANSFERS:
                return await self._contents.answer(request, wanted, user)
            if wanted.name == "INSTRUMENTATION":
                if not await self._is_administrator(user):
                    raise AccessControl("User not in HttpFSServer admin group")
                shown = self._statistics.instrumentation()
                return HttpResponse(200, JSON, webhdfs_json.encoded(shown))
            return await self._metadata(wanted, user)

    def _allows(self, wanted: HttpFsRequest) -> bool:
        if wanted.verb != "GET":
            return self._mode is not AccessMode.READ_ONLY
        return self._mode is not AccessMode.WRITE_ONLY or wanted.name in ALWAYS_READABLE

    async def _metadata(self, wanted: HttpFsRequest, user: str) -> HttpResponse:
        operation = OPERATIONS[wanted.verb, wanted.name]
        check_required(operation, wanted.name, wanted.values)

        async def call(method: str, message: Message) -> Any:
            return await self._namenodes.call(user, method, message)

        asked = Asked(
            wanted.path,
            user,
            wanted.values,
            xattr_names=tuple(wanted.given.get("xattr.name", ())),
            homes=self._homes,
            client_name=next(self._client_names),
        )
        response = await carried_out(
            Understood(operation, asked), _filtered(call, wanted) if wanted.filter else call
        )
        if response.body or wanted.verb == "GET":
            return response
        return HttpResponse(200, NOTHING)


def _refusal(
    error: HdfsdError, status: int | None = None, headers: Mapping[str, str] = JSON
) -> HttpResponse:
    """Returns the response for an error. Without a `status`, the error's usual status is used."""
    usual, exception = httpfs_errors.fault(error)
    return HttpResponse(status or usual, headers, webhdfs_json.encoded(exception))


def _filtered(call: Call, wanted: HttpFsRequest) -> Call:
    """Wraps `call` so that LISTSTATUS obeys the parameter `filter`."""
    try:
        accepts = name_filter(wanted.filter)
    except PatternError as error:
        raise IOFault(str(error)) from error
    return FilteredListing(call, accepts, wanted.path.rpartition("/")[2])

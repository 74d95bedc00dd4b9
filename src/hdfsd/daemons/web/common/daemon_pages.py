"""Driver. The pages that every daemon serves beside its own, under the access rules of Hadoop.

Source: Hadoop's HttpServer2, addDefaultServlets and addDefaultApps.
"""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable, Collection
from dataclasses import asdict
from functools import partial

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.ids import Address
from hdfsd.base.ports.diagnostics import Diagnostics
from hdfsd.base.ports.http import Handler, HttpListener, HttpRequest, HttpResponse, HttpServer
from hdfsd.daemons.web.common.conf_page import JSON, ConfPage
from hdfsd.daemons.web.common.log_level_page import LOG_LEVEL, LogLevelPage
from hdfsd.daemons.web.common.log_pages import LOGS, LogPages
from hdfsd.daemons.web.server.frame_headers import FrameHeaders
from hdfsd.daemons.web.server.guard import HttpGuard
from hdfsd.daemons.web.server.login_guard import LoginGuard
from hdfsd.daemons.web.server.page_access import PageAccess
from hdfsd.daemons.web.server.router import Route, Router
from hdfsd.daemons.web.server.text_responses import TEXT, text, text_with_reason
from hdfsd.daemons.web.webhdfs.operations import ROOT as WEBHDFS

HADOOP_METRICS = "hadoop.prometheus.endpoint.enabled"
LAST_ERRORS = "/lastErrors"
VERDICT, HISTORY = "/verdict", "/history"
"""The pages of a NameNode that are made from /jmx and /conf, and so have their access rule."""
NO_PROFILER = """The profiler servlet was disabled at startup.

Hadoop's profiler reads Java processes, and this one runs Python. /stacks shows what it does now;
py-spy (https://github.com/benfred/py-spy) records profiles of a running process.
"""


class DaemonPages:
    """The handlers that do not depend on the kind of daemon."""

    def __init__(
        self,
        conf: Configuration,
        diagnostics: Diagnostics,
        groups_of: Callable[[str], Awaitable[Collection[str]]] | None = None,
        readiness: Callable[[], Awaitable[tuple[bool, str]]] | None = None,
    ) -> None:
        """Builds the routes from the configuration. `readiness` returns whether another daemon of
        the same kind may be stopped now, and this one's status. Raises ConfigError."""
        self._diagnostics = diagnostics
        self._access = PageAccess(conf, groups_of)
        self._shows_hadoop_metrics = conf.get_bool(HADOOP_METRICS)
        self._frames = FrameHeaders(conf)
        administrators = self._access.for_administrators
        logs = LogPages(diagnostics.logs).handle
        if not conf.get_bool("hadoop.http.logs.enabled"):
            logs = _logs_disabled
        self._routes = {
            "/conf": Route(self._access.for_instrumentation(ConfPage(conf).handle)),
            "/stacks": Route(self._access.for_instrumentation(self._stacks)),
            "/prof": Route(_profile),
            LOGS: Route(administrators(logs), with_subpaths=True),
            LOG_LEVEL: Route(administrators(LogLevelPage().handle), read_only=False),
            LAST_ERRORS: Route(administrators(self._last_errors)),
        }
        if readiness is not None:
            self._routes["/isReady"] = Route(partial(_is_ready, readiness))

    def around(self, handler: Handler) -> Handler:
        """Returns a handler that serves these pages, and passes all other requests to `handler`."""
        others = Route(handler, read_only=False)
        guarded = Route(self._access.for_instrumentation(handler), read_only=False)
        numbers = {
            **dict.fromkeys(("/jmx", VERDICT, HISTORY), guarded),
            "/prom": others if self._shows_hadoop_metrics else Route(_no_hadoop_metrics),
        }
        router = Router({**self._routes, **numbers}, otherwise=others)

        async def handle(request: HttpRequest) -> HttpResponse:
            response = await router.handle(request)
            if request.path.startswith(f"{WEBHDFS}/"):
                return response
            return self._access.remember_user(request, self._frames.on(response))

        return handle

    async def _stacks(self, request: HttpRequest) -> HttpResponse:
        return text(200, await self._diagnostics.stacks())

    async def _last_errors(self, request: HttpRequest) -> HttpResponse:
        """Serves the recent errors, newest first. Times are in milliseconds since 1970."""
        rows = [asdict(error) for error in self._diagnostics.errors()]
        return HttpResponse(200, JSON, json.dumps({"errors": rows}).encode())


async def _is_ready(
    readiness: Callable[[], Awaitable[tuple[bool, str]]], request: HttpRequest
) -> HttpResponse:
    is_ready, status = await readiness()
    return text(200 if is_ready else 503, f"{status}\n")


async def _logs_disabled(request: HttpRequest) -> HttpResponse:
    return text_with_reason(404, "hadoop.http.logs.enabled is false")


async def _no_hadoop_metrics(request: HttpRequest) -> HttpResponse:
    return text_with_reason(404, f"{HADOOP_METRICS} is false; /metrics is always served")


async def _profile(request: HttpRequest) -> HttpResponse:
    """Answers as Hadoop does when no profiler is installed."""
    return HttpResponse(500, TEXT, NO_PROFILER.encode())


class HttpServerWithDaemonPages(HttpServer):
    """An HTTP server that adds these pages to every address, and its guard if it has one."""

    def __init__(
        self, server: HttpServer, pages: DaemonPages, guard: HttpGuard | LoginGuard | None = None
    ) -> None:
        self._guard = guard
        self._server = server
        self._pages = pages

    async def serve(
        self, address: Address, handler: Handler, second: Address | None = None
    ) -> HttpListener:
        handler = self._pages.around(handler)
        if self._guard is not None:
            handler = self._guard.around(handler)
        return await self._server.serve(address, handler, second)

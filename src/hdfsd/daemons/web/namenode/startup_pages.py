"""Driver. /startupProgress of a NameNode, and its HTTP address while the image is loaded."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.server.page_files import page_routes
from hdfsd.daemons.web.server.router import Route, Router
from hdfsd.daemons.web.server.text_responses import OPTIONS, text, text_with_reason
from hdfsd.daemons.web.webhdfs import json_replies as webhdfs_json
from hdfsd.daemons.web.webhdfs.execute import in_startup
from hdfsd.daemons.web.webhdfs.operations import ROOT
from hdfsd.namenode.state.startup_progress import StartupProgress
from hdfsd.namenode.state.state import NameNodeState

STARTUP_PROGRESS = "/startupProgress"
JSON = {"Content-Type": "application/json;charset=utf-8", "Cache-Control": "no-cache"}


def progress_route(state: NameNodeState, clock: Clock) -> Mapping[str, Route]:
    """Returns the route of /startupProgress for a NameNode whose image is loaded."""

    async def handle(request: HttpRequest) -> HttpResponse:
        state.startup.follow(state.blocks.safe_mode, state.applied_txid)
        return _json(200, state.startup.as_json(clock.now_ms()))

    return {STARTUP_PROGRESS: Route(handle)}


class LoadingPages:
    """The pages that `handle` serves until the image is loaded."""

    def __init__(self, progress: StartupProgress, clock: Clock, *, ha: bool = False) -> None:
        self._ha = ha
        self._progress = progress
        self._clock = clock
        self.handle = Router(
            {
                **page_routes("dfshealth.html", with_datanodes="explorer.html"),
                STARTUP_PROGRESS: Route(self._answer),
                "/isActive": Route(_not_active),
                ROOT: Route(self._refuse_webhdfs, read_only=False, with_subpaths=True),
                "/jmx": Route(_no_beans),
                "/metrics": Route(_no_metrics),
            },
            otherwise=Route(_unavailable, read_only=False),
        ).handle

    async def _answer(self, request: HttpRequest) -> HttpResponse:
        return _json(200, self._progress.as_json(self._clock.now_ms()))

    async def _refuse_webhdfs(self, request: HttpRequest) -> HttpResponse:
        if request.method == "OPTIONS":
            return OPTIONS  # Java's client authenticates with OPTIONS, and would not retry that.
        return _json(*webhdfs_json.fault(in_startup(ha=self._ha)))


def _json(status: int, content: Mapping[str, Any]) -> HttpResponse:
    return HttpResponse(status, JSON, json.dumps(content).encode())


async def _not_active(request: HttpRequest) -> HttpResponse:
    return text(405, "NameNode is not Active!")


async def _no_beans(request: HttpRequest) -> HttpResponse:
    """Serves an empty list of beans: Hadoop's page shows the progress of the start if NameNodeInfo
    is missing."""
    return _json(200, {"beans": []})


async def _no_metrics(request: HttpRequest) -> HttpResponse:
    return text(200, "")


async def _unavailable(request: HttpRequest) -> HttpResponse:
    return text_with_reason(503, "the NameNode is loading its image: see /startupProgress")

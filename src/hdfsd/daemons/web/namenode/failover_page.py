"""Driver. /failovers of a NameNode: what `haadmin -explain --json` prints, for its web page.
/namenodes has only the NameNodes and their states, for the overview."""

from __future__ import annotations

import json

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.namenode.failover_explainer import Explainer
from hdfsd.daemons.web.server.response_cache import RecentAnswer
from hdfsd.daemons.web.server.router import Route
from hdfsd.daemons.web.server.text_responses import text
from hdfsd.failover.reports.explanation import explanation, timing_of

FAILOVERS, NAMENODES = "/failovers", "/namenodes"
JSON = {"Content-Type": "application/json; charset=utf-8", "Cache-Control": "no-store"}


async def without_ha(request: HttpRequest) -> HttpResponse:
    return text(404, "there is only one NameNode: dfs.ha.namenodes.* names no other")


class FailoverPage:
    """The page /failovers. It asks the other daemons over the network, each for at most a few
    seconds; clients' calls are answered meanwhile."""

    def __init__(
        self, settings: NameNodeSettings, conf: Configuration, explainer: Explainer, clock: Clock
    ) -> None:
        """Creates the page. `conf` must also have the settings of the failover controllers."""
        self._settings = settings
        self._conf = conf
        self._explainer = explainer
        self._clock = clock
        self._nodes = sorted((settings.addresses, *settings.peers), key=lambda node: node.node_id)
        self._recent = RecentAnswer(self._explanation, clock)
        self._recent_states = RecentAnswer(self._states, clock)

    async def handle(self, request: HttpRequest) -> HttpResponse:
        if not self._settings.ha:
            return await without_ha(request)
        try:
            return HttpResponse(200, JSON, await self._recent.get())
        except ConfigError as error:
            return text(500, str(error))

    async def _explanation(self) -> bytes:
        timing = timing_of(self._conf)
        reports = await self._explainer.collect(self._nodes)
        found = explanation(self._settings.nameservice, reports, timing, self._clock.wall_ms())
        return json.dumps(found).encode()

    async def namenodes(self, request: HttpRequest) -> HttpResponse:
        if not self._settings.ha:
            return await without_ha(request)
        return HttpResponse(200, JSON, await self._recent_states.get())

    async def _states(self) -> bytes:
        rows = [report.as_json() for report in await self._explainer.states(self._nodes)]
        keys = ("id", "address", "page", "state", "trouble")
        return json.dumps({"namenodes": [{key: row[key] for key in keys} for row in rows]}).encode()

    def routes(self) -> dict[str, Route]:
        return {FAILOVERS: Route(self.handle), NAMENODES: Route(self.namenodes)}

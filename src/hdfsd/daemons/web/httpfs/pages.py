"""Driver. The HTTP address of HttpFS: WebHDFS, a page, /jmx and /metrics."""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.daemons.web.httpfs.gateway import HttpFs
from hdfsd.daemons.web.httpfs.statistics import HttpFsStatistics
from hdfsd.daemons.web.metrics.beans import Bean
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.monitoring import monitoring_routes
from hdfsd.daemons.web.server.page_files import page_routes
from hdfsd.daemons.web.server.router import Route, Router
from hdfsd.daemons.web.webhdfs.query import ROOT


class HttpFsPages:
    """The pages of HttpFS, which `handle` serves."""

    def __init__(
        self,
        gateway: HttpFs,
        statistics: HttpFsStatistics,
        about: Mapping[str, str | int],
        common: CommonBeans | None = None,
    ) -> None:
        """Builds the routes. `about` has the attributes of the bean that describes the gateway."""
        described = Bean("hdfsd:service=httpfs,name=Gateway", lambda: about)
        self.handle = Router(
            {
                ROOT: Route(gateway.handle, read_only=False, with_subpaths=True),
                **page_routes("httpfs.html"),
                **monitoring_routes(
                    statistics.beans, lambda: [described], collectors=[statistics], common=common
                ),
            }
        ).handle

"""Adapter. Runs the balancer's web server in a thread, because the balancer has no event loop."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.web_addresses import bound_to, url_of, web_addresses
from hdfsd.base.ports.http import HttpListener
from hdfsd.client.fs.runners import ThreadRunner
from hdfsd.daemons.real_ports import ports_with_conf_page
from hdfsd.daemons.web.daemons.balancer_pages import BalancerPages, PoolProgress
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.io.process.process_figures import this_process
from hdfsd.io.security.login import RealLogin
from hdfsd.tools.balancing.balancer import Balancer

log = logging.getLogger(__name__)

_BIND_KEYS = "dfs.balancer.http-bind-host", "dfs.balancer.https-bind-host"


@contextmanager
def serving_pages(
    conf: Configuration, login: RealLogin | None, balancers: Callable[[], Mapping[str, Balancer]]
) -> Iterator[None]:
    """Serves the pages until the block ends. `balancers` returns them by block pool, and is called
    in the server's thread. Raises ConfigError."""
    first, second = web_addresses(conf, "dfs.balancer.http-address", "dfs.balancer.https-address")

    def progress() -> list[PoolProgress]:
        return [
            PoolProgress(
                pool_id=pool_id,
                is_moving=one.is_moving,
                bytes_moved=one.engine.moved_bytes,
                bytes_left=one.last_plan.bytes_left,
                over_utilized=one.last_plan.over_utilized,
                under_utilized=one.last_plan.under_utilized,
            )
            for pool_id, one in balancers().items()
        ]

    async def listen() -> HttpListener:
        ports = ports_with_conf_page(conf, (first, second), login=login)
        common = CommonBeans("Balancer", this_process(), (), ports.clock, is_secure=ports.is_secure)
        return await ports.http_server.serve(
            bound_to(first, conf, *_BIND_KEYS),
            BalancerPages(progress, common).handle,
            second and bound_to(second, conf, *_BIND_KEYS),
        )

    runner, listener = ThreadRunner(), None
    try:
        listener = runner.run(listen())
        log.info("the balancer's pages are at %s", url_of(listener.address))
        yield
    finally:
        runner.close(None if listener is None else listener.close)

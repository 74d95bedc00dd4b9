"""Driver. The HTTP address of the balancer: its page, /jmx and /metrics.

The beans have the names and attributes of Hadoop's BalancerMXBean and BalancerMetrics.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.daemons.web.metrics.beans import VERSIONS, Bean
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.monitoring import monitoring_routes
from hdfsd.daemons.web.server.page_files import page_routes
from hdfsd.daemons.web.server.router import Router

_FIGURES = (
    ("is_moving", "IterateRunning", "1 while an iteration moves blocks"),
    ("bytes_moved", "BytesMovedInCurrentRun", "Bytes moved in this run"),
    ("bytes_left", "BytesLeftToMove", "Bytes beyond the threshold when the iteration began"),
    ("over_utilized", "NumOfOverUtilizedNodes", "DataNodes above the threshold"),
    ("under_utilized", "NumOfUnderUtilizedNodes", "DataNodes below the threshold"),
)
"""The field of PoolProgress, Hadoop's attribute and the meaning of each figure."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PoolProgress:
    pool_id: str
    is_moving: bool
    bytes_moved: int
    bytes_left: int
    over_utilized: int
    under_utilized: int


class BalancerPages(Collector):
    """The pages of the balancer, which `handle` serves."""

    def __init__(self, progress: Callable[[], Sequence[PoolProgress]], common: CommonBeans) -> None:
        self._progress = progress
        monitoring = monitoring_routes(self._beans, collectors=[self], common=common)
        self.handle = Router({**page_routes("balancer.html"), **monitoring}).handle

    def _beans(self) -> list[Bean]:
        found = [Bean("Hadoop:service=Balancer,name=BalancerInfo", lambda: dict(VERSIONS))]
        for pool in self._progress():
            name = f"Balancer-{pool.pool_id}"
            read = partial(_attributes, pool)
            found.append(Bean(f"Hadoop:service=Balancer,name={name}", read, "BalancerMetrics"))
        return found

    def collect(self) -> Iterator[Metric]:
        for field, _, meaning in _FIGURES:
            gauge = GaugeMetricFamily(f"hdfsd_balancer_{field}", meaning, labels=["pool"])
            for pool in self._progress():
                gauge.add_metric([pool.pool_id], getattr(pool, field))
            yield gauge


def _attributes(pool: PoolProgress) -> dict[str, Any]:
    figures = {attribute: int(getattr(pool, field)) for field, attribute, _ in _FIGURES}
    return {"tag.BlockPoolID": pool.pool_id, "tag.Context": "dfs", **figures}

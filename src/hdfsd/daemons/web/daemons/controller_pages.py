"""Driver. The HTTP address of a failover controller, which shows the same data as
`haadmin -explain`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse
from hdfsd.daemons.web.metrics.beans import VERSIONS
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.monitoring import monitoring_routes
from hdfsd.daemons.web.server.page_files import page_routes
from hdfsd.daemons.web.server.response_cache import RecentAnswer
from hdfsd.daemons.web.server.router import Route, Router
from hdfsd.failover.controller import FailoverController
from hdfsd.failover.elector import ElectionState
from hdfsd.failover.health import HealthState

BEAN = "hdfsd:service=FailoverController,name=Failover"


class ControllerPages(Collector):
    """The pages of a failover controller, which `handle` serves."""

    def __init__(
        self,
        controller: FailoverController,
        clock: Clock,
        lock_service: str,
        common: CommonBeans | None = None,
    ) -> None:
        """Builds the routes. `lock_service` describes the place of the election for display."""
        self._lock_service = lock_service
        self._started_wall_ms = clock.wall_ms()
        self._recent = RecentAnswer(controller.explain, clock)
        self._known: dict[str, Any] = {}
        routes = monitoring_routes(self.beans, collectors=[self], common=common)
        self.handle = Router(
            {
                **page_routes("zkfc.html"),
                **{path: Route(self._with_news(r.handler)) for path, r in routes.items()},
            }
        ).handle

    def _with_news(self, handler: Handler) -> Handler:
        """Wraps a handler so that the controller's state is fetched first: beans and metrics can't
        wait for the lock service."""

        async def handle(request: HttpRequest) -> HttpResponse:
            self._known = await self._recent.get()
            return await handler(request)

        return handle

    def beans(self) -> list[dict[str, Any]]:
        """Returns the controller's bean. Times are in milliseconds since 1970."""
        known, lock = self._known, self._known["lock"]
        namenode, election, health = known["namenode"], known["election"], known["health"]
        return [
            {
                "name": BEAN,
                **VERSIONS,
                "StartTime": self._started_wall_ms,
                "Nameservice": namenode["nameservice"],
                "NameNodeId": namenode["id"],
                "NameNodeAddress": namenode["address"],
                "ElectionState": election["state"],
                "ElectionMeans": election["means"],
                "ElectionSince": election["since_wall_ms"],
                "ElectionReason": election["reason"],
                "Health": health["state"],
                "HealthSince": health["since_wall_ms"],
                "HealthReason": health["reason"],
                "NameNodeIsMute": health["is_mute"],
                "ExpectedState": known["expected_state"],
                "HoldMs": known["hold_ms"],
                "Waits": known["waits"],
                "Eligible": known["eligible"],
                "LockService": self._lock_service,
                "LockHolder": lock.get("holder"),
                "LockIsOurs": lock.get("mine", False),
                "LockError": lock.get("error", ""),
                "LockRefusal": lock.get("refusal", ""),
                "FencingMethods": known["fencing_methods"],
                "Failovers": known["failovers"],
                "News": known["news"],
            }
        ]

    def collect(self) -> Iterator[Metric]:
        """Yields the metrics for Prometheus. The registry also calls this to learn their names,
        before any state has been fetched."""
        known = self._known
        lock: Mapping[str, Any] = known.get("lock", {})
        for name, text, value in (
            ("lock_held", "1 when this controller holds the lock", lock.get("mine", False)),
            (
                "lock_service_reachable",
                "1 when the lock service answers: ZooKeeper, etcd, Kubernetes or the directory",
                "error" not in lock,
            ),
            (
                "namenode_healthy",
                "1 when the NameNode answers that it is healthy",
                known and known["health"]["state"] == HealthState.SERVICE_HEALTHY.value,
            ),
            (
                "in_election",
                "1 when this controller can take over: it has the lock, or waits for it",
                known
                and "refusal" not in lock
                and known["election"]["state"]
                in (ElectionState.ACTIVE.name, ElectionState.STANDBY.name),
            ),
        ):
            yield GaugeMetricFamily(f"hdfsd_failover_{name}", text, value=int(bool(value)))
        last = (known.get("failovers") or [None])[-1]
        if last is not None:
            for name, text, value in (
                ("last_time_seconds", "When the last failover here began", last["began_wall_ms"]),
                ("last_seconds", "How long the last failover took", last["millis"]),
            ):
                yield GaugeMetricFamily(f"hdfsd_failover_{name}", text, value=value / 1000)
            yield GaugeMetricFamily(
                "hdfsd_failover_last_succeeded",
                "1 when the last failover made the NameNode active",
                value=int(bool(last["succeeded"])),
            )

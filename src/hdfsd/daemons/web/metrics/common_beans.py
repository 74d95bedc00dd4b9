"""Driver. The beans and metrics that every daemon has: its process and its RPC servers."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from prometheus_client import ProcessCollector
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.process_figures import Process
from hdfsd.daemons.web.metrics.beans import Bean
from hdfsd.daemons.web.metrics.outside_services import BEAN, OutsideServices
from hdfsd.daemons.web.metrics.process_beans import process_beans
from hdfsd.daemons.web.metrics.rpc_beans import RpcBeans
from hdfsd.daemons.web.metrics.rpc_metrics import RpcMetrics
from hdfsd.protocol.rpc.policy import Counted


class _Certificate(Collector):
    """The end of the certificate that the web server presents now."""

    def __init__(self, process: Process) -> None:
        self._process = process

    def attributes(self) -> dict[str, int]:
        return {"NotAfter": self._process.figures().certificate_end_ms or 0}

    def collect(self) -> Iterator[Metric]:
        yield GaugeMetricFamily(
            "hdfsd_certificate_expiry_time_seconds",
            "The time at which the web server's certificate expires, since 1970",
            value=self.attributes()["NotAfter"] / 1000,
        )


class CommonBeans:
    """A source of the beans that all daemons have. Calling it returns them."""

    def __init__(
        self,
        service: str,
        process: Process,
        servers: Sequence[Counted],
        clock: Clock,
        *,
        is_secure: bool = False,
    ) -> None:
        """Prepares the beans. `service` is the service in their names, such as NameNode."""
        self._service = service
        self._process = process
        self.is_secure = is_secure
        """Whether the daemon runs with Kerberos."""
        self.servers = servers
        self._rpc = RpcBeans(service, servers, clock)
        figures = process.figures()
        self.host_name = figures.host_name
        self._certificates = [_Certificate(process)] if figures.certificate_end_ms else []
        self._outside = OutsideServices(process)
        self.collectors = (
            self._outside,
            RpcMetrics(servers),
            ProcessCollector(registry=None),
            *self._certificates,
        )

    def __call__(self) -> list[Bean]:
        own = [Bean("hdfsd:type=Certificate", one.attributes) for one in self._certificates]
        own.append(Bean(BEAN, self._outside.attributes))
        return [*self._rpc(), *process_beans(self._service, self._process.figures), *own]

    @property
    def threads(self) -> int:
        return self._process.figures().threads

"""Driver. The beans and metrics that every daemon has: its process and its RPC servers."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from prometheus_client import ProcessCollector
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.process_figures import Process
from hdfsd.daemons.web.metrics.beans import Bean
from hdfsd.daemons.web.metrics.outside_services import BEAN, OutsideServices
from hdfsd.daemons.web.metrics.process_beans import process_beans
from hdfsd.daemons.web.metrics.rpc_beans import RpcBeans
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


# --- the RPC servers in /metrics, in hdfsd's own names ---


class RpcMetrics(Collector):
    def __init__(self, servers: Sequence[Counted]) -> None:
        """Creates the collector. `servers` is the list of running servers, which may change."""
        self._servers = servers

    def collect(self) -> Iterator[Metric]:
        """Yields the metrics for Prometheus."""
        port, each = ["port"], ["port", "method"]
        connections = GaugeMetricFamily("hdfsd_rpc_connections", "Open connections", labels=port)
        waiting = GaugeMetricFamily(
            "hdfsd_rpc_waiting_calls", "Calls that wait to be processed", labels=port
        )
        unanswered = GaugeMetricFamily(
            "hdfsd_rpc_unanswered_calls",
            "Calls in progress",
            labels=port,
        )
        calls = CounterMetricFamily("hdfsd_rpc_calls", "Answered calls", labels=each)
        failures = CounterMetricFamily(
            "hdfsd_rpc_failed_calls", "Calls answered with an error", labels=each
        )
        seconds = CounterMetricFamily(
            "hdfsd_rpc_call_seconds", "Time from the arrival of calls to their answers", labels=each
        )
        native = CounterMetricFamily(
            "hdfsd_rpc_native_calls",
            "Calls that the native extension has answered or declined",
            labels=[*each, "outcome"],
        )
        for server in self._servers:
            name = str(server.address.port)
            queued, in_progress = server.unanswered()
            connections.add_metric([name], sum(server.connections_by_user().values()))
            waiting.add_metric([name], queued)
            unanswered.add_metric([name], in_progress)
            for method, counts in sorted(server.counts.methods().items()):
                calls.add_metric([name, method], counts.calls)
                failures.add_metric([name, method], counts.failures)
                seconds.add_metric([name, method], counts.nanos / 1e9)
            for method, answered, declined in server.counts.native.methods():
                native.add_metric([name, method, "answered"], answered)
                native.add_metric([name, method, "declined"], declined)
        yield from (connections, waiting, unanswered, calls, failures, seconds, native)

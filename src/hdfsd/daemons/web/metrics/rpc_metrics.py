"""Driver. The RPC servers of a daemon in /metrics, in hdfsd's own names."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.protocol.rpc.policy import Counted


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

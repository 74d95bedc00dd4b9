"""Driver. What HttpFS has done: its beans, its metrics, and the reply to INSTRUMENTATION."""

from __future__ import annotations

import re
from collections import Counter, deque
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.base.ports.clock import Clock
from hdfsd.daemons.web.httpfs.operations import OPERATIONS, HttpFsOperation
from hdfsd.daemons.web.metrics.beans import Attributes, Bean

TIMES_KEPT = 10
"""The number of durations kept for each operation (httpfs.instrumentation.timers.size)."""
ACTIVITY = "ServerActivity-HttpFSServer"
COUNTERS = sorted({row.counter for row in OPERATIONS.values() if row.counter})
_SHOWN_VARIABLE = re.compile(
    r"(HADOOP|HTTPFS)_((\w+_)?(HOME|DIR)|CONFIG|HTTP_HOSTNAME|HTTP_PORT|MAX_\w+|SSL_ENABLED)"
)


class HttpFsStatistics(Collector):
    """The counters and timers of a gateway's requests."""

    def __init__(self, clock: Clock, environment: Mapping[str, str] | None = None) -> None:
        self._clock = clock
        self._environment = environment or {}
        self.bytes_read = 0
        """The number of file bytes that were sent to clients."""
        self.bytes_written = 0
        self.requests: Counter[str] = Counter()
        """The number of requests, by operation."""
        self.failures: Counter[int] = Counter()
        """The number of failed requests, by HTTP status."""
        self.transfers = 0
        """The number of uploads and downloads in progress."""
        self._counters: Counter[str] = Counter()
        self._times_ms: dict[str, deque[int]] = {}

    @contextmanager
    def running(self, name: str, operation: HttpFsOperation) -> Iterator[None]:
        """Counts and times a request. The time of sending a file is not included."""
        began_ms = self._clock.now_ms()
        self.requests[name] += 1
        try:
            yield
        finally:
            times = self._times_ms.setdefault(operation.executor, deque(maxlen=TIMES_KEPT))
            times.append(self._clock.now_ms() - began_ms)
        if operation.counter:
            self._counters[operation.counter] += 1

    def beans(self) -> list[Bean]:
        """Returns the gateway's beans, the first of which has Hadoop's name and attributes."""
        counters = frozenset(("BytesRead", "BytesWritten", *COUNTERS))
        return [
            Bean(f"Hadoop:service=httpfs,name={ACTIVITY}", self._activity, ACTIVITY, counters),
            Bean("hdfsd:service=httpfs,name=Requests", self._requests),
        ]

    def _activity(self) -> Attributes:
        return {
            "modelerType": ACTIVITY,
            "tag.Context": "httpfs",
            "BytesRead": self.bytes_read,
            "BytesWritten": self.bytes_written,
            **{name: self._counters[name] for name in COUNTERS},
        }

    def _requests(self) -> Attributes:
        return {
            "Transfers": self.transfers,
            "Requests": dict(self.requests),
            "Failures": {str(status): count for status, count in self.failures.items()},
        }

    def collect(self) -> Iterator[Metric]:
        """Yields the metrics for Prometheus."""
        name = "hdfsd_httpfs"
        yield CounterMetricFamily(
            f"{name}_read_bytes", "Bytes of files that clients got", value=self.bytes_read
        )
        yield CounterMetricFamily(
            f"{name}_written_bytes", "Bytes that clients wrote to files", value=self.bytes_written
        )
        yield GaugeMetricFamily(
            f"{name}_transfers", "Uploads and downloads that are running", value=self.transfers
        )
        requests = CounterMetricFamily(f"{name}_requests", "Requests", labels=["operation"])
        for operation, count in self.requests.items():
            requests.add_metric([operation], count)
        yield requests
        failures = CounterMetricFamily(
            f"{name}_failures", "Requests that got an error, by HTTP status", labels=["status"]
        )
        for status, count in self.failures.items():
            failures.add_metric([str(status)], count)
        yield failures

    def instrumentation(self) -> dict[str, Any]:
        """Returns the groups of Hadoop's InstrumentationService; those about Java are empty. The
        environment is limited to the variables that configure HttpFS, without secrets."""
        return {
            "os-env": _shown(self._environment),
            "sys-props": {},
            "jvm": {},
            "counters": {},
            "timers": {"hadoop": {name: _summary(t) for name, t in self._times_ms.items()}},
            "variables": {"hadoop": {"unmanaged.fs": {"value": self.transfers}}},
            "samplers": {},
        }


def _summary(times_ms: deque[int]) -> dict[str, int]:
    average = sum(times_ms) // len(times_ms)
    return {
        "lastTotal": times_ms[-1],
        "lastOwn": times_ms[-1],
        "avgTotal": average,
        "avgOwn": average,
    }


def _shown(variables: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in variables.items() if _SHOWN_VARIABLE.fullmatch(name)}

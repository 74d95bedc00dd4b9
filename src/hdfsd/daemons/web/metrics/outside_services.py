"""Driver. The state of the services that a daemon depends on, such as DNS, the KDC and LDAP."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Any

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.base.ports.process_figures import Process

BEAN = "hdfsd:type=OutsideServices"


class OutsideServices(Collector):
    """Shows each service that the process has used."""

    def __init__(self, process: Process) -> None:
        self._process = process

    def attributes(self) -> dict[str, dict[str, Any]]:
        return {
            name: {
                "Reason": health.reason,
                "FailingMillis": max(health.failing_ms, 1) if health.reason else 0,
                "ValidMillis": None if math.isinf(health.valid_ms) else int(health.valid_ms),
            }
            for name, health in sorted(self._process.figures().services.items())
        }

    def collect(self) -> Iterator[Metric]:
        failing = GaugeMetricFamily(
            "hdfsd_outside_service_failing_seconds",
            "How long a service such as DNS, the KDC or LDAP has been failing; 0 if it works",
            labels=["name"],
        )
        valid = GaugeMetricFamily(
            "hdfsd_outside_service_valid_seconds",
            "The time until the first of a service's answers, such as a ticket, expires",
            labels=["name"],
        )
        for name, state in self.attributes().items():
            failing.add_metric([name], state["FailingMillis"] / 1000)
            if state["ValidMillis"] is not None:
                valid.add_metric([name], state["ValidMillis"] / 1000)
        yield from (failing, valid)

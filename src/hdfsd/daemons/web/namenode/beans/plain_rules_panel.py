"""Driver. Shows in /jmx and /metrics whether a NameNode runs without its fast paths, and why."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from prometheus_client.core import GaugeMetricFamily, Metric

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.daemons.web.metrics.monitoring import Panel


class PlainRulesPanel(Panel):
    def __init__(self, settings: NameNodeSettings, awaits_image: Callable[[], bool]) -> None:
        self._settings = settings
        self._awaits_image = awaits_image

    def bean(self) -> dict[str, Any]:
        return {
            "name": "hdfsd:service=NameNode,name=PlainRules",
            "Configured": self._settings.plain_rules,
            "LastCrash": self._settings.last_crash,
            "AwaitsImage": self._awaits_image(),
        }

    def collect(self) -> Iterator[Metric]:
        yield GaugeMetricFamily(
            "hdfsd_namenode_plain_rules",
            "1 if this NameNode runs without batches and without the extension",
            value=self._settings.uses_plain_rules,
        )

"""Prometheus metrics of event loop stalls."""

from __future__ import annotations

from prometheus_client import CollectorRegistry, generate_latest

from hdfsd.base.ports.stalls import Stall, Stalls
from hdfsd.daemons.web.metrics.loop_metrics import LoopPages


def test_metrics() -> None:
    stalls, registry = Stalls(), CollectorRegistry()
    registry.register(LoopPages(stalls))
    for millis in (100, 400):
        stalls.add(Stall("something", millis, 7, 0))
    lines = generate_latest(registry).decode().splitlines()
    assert "hdfsd_namenode_loop_stalls_total 2.0" in lines
    assert "hdfsd_namenode_loop_stall_seconds_total 0.5" in lines
    assert "hdfsd_namenode_loop_stall_seconds_max 0.4" in lines

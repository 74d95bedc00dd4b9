"""How slow DataNodes and disks are found, by default and as configured."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.outliers import OutlierSettings


def test_nothing_is_measured_by_default() -> None:
    found = OutlierSettings.from_configuration(Configuration.defaults())
    assert (found.finds_slow_nodes, found.disk_percentage, found.report_ms) == (False, 0, 1_800_000)
    assert (found.peers_min, found.disks_min, found.samples_min) == (10, 5, 1000)
    assert (found.peer_fast_ms, found.disk_fast_ms) == (5, 20)


def test_the_interval_has_a_unit_and_is_positive() -> None:
    key = "dfs.datanode.outliers.report.interval"
    assert (
        OutlierSettings.from_configuration(Configuration.parse([], {key: "5s"})).report_ms == 5000
    )
    of_zero = OutlierSettings.from_configuration(Configuration.parse([], {key: "0"}))
    assert of_zero.report_ms == 1_800_000

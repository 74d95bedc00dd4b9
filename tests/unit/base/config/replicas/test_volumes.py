"""Settings for the checks of a DataNode's volumes."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.volumes import VolumeSettings, failures_tolerated
from hdfsd.base.errors import ConfigError

TOLERATED = "dfs.datanode.failed.volumes.tolerated"
CHECK = "dfs.datanode.disk.check"


def conf_of(**values: object) -> Configuration:
    return Configuration.parse([], {key: str(value) for key, value in values.items()})


def test_defaults_are_hadoops() -> None:
    settings = VolumeSettings.from_configuration(conf_of())
    assert (settings.disk_check_gap_ms, settings.disk_check_timeout_ms) == (900_000, 600_000)
    assert (settings.directory_scan_threads, settings.directory_scan_ms_per_s) == (1, 1000)
    assert (settings.block_scan_bytes_per_s, settings.block_scan_skips_recent) == (1 << 20, False)
    assert settings.block_scan_join_ms == 5000
    assert failures_tolerated(conf_of(), 2) == 0


@pytest.mark.parametrize(("limit", "expected"), [(1, 1), (600, 600), (0, 1000), (1001, 1000)])
def test_a_throttle_out_of_range_is_none(limit: int, expected: int) -> None:
    conf = conf_of(**{"dfs.datanode.directoryscan.throttle.limit.ms.per.sec": limit})
    assert VolumeSettings.from_configuration(conf).directory_scan_ms_per_s == expected


@pytest.mark.parametrize(
    ("tolerated", "is_valid"), [(-2, False), (-1, True), (1, True), (2, False)]
)
def test_failures_tolerated_of_two_volumes(tolerated: int, is_valid: bool) -> None:
    conf = conf_of(**{TOLERATED: tolerated})
    if is_valid:
        assert failures_tolerated(conf, 2) == tolerated
        return
    with pytest.raises(ConfigError, match=TOLERATED):
        failures_tolerated(conf, 2)


@pytest.mark.parametrize(("key", "value"), [(f"{CHECK}.min.gap", "-1"), (f"{CHECK}.timeout", "0")])
def test_times_that_make_no_sense(key: str, value: str) -> None:
    with pytest.raises(ConfigError, match=key):
        VolumeSettings.from_configuration(conf_of(**{key: value}))

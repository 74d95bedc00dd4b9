"""Names of Hadoop's loggers and levels, and the ones that Python has for them."""

from __future__ import annotations

import pytest

from hdfsd.base.logs.logger_names import PACKAGES, level_name, logger_name, parse_level


@pytest.mark.parametrize(
    ("given", "ours"),
    [
        ("root", ""),
        ("hdfsd.daemons.web.server.router", "hdfsd.daemons.web.server.router"),
        ("org.apache.hadoop.hdfs.server.namenode.FSNamesystem", "hdfsd.namenode"),
        ("org.apache.hadoop.hdfs.server.namenode.ha.EditLogTailer", "hdfsd.namenode.standby"),
        ("org.apache.hadoop.ipc.Server", "hdfsd.rpc"),
        ("org.apache.hadoop.security.Groups", "hdfsd"),
        ("org.apache.hadoopish", "org.apache.hadoopish"),
    ],
)
def test_names(given: str, ours: str) -> None:
    assert logger_name(given) == ours


def test_a_package_stands_before_the_one_that_contains_it() -> None:
    names = list(PACKAGES)
    assert not any(
        later.startswith(f"{name}.") for at, name in enumerate(names) for later in names[at:]
    )


@pytest.mark.parametrize(
    ("text", "value", "shown"),
    [
        ("debug", 10, "DEBUG"),
        ("WARN", 30, "WARN"),
        ("warning", 30, "WARN"),
        ("Critical", 50, "FATAL"),
        ("off", 100, "OFF"),
        ("all", 1, "ALL"),
    ],
)
def test_levels(text: str, value: int, shown: str) -> None:
    assert (parse_level(text), level_name(value)) == (value, shown)


def test_other_values() -> None:
    assert parse_level("loud") is None
    assert (level_name(25), level_name(0)) == ("INFO", "ALL")

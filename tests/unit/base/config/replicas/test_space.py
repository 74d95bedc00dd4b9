"""Hadoop's keys for the reserved space of a data directory, and which one takes precedence."""

from __future__ import annotations

import pytest

from hdfsd.base.config.replicas.space import Reserve
from hdfsd.base.errors import ConfigError
from tests.support.ha_settings import parse

RESERVED = "dfs.datanode.du.reserved"
CLASSES = "org.apache.hadoop.hdfs.server.datanode.fsdataset.impl.ReservedSpaceCalculator$"


def reserve(settings: dict[str, str], path: str = "/data/1", kind: str = "DISK") -> Reserve:
    return Reserve.from_configuration(parse(settings), path, kind)


def test_nothing_is_reserved_unless_somebody_says_so() -> None:
    assert reserve({}).of(1000) == 0


def test_the_most_specific_key_counts() -> None:
    settings = {
        RESERVED: "1k",
        f"{RESERVED}.ssd": "2k",
        f"{RESERVED}./data/1": "3k",
        f"{RESERVED}./data/1.ssd": "4k",
    }
    assert reserve(settings, "/data/1", "SSD").size_bytes == 4096
    assert reserve(settings, "/data/1", "DISK").size_bytes == 3072
    assert reserve(settings, "/data/2", "SSD").size_bytes == 2048
    assert reserve(settings, "/data/2", "DISK").size_bytes == 1024


@pytest.mark.parametrize(
    ("rule", "size_bytes", "percent", "expected"),
    [
        ("Absolute", 100, 25, 100),
        ("Percentage", 100, 25, 250),
        ("Conservative", 100, 25, 250),
        ("Conservative", 300, 25, 300),
        ("Aggressive", 100, 25, 100),
        ("Aggressive", 300, 25, 250),
    ],
)
def test_the_calculators_of_hadoop(rule: str, size_bytes: int, percent: int, expected: int) -> None:
    settings = {
        f"{RESERVED}.calculator": f"{CLASSES}ReservedSpaceCalculator{rule}",
        RESERVED: str(size_bytes),
        f"{RESERVED}.pct.disk": str(percent),
    }
    assert reserve(settings).of(1000) == expected


@pytest.mark.parametrize(
    ("key", "value", "remedy"),
    [
        (f"{RESERVED}.calculator", "com.example.Own", "ReservedSpaceCalculatorConservative"),
        (f"{RESERVED}.pct", "101", "a percentage from 0 to 100"),
        (f"{RESERVED}.disk", "ten", "a size such as"),
    ],
)
def test_a_value_that_makes_no_sense_is_named(key: str, value: str, remedy: str) -> None:
    with pytest.raises(ConfigError, match=remedy) as caught:
        reserve({key: value})
    assert key in str(caught.value)

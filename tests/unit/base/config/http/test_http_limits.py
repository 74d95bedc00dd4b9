"""Limits of the HTTP servers."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.http_limits import DEFAULT_LIMITS, HttpLimits


def test_limits_are_those_of_the_configuration() -> None:
    conf = Configuration.parse([], {"hadoop.http.idle_timeout.ms": "10s"})
    assert HttpLimits.from_configuration(conf).idle_ms == 10_000
    assert DEFAULT_LIMITS.idle_ms == 60_000


def test_an_idle_time_of_zero_is_no_limit() -> None:
    conf = Configuration.parse([], {"hadoop.http.idle_timeout.ms": "0"})
    assert HttpLimits.from_configuration(conf).idle_ms == 86_400_000

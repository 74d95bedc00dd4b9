"""Limits of the HTTP servers."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.config.configuration import Configuration
from hdfsd.config.http.http_limits import DEFAULT_LIMITS, HttpLimits


def test_limits_are_those_of_the_configuration() -> None:
    conf = Configuration.parse([], {"hadoop.http.idle_timeout.ms": "10s"})
    assert HttpLimits.from_configuration(conf).idle_ms == 10_000
    assert DEFAULT_LIMITS.idle_ms == 60_000


def test_a_server_that_would_close_everything_at_once_is_refused() -> None:
    conf = Configuration.parse([], {"hadoop.http.idle_timeout.ms": "0"})
    with pytest.raises(ConfigError, match="at least 1"):
        HttpLimits.from_configuration(conf)

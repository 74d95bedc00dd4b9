"""The keys of the balancer and the mover."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.security import Keytab
from hdfsd.base.errors import ConfigError
from hdfsd.tools.balancing.settings import (
    BalancerSettings,
    MoveSettings,
    balancer_client,
    mover_client,
)

DEFAULTS = Configuration.defaults()


def test_defaults_are_hadoops() -> None:
    settings = BalancerSettings.from_configuration(DEFAULTS)
    assert (settings.service_interval_ms, settings.iteration_bytes_max) == (300_000, 10 << 30)
    assert MoveSettings.of_mover(DEFAULTS).report_delay_ms == 9_000


def test_no_threads_are_refused() -> None:
    with pytest.raises(ConfigError, match=r"dfs\.mover\.moverThreads"):
        MoveSettings.of_mover(DEFAULTS.with_overrides({"dfs.mover.moverThreads": "0"}))


def test_each_tool_has_its_own_keytab() -> None:
    conf = DEFAULTS.with_overrides(
        {
            "hadoop.security.authentication": "kerberos",
            "dfs.balancer.keytab.enabled": "true",
            "dfs.balancer.keytab.file": "/b.keytab",
            "dfs.balancer.kerberos.principal": "b/_HOST",
            "dfs.balancer.address": "here:0",
        }
    )
    assert balancer_client(conf).security.keytab == Keytab("/b.keytab", "b/_HOST", "here")
    assert mover_client(conf).security.keytab is None

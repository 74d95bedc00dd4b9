"""The estimate of a lost machine's outage, for Hadoop's defaults and the files of `hdfsd init`."""

from __future__ import annotations

import math
from collections.abc import Mapping

import pytest

from hdfsd.base.config.client_timeouts import RECOMMENDED
from hdfsd.base.config.configuration import Configuration
from hdfsd.tools.doctor.rules.outage_estimate import TCP_GIVES_UP_MS, Outage, advice_lines, estimate
from tests.support.fakes.described_cluster import HA, SINGLE

TIMEOUT = "ipc.client.rpc-timeout.ms"
NO_EARLY_TAKEOVER = {"hdfsd.ha.takeover.silence": "0"}


def site(values: Mapping[str, str]) -> Configuration:
    return Configuration.defaults().with_overrides(values)


def outage(values: Mapping[str, str], *, is_hadoops: bool = False) -> Outage:
    found = estimate(site({**HA, **values}), is_hadoops=is_hadoops)
    assert found is not None
    return found


def test_hadoops_defaults_stop_clients_for_two_minutes() -> None:
    assert outage({}) == Outage(1200, 120_000, 20_000, 120_000, 122_000, 122_000, True)
    assert outage({}, is_hadoops=True).takeover_ms == 12_000


def test_the_recommended_settings_stop_clients_for_seconds() -> None:
    assert outage(RECOMMENDED) == Outage(1200, 2000, 1200, 4000, 4000, 17_000, False)


def test_no_client_is_served_before_the_session_has_ended() -> None:
    found = outage({**RECOMMENDED, **NO_EARLY_TAKEOVER})
    assert 12_000 <= found.call_ms < 14_000
    assert 12_000 <= found.new_client_ms < 14_000


def test_a_client_with_too_few_attempts_fails() -> None:
    few = {**RECOMMENDED, **NO_EARLY_TAKEOVER, "dfs.client.failover.max.attempts": "4"}
    assert outage(few).call_ms == math.inf
    assert "  reading: until they fail" in "\n".join(advice_lines(site({**HA, **few})))


@pytest.mark.parametrize(
    ("values", "call_ms"),
    [
        ({TIMEOUT: "0"}, TCP_GIVES_UP_MS),
        ({TIMEOUT: "0", "ipc.client.ping": "false"}, 60_000),
        ({TIMEOUT: "7000", "ipc.ping.interval": "5000"}, 10_000),
    ],
)
def test_pings_decide_when_a_call_times_out(values: Mapping[str, str], call_ms: int) -> None:
    assert outage(values).call_ms == call_ms


def test_a_new_client_waits_for_each_attempt_to_connect() -> None:
    retries = {"dfs.client.failover.connection.retries.on.timeouts": "2"}
    assert outage(retries).new_client_ms == 60_000


@pytest.mark.parametrize("setting", ["enable=false", "policy=NEVER", "min-replication=2"])
def test_other_settings_also_keep_a_stream_alive(setting: str) -> None:
    key, value = f"dfs.client.block.write.replace-datanode-on-failure.{setting}".split("=")
    assert not outage({key: value}).needs_spare_datanode


def test_the_advice_has_only_the_missing_settings() -> None:
    lines = advice_lines(site({**HA, TIMEOUT: "2000"}))
    assert "  reading: 120 s (4.0 s with the settings below)" in lines
    printed = dict(line.strip().split("=") for line in lines if "=" in line)
    assert printed == {key: value for key, value in RECOMMENDED.items() if key != TIMEOUT}


def test_the_advice_names_the_time_that_zookeeper_may_add() -> None:
    assert "syncLimit" in "".join(advice_lines(site({**HA, "ha.zookeeper.quorum": "node1:2181"})))


def test_a_site_that_is_as_fast_gets_no_settings() -> None:
    lines = advice_lines(site({**HA, **RECOMMENDED, TIMEOUT: "1500"}))
    assert "  calls of a running client: 1.5 s" in lines
    assert "settings" not in "".join(lines)


@pytest.mark.parametrize(
    "values",
    [SINGLE, {**HA, "dfs.ha.automatic-failover.enabled": "false"}, {**HA, TIMEOUT: "soon"}],
)
def test_there_is_no_estimate_without_an_election_or_with_a_bad_value(
    values: Mapping[str, str],
) -> None:
    assert advice_lines(site(values)) == []

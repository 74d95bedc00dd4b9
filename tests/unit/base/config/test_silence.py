from __future__ import annotations

import pytest

from hdfsd.base.config.client_timeouts import RECOMMENDED
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.silence import PIPELINE_KEY, SUSPECT_KEY, pipeline_silence_ms
from hdfsd.base.errors import ConfigError

STALE, SOCKET = "dfs.namenode.stale.datanode.interval", "dfs.client.socket-timeout"


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({}, (True, 1_500, True, True)),
        (RECOMMENDED, (True, 1_500, True, True)),
        ({STALE: "30000"}, (False, 1_500, True, True)),
        ({STALE: "30000", SUSPECT_KEY: "2s"}, (True, 2_000, True, True)),
        ({SUSPECT_KEY: "0"}, (True, 0, True, True)),
        ({"dfs.namenode.avoid.read.stale.datanode": "false"}, (True, 1_500, False, True)),
        ({"dfs.namenode.avoid.write.stale.datanode": "false"}, (True, 1_500, True, False)),
    ],
)
def test_the_settings_of_suspicion(keys, expected):
    found = BlockSettings.from_configuration(Configuration.parse([], keys))
    assert expected == (
        found.suspects_early,
        found.suspect_after_ms,
        found.avoid_suspects_for_read,
        found.avoid_suspects_for_write,
    )


@pytest.mark.parametrize(
    ("keys", "expected_ms"),
    [
        ({}, 2_000),
        (RECOMMENDED, 2_000),
        ({SOCKET: "60000"}, 2_000),
        ({SOCKET: "120000"}, 0),
        ({SOCKET: "0"}, 0),
        ({SOCKET: "120000", PIPELINE_KEY: "5s"}, 5_000),
    ],
)
def test_a_raised_socket_timeout_keeps_a_silent_node_in_its_pipeline(keys, expected_ms):
    assert pipeline_silence_ms(Configuration.parse([], keys)) == expected_ms


@pytest.mark.parametrize("value", ["2", "-1"])
def test_a_time_that_no_node_could_meet_is_refused(value):
    with pytest.raises(ConfigError, match="at least 100 ms"):
        pipeline_silence_ms(Configuration.parse([], {PIPELINE_KEY: value}))

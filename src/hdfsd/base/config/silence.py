"""Data. The times after which a silent server is suspected, taken out of a pipeline, or left.

A site that has set one of Hadoop's keys for the same purpose keeps its own time, unless it sets
hdfsd's key too.
"""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import is_set
from hdfsd.base.config.second_replica import BEST_EFFORT_KEY

SUSPECT_KEY = "hdfsd.datanode.suspect.timeout"
PIPELINE_KEY = "hdfsd.datanode.pipeline.silence.timeout"
CLIENT_KEY = "hdfsd.client.silence.timeout"
DISK_KEY = "hdfsd.datanode.disk.hang.timeout"
PULSES_PER_TIMEOUT = 3
TIMEOUT_MS_MIN = 100


def suspect_after_ms(conf: Configuration) -> int:
    return _timeout_ms(conf, SUSPECT_KEY)


def suspects_early(conf: Configuration) -> bool:
    """Returns whether a DataNode may be suspected before it is stale."""
    stale_keys = (
        "dfs.namenode.stale.datanode.interval",
        "dfs.namenode.stale.datanode.minimum.interval",
    )
    return is_set(conf, SUSPECT_KEY) or not any(is_set(conf, key) for key in stale_keys)


def pipeline_silence_ms(conf: Configuration) -> int:
    """Returns the silence after which the next node of a pipeline is reported, or 0 if only
    dfs.client.socket-timeout counts. That is so if the site has raised it."""
    return _unless_raised_ms(conf, PIPELINE_KEY, "dfs.client.socket-timeout")


def client_silence_ms(conf: Configuration, timeout_key: str) -> int:
    """Returns the silence after which a client leaves a server, or 0 if only Hadoop's time-out for
    the same connections counts."""
    return _unless_raised_ms(conf, CLIENT_KEY, timeout_key)


def disk_hang_ms(conf: Configuration) -> int:
    return _timeout_ms(conf, DISK_KEY)


def leaves_hanging_writes(conf: Configuration) -> bool:
    """Returns whether a DataNode leaves the pipelines that wait for a hanging disk. By default,
    Java's client fails if it finds no replacement, so it is better off waiting."""
    return is_set(conf, DISK_KEY) or conf.get_bool(BEST_EFFORT_KEY)


def _unless_raised_ms(conf: Configuration, key: str, hadoop_key: str) -> int:
    default_ms = Configuration.defaults().get_duration_ms(hadoop_key)
    is_raised = not 0 < conf.get_duration_ms(hadoop_key) <= default_ms
    return 0 if is_raised and not is_set(conf, key) else _timeout_ms(conf, key)


def _timeout_ms(conf: Configuration, key: str) -> int:
    timeout_ms = conf.get_duration_ms(key)
    if timeout_ms and timeout_ms < TIMEOUT_MS_MIN:
        raise conf.bad_value(key, f"at least {TIMEOUT_MS_MIN} ms, or 0 to turn it off")
    return timeout_ms

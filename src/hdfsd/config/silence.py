"""Data. The times after which a silent DataNode is suspected or taken out of a pipeline.

A site that has set one of Hadoop's keys for the same purpose keeps its own time, unless it sets
hdfsd's key too.
"""

from __future__ import annotations

from hdfsd.config.configuration import Configuration
from hdfsd.config.fields import is_set

SUSPECT_KEY = "hdfsd.datanode.suspect.timeout"
PIPELINE_KEY = "hdfsd.datanode.pipeline.silence.timeout"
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
    key = "dfs.client.socket-timeout"
    is_raised = not 0 < conf.get_duration_ms(key) <= Configuration.defaults().get_duration_ms(key)
    return 0 if is_raised and not is_set(conf, PIPELINE_KEY) else _timeout_ms(conf, PIPELINE_KEY)


def _timeout_ms(conf: Configuration, key: str) -> int:
    timeout_ms = conf.get_duration_ms(key)
    if timeout_ms and timeout_ms < TIMEOUT_MS_MIN:
        raise conf.bad_value(key, f"at least {TIMEOUT_MS_MIN} ms, or 0 to turn it off")
    return timeout_ms

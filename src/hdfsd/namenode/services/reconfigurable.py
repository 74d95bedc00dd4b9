"""Driver. Applies keys of a changed configuration to a running NameNode."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import protected_directories
from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.replicas.storage_policies import MODE_KEY, has_satisfier
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.reconfiguration import Apply, Reconfiguration, ReconfigurationHandlers

ITEMS_KEY = "dfs.namenode.fs-limits.max-directory-items"
ITEMS_MAX = 6_400_000
"""Hadoop's upper limit for that key, beyond which it could not load the directory from an image."""
BLOCK_KEYS = {
    "dfs.block.invalidate.limit": "invalidate_limit",
    "dfs.heartbeat.interval": "heartbeat_interval_ms",
    "dfs.namenode.heartbeat.recheck-interval": "heartbeat_recheck_ms",
    "dfs.namenode.reconstruction.pending.timeout-sec": "pending_timeout_ms",
    "dfs.namenode.replication.max-streams": "streams_max",
    "dfs.namenode.replication.max-streams-hard-limit": "streams_hard_max",
    "dfs.namenode.replication.work.multiplier.per.iteration": "work_multiplier",
}
"""The name of each key's field in BlockSettings."""


class ReconfigurationService(ReconfigurationHandlers):
    """The handlers of org.apache.hadoop.hdfs.protocol.ReconfigurationProtocol, for superusers
    only."""

    def __init__(self, context: HandlerContext, read: Callable[[], Configuration]) -> None:
        self._reconfiguration = Reconfiguration(read, reconfigurable(context.state), context.clock)
        self._authorize = context.require_superuser


def reconfigurable(state: NameNodeState) -> Mapping[str, Apply]:
    """Returns the keys that `dfsadmin -reconfig namenode` changes; all are among Hadoop's
    (NameNode.reconfigurableProperties)."""
    keys: dict[str, Apply] = {
        key: partial(_take_over, state, name) for key, name in BLOCK_KEYS.items()
    }
    keys[ITEMS_KEY] = partial(_limit_directories, state)
    keys[MODE_KEY] = partial(_switch_satisfier, state)
    return keys | {"fs.protected.directories": partial(_protect, state)}


def _take_over(state: NameNodeState, name: str, conf: Configuration) -> None:
    settings = BlockSettings.from_configuration(conf)
    current = state.blocks.settings
    setattr(current, name, getattr(settings, name))
    current.site_limits = (current.site_limits - {name}) | (settings.site_limits & {name})


def _switch_satisfier(state: NameNodeState, conf: Configuration) -> None:
    limits = state.namespace.limits
    policies = replace(limits.policies, has_satisfier=has_satisfier(conf))
    state.namespace.limits = replace(limits, policies=policies)


def _limit_directories(state: NameNodeState, conf: Configuration) -> None:
    items_max: int = conf.value(ITEMS_KEY)
    if not 1 <= items_max <= ITEMS_MAX:
        raise conf.bad_value(ITEMS_KEY, f"a number from 1 to {ITEMS_MAX}")
    state.namespace.limits = replace(state.namespace.limits, directory_items_max=items_max)


def _protect(state: NameNodeState, conf: Configuration) -> None:
    namespace = state.namespace
    namespace.limits = replace(namespace.limits, protected_directories=protected_directories(conf))

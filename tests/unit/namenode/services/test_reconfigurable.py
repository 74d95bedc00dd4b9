"""Settings that a running NameNode takes over."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any, cast

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.replicas.storage_policies import MODE_KEY
from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import ConfigError
from hdfsd.namenode.services.reconfigurable import ITEMS_KEY, reconfigurable

CHANGED = {
    "dfs.block.invalidate.limit": ("7", "invalidate_limit", 7),
    "dfs.heartbeat.interval": ("5", "heartbeat_interval_ms", 5_000),
    "dfs.namenode.heartbeat.recheck-interval": ("7000", "heartbeat_recheck_ms", 7_000),
    "dfs.namenode.reconstruction.pending.timeout-sec": ("9", "pending_timeout_ms", 9_000),
    "dfs.namenode.replication.max-streams": ("11", "streams_max", 11),
    "dfs.namenode.replication.max-streams-hard-limit": ("12", "streams_hard_max", 12),
    "dfs.namenode.replication.work.multiplier.per.iteration": ("13", "work_multiplier", 13),
}


def test_each_key_changes_its_setting() -> None:
    state = SimpleNamespace(
        blocks=SimpleNamespace(settings=BlockSettings()), namespace=SimpleNamespace(limits=Limits())
    )
    keys = reconfigurable(cast(Any, state))
    assert set(keys) == {*CHANGED, "fs.protected.directories", MODE_KEY, ITEMS_KEY}
    for key, (text, field, expected) in CHANGED.items():
        keys[key](Configuration.parse([], {key: text}))
        assert getattr(state.blocks.settings, field) == expected, key
    keys[MODE_KEY](Configuration.parse([], {MODE_KEY: "external"}))
    assert state.namespace.limits.policies.has_satisfier
    key = "fs.protected.directories"
    keys[key](Configuration.parse([], {key: "/a,/b"}))
    assert state.namespace.limits.protected_directories == ("/a", "/b")
    keys[ITEMS_KEY](Configuration.parse([], {ITEMS_KEY: "5"}))
    with pytest.raises(ConfigError, match="from 1 to 6400000"):
        keys[ITEMS_KEY](Configuration.parse([], {ITEMS_KEY: "0"}))
    assert state.namespace.limits.directory_items_max == 5


def test_a_limit_of_repairs_counts_as_the_sites_own_only_while_its_key_is_set() -> None:
    settings = BlockSettings(site_limits=frozenset({"work_multiplier"}))
    keys = reconfigurable(cast(Any, SimpleNamespace(blocks=SimpleNamespace(settings=settings))))
    key = "dfs.namenode.replication.max-streams"
    keys[key](Configuration.parse([], {key: "2"}))
    assert settings.site_limits == {"work_multiplier", "streams_max"}
    keys[key](Configuration.parse([], {}))
    assert settings.site_limits == {"work_multiplier"}

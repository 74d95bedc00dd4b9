"""Core. Reduces a site's settings to those that Hadoop's guide asks for.

The benchmarks use this too, so it must import nothing that only developers install.
"""

from __future__ import annotations

from collections.abc import Mapping

GUIDE_KEYS = (
    *("fs.defaultFS", "ha.zookeeper.quorum", "dfs.nameservices", "dfs.ha.", "dfs.namenode."),
    *("dfs.client.failover.proxy.", "dfs.journalnode.edits.dir", "dfs.datanode.data.dir"),
)
"""The beginnings of the keys of a minimal site."""


def without_tuning(settings: Mapping[str, str]) -> dict[str, str]:
    """Returns only the names, addresses and directories."""
    return {key: value for key, value in settings.items() if key.startswith(GUIDE_KEYS)}

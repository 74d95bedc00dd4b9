"""Core. Advises sites that run Hadoop's daemons on the protections that hdfsd has by default.

The advice is no finding, because Hadoop's defaults must not change the exit code of `hdfsd doctor`.
"""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.second_replica import BEST_EFFORT_KEY, MIN_REPLICATION_KEY
from hdfsd.base.config.site_defaults import SYNC_ON_CLOSE_KEY

CHECKED_BY_CLIENTS = {BEST_EFFORT_KEY: "false", MIN_REPLICATION_KEY: "2"}
"""Hadoop's NameNodes accept a pipeline of one DataNode, so the clients must refuse it."""


def durability_advice(conf: Configuration) -> list[str]:
    """Returns the advice for a cluster of Hadoop. The files of a client, which say nothing about
    the DataNodes, get none about syncs."""
    lines = []
    if (conf.get(BEST_EFFORT_KEY) or "").lower() == "true":
        lines += [
            "",
            "Writers may continue on a single DataNode, whose loss then destroys synced bytes. To"
            " prevent that, put this into hdfs-site.xml of the clients:",
            *(f"  {key}={value}" for key, value in CHECKED_BY_CLIENTS.items()),
        ]
    if conf.source(SYNC_ON_CLOSE_KEY) == "default" != conf.source("dfs.datanode.data.dir"):
        lines += [
            "",
            "If all machines lose power at once, files that were closed in the last half minute can"
            " be lost. To prevent that, put this into hdfs-site.xml of the DataNodes, and restart"
            " them one by one. The value false accepts the risk and ends this advice.",
            f"  {SYNC_ON_CLOSE_KEY}=true",
        ]
    return lines

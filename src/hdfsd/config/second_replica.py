"""Data. The rule that a file with three or more replicas is never written to one DataNode (P21)."""

from __future__ import annotations

from hdfsd.config.configuration import Configuration
from hdfsd.config.fields import is_set

SECOND_REPLICA_KEY = "hdfsd.write.second-replica.required"
BEST_EFFORT_KEY = "dfs.client.block.write.replace-datanode-on-failure.best-effort"
MIN_REPLICATION_KEY = "dfs.client.block.write.replace-datanode-on-failure.min-replication"
PROTECTED_REPLICATION_MIN = 3
"""Below this replication, Java's client does not ask for a replacement of a failed DataNode. The
rule would therefore end its stream at every failure."""


def requires_second_replica(conf: Configuration) -> bool:
    """Returns whether the rule applies. The files of hdfsd 0.4.0 lack its key, so they are
    recognised by another key that they all set. With a default replication of 1, they were probably
    made for a single DataNode."""
    if is_set(conf, SECOND_REPLICA_KEY):
        return conf.get_bool(SECOND_REPLICA_KEY)
    return conf.get_bool("hdfsd.short-timeouts.ignored") and conf.get_int("dfs.replication") > 1


def pipeline_min(replication: int, *, is_required: bool) -> int:
    """Returns the fewest DataNodes that may acknowledge the bytes of a file."""
    return 2 if is_required and replication >= PROTECTED_REPLICATION_MIN else 1

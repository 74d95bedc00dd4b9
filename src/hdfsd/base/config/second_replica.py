"""Data. The rule that a file with three or more replicas is never written to one DataNode (P21)."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import is_set

SECOND_REPLICA_KEY = "hdfsd.write.second-replica.required"
BEST_EFFORT_KEY = "dfs.client.block.write.replace-datanode-on-failure.best-effort"
MIN_REPLICATION_KEY = "dfs.client.block.write.replace-datanode-on-failure.min-replication"
PROTECTED_REPLICATION_MIN = 3
"""Below this replication, Java's client does not ask for a replacement of a failed DataNode. The
rule would therefore end its stream at every failure."""


def requires_second_replica(conf: Configuration) -> bool | None:
    """Returns the site's choice, or None if the rule applies wherever two DataNodes are known."""
    return conf.get_bool(SECOND_REPLICA_KEY) if is_set(conf, SECOND_REPLICA_KEY) else None


def pipeline_min(replication: int, *, is_required: bool | None, knows_two: bool = True) -> int:
    """Returns the fewest DataNodes that may acknowledge the bytes of a file. `is_required` is the
    result of `requires_second_replica`."""
    applies = knows_two if is_required is None else is_required
    return 2 if applies and replication >= PROTECTED_REPLICATION_MIN else 1

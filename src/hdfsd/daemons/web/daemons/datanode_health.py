"""Driver. What a DataNode's page shows beyond Hadoop's beans: failed volumes, and each NameNode."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from hdfsd.datanode.namenodes.nameservice import Nameservice, Served
from hdfsd.datanode.replicas.dataset import Dataset

BEAN = "hdfsd:service=DataNode,name=Health"


def health_bean(
    dataset: Dataset, nameservice: Nameservice, pools: Sequence[Served] = ()
) -> dict[str, Any]:
    """Returns the bean Health. `pools` are all block pools, if there may be several. Times are in
    milliseconds since 1970, and 0 means never."""
    pools = pools or [Served(dataset, nameservice, nameservice.keys)]
    return {
        "name": BEAN,
        "BlockPoolId": pools[0].pool_id,
        "BlockPools": [
            {
                "Nameservice": pool.nameservice.name,
                "BlockPoolId": pool.pool_id,
                "Used": pool.used_bytes(),
            }
            for pool in pools
        ],
        "NameNodes": [
            {
                "Nameservice": pool.nameservice.name,
                "NameNode": actor.node,
                "Address": str(actor.address),
                "Active": actor.node == pool.nameservice.active_namenode.node,
                "LastAnswer": actor.contact.answered_ms,
                "LastBlockReport": actor.contact.reported_ms,
                "ReplicasReported": actor.contact.replicas_reported,
                "Failure": actor.contact.failure,
            }
            for pool in pools
            for actor in pool.nameservice.actors
        ],
        "DomainSocketFailure": nameservice.socket_failure,
        "HangingVolumes": [
            {"Path": usage.path, "Millis": usage.hung_ms}
            for usage in dataset.usage()
            if usage.hung_ms
        ],
        "FailedVolumes": [
            {
                "Path": failure.path,
                "Reason": failure.reason,
                "Time": failure.wall_ms,
                "Capacity": failure.capacity,
            }
            for failure in dataset.failures()
        ],
    }

"""Driver. What a DataNode's page shows beyond Hadoop's beans: failed volumes, and each NameNode."""

from __future__ import annotations

from typing import Any

from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.replicas.dataset import Dataset

BEAN = "hdfsd:service=DataNode,name=Health"


def health_bean(dataset: Dataset, nameservice: Nameservice) -> dict[str, Any]:
    """Returns the bean Health. Times are in milliseconds since 1970, and 0 means never."""
    namespace, active = dataset.namespace, nameservice.active_namenode.node
    return {
        "name": BEAN,
        "BlockPoolId": "" if namespace is None else namespace.block_pool_id,
        "NameNodes": [
            {
                "NameNode": actor.node,
                "Address": str(actor.address),
                "Active": actor.node == active,
                "LastAnswer": actor.contact.answered_ms,
                "LastBlockReport": actor.contact.reported_ms,
                "ReplicasReported": actor.contact.replicas_reported,
                "Failure": actor.contact.failure,
            }
            for actor in nameservice.actors
        ],
        "DomainSocketFailure": nameservice.socket_failure,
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

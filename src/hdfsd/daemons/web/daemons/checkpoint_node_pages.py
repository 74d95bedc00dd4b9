"""Driver. The HTTP address of a CheckpointNode: its page, /jmx and /metrics."""

from __future__ import annotations

from typing import Any

from hdfsd.base.ports.disk import Disk
from hdfsd.daemons.web.metrics.beans import VERSIONS
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.monitoring import monitoring_routes
from hdfsd.daemons.web.namenode.beans.checkpoint_metrics import CheckpointPages
from hdfsd.daemons.web.server.page_files import page_routes
from hdfsd.daemons.web.server.router import Router
from hdfsd.namenode.backupnode.checkpoint_node import CheckpointNode


class CheckpointNodePages:
    """The pages of a CheckpointNode, which `handle` serves."""

    def __init__(self, node: CheckpointNode, disk: Disk, common: CommonBeans | None = None) -> None:
        self._node = node
        self._is_secure = common is not None and common.is_secure
        self._checkpoints = CheckpointPages(
            applied_txid=lambda: node.namenode_txid,
            storage=node.storage,
            checkpointer=lambda: node.checkpointer,
            transfer=None,
            disk=disk,
        )
        routes = monitoring_routes(self.beans, collectors=[self._checkpoints], common=common)
        self.handle = Router({**page_routes("checkpointnode.html"), **routes}).handle

    def beans(self) -> list[dict[str, Any]]:
        """Returns the beans, which have the names and attributes of a NameNode's."""
        node = self._node
        return [
            {
                "name": "Hadoop:service=NameNode,name=NameNodeStatus",
                "NNRole": node.role,
                "State": "standby",
                "HostAndPort": str(node.settings.own.addresses.rpc),
                "SecurityEnabled": self._is_secure,
                "LastHATransitionTime": 0,
            },
            {
                "name": "Hadoop:service=NameNode,name=NameNodeInfo",
                **VERSIONS,
                "ClusterId": node.info.storage.cluster_id,
                "BlockPoolId": node.info.block_pool_id,
            },
            self._checkpoints.bean(),
        ]

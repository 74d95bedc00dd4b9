"""Driver. What a BackupNode adds to the /jmx and /metrics of a NameNode: how closely it follows."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from prometheus_client.core import GaugeMetricFamily, Metric

from hdfsd.daemons.web.metrics.monitoring import Panel
from hdfsd.namenode.backupnode.server import BackupNode
from hdfsd.namenode.backupnode.stream_position import Phase

BEAN = "hdfsd:service=NameNode,name=Stream"


class BackupPages(Panel):
    """The bean and metrics of a BackupNode, which are read anew for each request."""

    def __init__(self, node: BackupNode) -> None:
        self._node = node

    def bean(self) -> dict[str, Any]:
        node = self._node
        return {
            "name": BEAN,
            "NameNode": str(node.settings.namenode.for_servers),
            "State": node.follower.phase.value,
            "AppliedTxId": node.state.applied_txid,
            "ReceivedTxId": node.follower.written_txid,
            "NameNodeTxId": max(node.subscription.namenode_txid, node.follower.written_txid),
        }

    def collect(self) -> Iterator[Metric]:
        """Yields the metrics for Prometheus."""
        row = self.bean()
        yield GaugeMetricFamily(
            "hdfsd_backup_in_sync",
            "Whether edits are applied as they arrive",
            value=self._node.follower.phase is Phase.IN_SYNC,
        )
        yield GaugeMetricFamily(
            "hdfsd_backup_lag_transactions",
            "Transactions of the NameNode that are not applied here",
            value=row["NameNodeTxId"] - row["AppliedTxId"],
        )

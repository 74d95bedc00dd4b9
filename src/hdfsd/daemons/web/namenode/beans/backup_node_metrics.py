"""Driver. The CheckpointNodes and BackupNodes of a NameNode in its /jmx and /metrics."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from prometheus_client.core import GaugeMetricFamily, Metric

from hdfsd.daemons.web.metrics.monitoring import Panel
from hdfsd.namenode.edits.backup_nodes import Subordinate, Subordinates

BEAN = "hdfsd:service=NameNode,name=Subordinates"


class SubordinatePages(Panel):
    """The bean and metrics of the CheckpointNodes and BackupNodes, which are read anew for each
    request."""

    def __init__(self, subordinates: Subordinates) -> None:
        self._subordinates = subordinates

    def bean(self) -> dict[str, Any]:
        return {"name": BEAN, "Nodes": [_row(node) for node in self._subordinates.nodes]}

    def collect(self) -> Iterator[Metric]:
        """Yields the metrics for Prometheus."""
        name, labels = "hdfsd_namenode_backup", ["node"]
        following = GaugeMetricFamily(
            f"{name}_following", "Whether a BackupNode gets all edits", labels=labels
        )
        queued = GaugeMetricFamily(
            f"{name}_queued_bytes", "Edits that wait for a BackupNode", labels=labels
        )
        for node in self._subordinates.nodes:
            if node.stream is not None:
                following.add_metric([node.rpc_address], node.stream.is_following)
                queued.add_metric([node.rpc_address], node.stream.queued_bytes)
        yield following
        yield queued


def _row(node: Subordinate) -> dict[str, Any]:
    row: dict[str, Any] = {
        "Role": node.role,
        "RpcAddress": node.rpc_address,
        "HttpAddress": node.http_address,
        "CheckpointTxId": node.checkpoint_txid,
    }
    if node.stream is not None:
        row |= {
            "Following": node.stream.is_following,
            "Reason": node.stream.reason,
            "AckedTxId": node.stream.acked_txid,
            "QueuedBytes": node.stream.queued_bytes,
        }
    return row

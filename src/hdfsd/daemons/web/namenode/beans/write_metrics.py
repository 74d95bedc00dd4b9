"""Driver. The metrics of a NameNode that show whether it can accept new files and blocks."""

from __future__ import annotations

from collections.abc import Generator, Iterator

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric

from hdfsd.base.config.settings.namenode import ServerDefaults
from hdfsd.daemons.web.metrics.monitoring import SteppedCollector
from hdfsd.daemons.web.namenode.beans.cluster_metrics import PREFIX
from hdfsd.namenode.blocks.summaries.write_capacity import required_nodes, writable_nodes
from hdfsd.namenode.state import ec_policies
from hdfsd.namenode.state.state import NameNodeState


class WriteMetrics(SteppedCollector):
    def __init__(self, state: NameNodeState, defaults: ServerDefaults) -> None:
        self._state = state
        self._defaults = defaults
        self._writable = 0

    def prepare(self) -> Generator[None]:
        self._writable = yield from writable_nodes(self._state.blocks, self._defaults.block_size)

    def collect(self) -> Iterator[Metric]:
        state = self._state
        yield GaugeMetricFamily(
            f"{PREFIX}_writable_datanodes",
            "DataNodes that answer, are in service, and have room for a block of the default size",
            value=self._writable,
        )
        required = GaugeMetricFamily(
            f"{PREFIX}_required_datanodes",
            "DataNodes that a writer needs: for the default replication, and for each erasure"
            " coding policy in use",
            labels=["policy"],
        )
        replicated = required_nodes(state.blocks, self._defaults.replication)
        required.add_metric(["replication"], replicated)
        for name, layout in ec_policies.used(state).items():
            required.add_metric([name], layout.data_units)
        yield required
        yield CounterMetricFamily(
            f"{PREFIX}_refused_blocks",
            "Requests for a new block for which too few DataNodes were found",
            value=state.blocks.targets.refused_count,
        )
        yield GaugeMetricFamily(
            f"{PREFIX}_objects_max",
            "The limit of files, directories and blocks together, or 0",
            value=state.namespace.limits.inodes_max,
        )

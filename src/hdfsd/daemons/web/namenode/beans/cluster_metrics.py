"""Driver. The cluster in /metrics of a NameNode, in hdfsd's own names."""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping

from prometheus_client.core import GaugeMetricFamily, Metric

from hdfsd.base.ports.clock import Clock
from hdfsd.daemons.web.metrics.monitoring import SteppedCollector
from hdfsd.daemons.web.namenode.beans.snapshot_lists import overdue_policies
from hdfsd.namenode.blocks.summaries.datanode_totals import DataNodeTotals, totals_of
from hdfsd.namenode.state import ec_policies
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import NameNodeState

PREFIX = "hdfsd_namenode"


class ClusterMetrics(SteppedCollector):
    def __init__(self, state: NameNodeState, clock: Clock) -> None:
        self._state = state
        self._clock = clock
        self._totals = DataNodeTotals()
        self._overdue_policies = 0

    def prepare(self) -> Generator[None]:
        self._totals = yield from totals_of(self._state.blocks, self._clock.now_ms())
        now_ms = self._clock.wall_ms()
        self._overdue_policies = yield from overdue_policies(self._state.namespace, now_ms)

    def collect(self) -> Iterator[Metric]:
        """Yields the metrics for Prometheus, from the totals that `prepare` has collected."""
        state, totals = self._state, self._totals
        datanodes, redundancy, space = state.blocks.datanodes, state.blocks.redundancy, totals.space
        yield _by_label(
            "state",
            "1 for the HA state of this NameNode, 0 for the others",
            "state",
            {one.value: one is state.ha_state for one in HAState},
        )
        yield _by_label(
            "datanodes",
            "DataNodes; stale and suspected ones are live too, but have been silent for a while",
            "state",
            {
                "live": totals.live,
                "dead": totals.dead,
                "stale": totals.stale,
                "suspected": totals.suspected,
            },
        )
        yield _by_label(
            "blocks",
            "Blocks: all, without any good replica, with too few replicas or misplaced, in too few"
            " racks or upgrade domains, with a corrupt replica, open and down to one replica,"
            " open with only damaged or silent replicas",
            "state",
            {
                "all": state.namespace.blocks.total,
                "missing": redundancy.needed.missing_count,
                "under_replicated": redundancy.needed.count,
                "misplaced": redundancy.needed.misplaced_count,
                "corrupt": state.blocks.blocks.corrupt_count,
                "open_with_one_replica": totals.open_on_one_node,
                "open_unreadable": totals.open_unreadable,
            },
        )
        groups = state.blocks.statistics.striped()
        yield _by_label(
            "block_groups",
            "The erasure-coded ones among the blocks: all, with too few units to be read, lacking"
            " units or misplaced, lost with the next unit, with a corrupt unit",
            "state",
            {
                "all": groups.total,
                "missing": groups.missing,
                "low_redundancy": groups.low_redundancy,
                "at_risk": groups.highest_priority,
                "corrupt": groups.corrupt,
            },
        )
        yield _by_label(
            "ec_policy_supported",
            "1 if there are enough DataNodes and racks for an erasure coding policy that is in use",
            "policy",
            {
                name: ec_policies.verdict(state, {name: layout}).isSupported
                for name, layout in ec_policies.used(state).items()
            },
        )
        leaving = {
            str(node): why.progress for node, why in state.blocks.decommission.leaving.items()
        }
        yield _by_label(
            "leaving_blocks",
            "Blocks that need copies before a DataNode is decommissioned or in maintenance",
            "datanode",
            {name: one.left for name, one in leaving.items()},
        )
        yield _by_label(
            "leaving_seconds",
            "The estimated time until those copies are made",
            "datanode",
            {name: one.left_ms // 1000 for name, one in leaving.items() if one.left_ms is not None},
        )
        for name, text, value in (
            (
                "safe_mode",
                "1 while nothing can be changed",
                state.blocks.safe_mode.active,
            ),
            ("unfit", "1 if this NameNode must not become active", state.unfit is not None),
            ("files", "Files and directories", state.namespace.inode_count),
            ("applied_txid", "The last transaction in memory", state.applied_txid),
            ("capacity_bytes", "Capacity of the DataNodes in service", space.capacity),
            ("used_bytes", "Used by blocks", space.used),
            ("remaining_bytes", "Free for blocks", space.remaining),
            ("volume_failures", "Failed volumes of live DataNodes", totals.volume_failures),
            ("racks", "Racks with a live DataNode in service", datanodes.index.rack_count),
            (
                "unresolved_hosts",
                "Hosts of DataNodes for which the topology script has failed",
                len(datanodes.racks.unresolved),
            ),
            (
                "overdue_snapshot_policies",
                "Directories whose scheduled snapshot has been due for half an hour",
                self._overdue_policies,
            ),
        ):
            yield GaugeMetricFamily(f"{PREFIX}_{name}", text, value=value)


def _by_label(name: str, text: str, label: str, values: Mapping[str, int]) -> Metric:
    family = GaugeMetricFamily(f"{PREFIX}_{name}", text, labels=[label])
    for key, value in values.items():
        family.add_metric([key], value)
    return family

"""Driver. Applies a changed configuration to a running DataNode."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import fields

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.data_port import LimitSettings
from hdfsd.base.config.replicas.outliers import OutlierSettings
from hdfsd.base.config.replicas.volumes import DiskBalancerSettings
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.datanode.disk_balancer.executor import DiskBalancer
from hdfsd.datanode.namenodes.nameservice import Nameservice, Served
from hdfsd.datanode.replicas.latency_watch import LatencyWatch
from hdfsd.datanode.transfer.limits import Limits
from hdfsd.protocol.rpc.reconfiguration import Apply

INTERVALS = ("dfs.blockreport.intervalMsec", "dfs.heartbeat.interval")
DISK_BALANCER = ("dfs.disk.balancer.enabled", "dfs.disk.balancer.plan.valid.interval")
LIMITS = (
    "dfs.datanode.balance.max.concurrent.moves",
    "dfs.datanode.data.read.bandwidthPerSec",
    "dfs.datanode.data.transfer.bandwidthPerSec",
    "dfs.datanode.data.write.bandwidthPerSec",
)
OUTLIERS = tuple(field.metadata["key"] for field in fields(OutlierSettings))


def reconfigurable(
    nameservice: Nameservice,
    latencies: LatencyWatch,
    change_volumes: Apply,
    limits: Limits | None = None,
    disk_balancer: DiskBalancer | None = None,
    pools: Sequence[Served] = (),
) -> Mapping[str, Apply]:
    """Returns the keys that `dfsadmin -reconfig datanode` changes; all are among Hadoop's
    (DataNode.RECONFIGURABLE_PROPERTIES). The list `pools` replaces `nameservice` if it is given."""

    def change_intervals(conf: Configuration) -> None:
        settings = DataNodeSettings.from_configuration(conf)
        heartbeat_ms = settings.actor.heartbeat_interval_ms
        report_ms = settings.actor.block_report_interval_ms
        for served in [pool.nameservice for pool in pools] or [nameservice]:
            for actor in served.actors:
                actor.change_intervals(heartbeat_ms, report_ms)

    def change_outliers(conf: Configuration) -> None:
        latencies.settings = OutlierSettings.from_configuration(conf)

    def change_limits(conf: Configuration) -> None:
        assert limits is not None
        limits.settings = LimitSettings.from_configuration(conf)

    def change_disk_balancer(conf: Configuration) -> None:
        assert disk_balancer is not None
        disk_balancer.settings = DiskBalancerSettings.from_configuration(conf)

    return {
        **dict.fromkeys(DISK_BALANCER if disk_balancer is not None else (), change_disk_balancer),
        **dict.fromkeys(LIMITS if limits is not None else (), change_limits),
        "dfs.datanode.data.dir": change_volumes,
        **dict.fromkeys(INTERVALS, change_intervals),
        **dict.fromkeys(OUTLIERS, change_outliers),
    }

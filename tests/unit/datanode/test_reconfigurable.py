"""The settings of moves and transfers that a running DataNode can change."""

from __future__ import annotations

from typing import Any, cast

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.data_port import LimitSettings
from hdfsd.base.config.replicas.volumes import DiskBalancerSettings
from hdfsd.datanode.disk_balancer.executor import DiskBalancer
from hdfsd.datanode.reconfigurable import reconfigurable
from hdfsd.datanode.transfer.limits import Limits

CHANGES = {
    "dfs.datanode.balance.max.concurrent.moves": "7",
    "dfs.datanode.data.read.bandwidthPerSec": "1k",
    "dfs.datanode.data.write.bandwidthPerSec": "2k",
    "dfs.datanode.data.transfer.bandwidthPerSec": "3k",
    "dfs.disk.balancer.enabled": "false",
    "dfs.disk.balancer.plan.valid.interval": "500",
}


def test_limits_and_the_disk_balancer_follow_the_configuration() -> None:
    unused = cast(Any, None)
    limits, balancer = Limits(), DiskBalancer(unused, DiskBalancerSettings())
    keys = reconfigurable(unused, unused, unused, limits, balancer)
    for key in CHANGES:
        keys[key](Configuration.defaults().with_overrides(CHANGES))
    assert limits.settings == LimitSettings(
        moves_max=7, read_bytes_per_s=1024, write_bytes_per_s=2048, transfer_bytes_per_s=3072
    )
    assert balancer.settings == DiskBalancerSettings(
        enabled=False, valid_ms=500, valid_text="500ms"
    )

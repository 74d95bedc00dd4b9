"""Data. The time-outs and retries with which a lost machine stops clients for only seconds.

They are part of `site_defaults`, and `hdfsd doctor` recommends them.
docs/users/clients.md gives the reason for each value.
"""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

RECOMMENDED: Mapping[str, str] = MappingProxyType(
    {
        "ipc.client.rpc-timeout.ms": "2000",
        "ipc.client.connect.timeout": "800",
        "ipc.client.connect.max.retries.on.timeouts": "2",
        "dfs.client.failover.sleep.base.millis": "50",
        "dfs.client.failover.sleep.max.millis": "500",
        "dfs.client.failover.max.attempts": "1500",
        "dfs.client.retry.max.attempts": "1500",
        "dfs.client.socket-timeout": "2000",
        "dfs.client.block.write.replace-datanode-on-failure.best-effort": "true",
        "dfs.webhdfs.socket.connect-timeout": "800ms",
        "dfs.http.client.failover.sleep.base.millis": "50",
        "dfs.http.client.failover.sleep.max.millis": "500",
        "dfs.http.client.failover.max.attempts": "1500",
        "hdfsd.ha.standby.hold.timeout": "1500",
        "hdfsd.short-timeouts.ignored": "true",
    }
)

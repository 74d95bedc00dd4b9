"""Data. The settings of every cluster that hdfsd sets up, and how each kind of cluster differs.

`hdfsd init` and local clusters read them here, and add their names, addresses and paths. A test
keeps compose.yaml and the Kubernetes manifests equal to them. In a table of differences, None
leaves a key unset.
"""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.base.config.client_timeouts import RECOMMENDED
from hdfsd.base.config.second_replica import SECOND_REPLICA_KEY
from hdfsd.base.config.silence import DISK_KEY

Differences = Mapping[str, str | None]

PROXY_PROVIDER = "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider"
FENCING_KEY = "dfs.ha.fencing.methods"
SYNC_ON_CLOSE_KEY = "dfs.datanode.synconclose"
EXCLUDE_KEY, EXCLUDE_FILE = "dfs.hosts.exclude", "exclude"
"""Every cluster has this list of DataNodes to decommission. It is created empty, and only the
operator changes it."""

COMMON: Mapping[str, str] = {
    "dfs.ha.automatic-failover.enabled": "true",
    # The JournalNodes refuse the edits of a replaced NameNode, so no other fencing is needed (P2).
    FENCING_KEY: "shell(/bin/true)",
    # This is our default, but Hadoop's DataNodes may use the same files.
    SYNC_ON_CLOSE_KEY: "true",
    # The rule then also holds after a restart, while a NameNode knows only one DataNode.
    SECOND_REPLICA_KEY: "true",
    **RECOMMENDED,
}

_FOR_S3 = {"hadoop.proxyuser.s3.hosts": "*", "hadoop.proxyuser.s3.users": "*"}
"""The rules for S3 gateways in containers, whose addresses change."""

COMPOSE: Differences = {
    **_FOR_S3,
    # Clients on the host reach the published ports by name, but not the containers' addresses.
    "dfs.client.use.datanode.hostname": "true",
}

KUBERNETES: Differences = {
    **_FOR_S3,
    # A Lease replaces ZooKeeper, and a Service follows the active NameNode.
    "hdfsd.ha.kubernetes.enabled": "true",
    "hdfsd.ha.kubernetes.service": "active",
    # The address of a new pod may not resolve to a name yet.
    "dfs.namenode.datanode.registration.ip-hostname-check": "false",
}

LOCAL: Differences = {
    # The short time-outs detect lost machines. On a loaded machine, they would fail healthy calls.
    "ipc.client.rpc-timeout.ms": None,
    "ipc.client.connect.timeout": None,
    "ipc.client.connect.max.retries.on.timeouts": None,
    "dfs.client.socket-timeout": None,
    "dfs.webhdfs.socket.connect-timeout": None,
    # These two only adapt hdfsd to the short time-outs. A test's own time-outs must apply.
    "hdfsd.ha.standby.hold.timeout": None,
    "hdfsd.short-timeouts.ignored": None,
    # All DataNodes share a disk, so they would all leave a pipeline when that disk is busy.
    DISK_KEY: "60s",
    # All DataNodes share a machine, and tests write after killing two of three.
    SECOND_REPLICA_KEY: "false",
    # A test that leaves no working NameNode gets its error within a minute instead of twelve.
    "dfs.client.failover.max.attempts": "100",
    "dfs.http.client.failover.max.attempts": "100",
    "dfs.client.retry.max.attempts": None,
    # nn1 is usually the first active NameNode, so clients find it at once.
    "dfs.client.failover.random.order": "false",
    # Tests wait for starts, failovers, dead DataNodes and repairs, so these take only seconds.
    "ha.health-monitor.check-interval.ms": "500",
    "ha.health-monitor.connect-retry-interval.ms": "100",
    "ha.health-monitor.sleep-after-disconnect.ms": "100",
    "ha.health-monitor.rpc-timeout.ms": "1000",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "1000",
    "dfs.ha.tail-edits.in-progress": "true",
    "dfs.ha.tail-edits.period": "100ms",
    "dfs.namenode.safemode.extension": "0",
    "dfs.heartbeat.interval": "1s",
    "dfs.namenode.heartbeat.recheck-interval": "1000",
    "dfs.namenode.stale.datanode.interval": "3000",
    "dfs.namenode.redundancy.interval.seconds": "1s",
    # Tests make files with many blocks from few bytes.
    "dfs.namenode.fs-limits.min-block-size": "0",
    # The address of a laptop or a container may have no name.
    "dfs.namenode.datanode.registration.ip-hostname-check": "false",
    # In a cluster of three, one connection more than the others makes a DataNode "too busy", and
    # files would get two replicas.
    "dfs.namenode.redundancy.considerLoad": "false",
    # By default, Hadoop requires 1 GiB of free space beyond the size of a block.
    "dfs.datanode.round-robin-volume-choosing-policy.additional-available-space": "0",
}

LOCAL_WITH_ZOOKEEPER: Differences = {
    # Tests wait for the session of a killed controller to end.
    "ha.zookeeper.session-timeout.ms": "4000",
}

LOCAL_WITH_STANDARD_PORTS: Differences = {
    # Clients may know only the port of nn1, so a pause of the container must not cause a failover.
    # A NameNode that has ended is still replaced at once.
    "ha.health-monitor.rpc-timeout.ms": "45000",
}

LOCAL_AND_TEMPORARY: Mapping[str, str] = {
    # The directory is deleted after the test, and each close would sync one disk three times.
    SYNC_ON_CLOSE_KEY: "false",
}

EXCLUSION_MS = 500
LOCAL_WITH_FAULTS: Mapping[str, str] = {
    # Clients would avoid a healed DataNode for ten minutes, and in a small cluster their files
    # would soon get only one replica.
    "dfs.client.write.exclude.nodes.cache.expiry.interval.millis": str(EXCLUSION_MS),
}


def differences_of_init(datanodes: int) -> Differences:
    """Returns the differences of a cluster from `hdfsd init`, which may have too few DataNodes for
    three replicas, or even for two."""
    return {
        "fs.trash.interval": "1440",
        "hdfs.audit.logger": "INFO,RFAAUDIT",
        # The log then takes at most 1 GiB, because it may share its disk with the namespace.
        "hdfs.audit.log.maxbackupindex": "3",
        "dfs.replication": str(datanodes) if datanodes < 3 else None,
        SECOND_REPLICA_KEY: "true" if datanodes > 1 else None,
    }


def settings_with(*differences: Differences) -> dict[str, str]:
    """Returns the common settings with these differences, of which the later ones win."""
    merged = {key: value for table in (COMMON, *differences) for key, value in table.items()}
    return {key: value for key, value in merged.items() if value is not None}


def is_core_key(key: str) -> bool:
    """Returns whether a key belongs in core-site.xml instead of hdfs-site.xml."""
    return key.startswith(("fs.", "ha.", "hadoop.", "io.", "ipc.", "net."))

"""Data. Settings of the block manager; the defaults are those of hdfs-default.xml."""

from __future__ import annotations

from dataclasses import dataclass, field

from hdfsd.config.placement import PlacementPolicy


@dataclass(slots=True)
class BlockSettings:
    """The settings of the block manager, named after the keys of hdfs-default.xml. Times are in
    milliseconds.

    All parts of the block manager share one instance, so a change applies at once.
    """

    replication_min: int = 1
    """dfs.namenode.replication.min: finalized replicas that complete a block."""
    maintenance_min: int = 1
    """dfs.namenode.maintenance.replication.min"""
    heartbeat_interval_ms: int = 3_000
    heartbeats_tolerated: int = 4
    """dfs.namenode.tolerate.heartbeat.multiplier: a node that misses more heartbeats is silent, and
    its replicas prove nothing."""
    heartbeat_recheck_ms: int = 300_000
    """dfs.namenode.heartbeat.recheck-interval: a node is dead after twice this + 10 heartbeats."""
    stale_interval_ms: int = 30_000
    avoid_stale_for_read: bool = False
    avoid_slow_for_read: bool = False
    read_considers_load: bool = False
    read_considers_storage_type: bool = False
    avoid_stale_for_write: bool = False
    consider_load: bool = True
    load_factor: float = 2.0
    """dfs.namenode.redundancy.considerLoad.factor: a node with more connections than this many
    times the average gets no new replicas."""
    streams_max: int = 2
    streams_hard_max: int = 4
    default_replication: int = 3
    """dfs.replication: this many other replicas are enough for a DataNode to leave."""
    decommission_interval_ms: int = 30_000
    work_multiplier: int = 2
    """dfs.namenode.replication.work.multiplier.per.iteration: blocks per live node and round."""
    redundancy_interval_ms: int = 3_000
    site_limits: frozenset[str] = frozenset()
    """The names of the limits of repairs that the site has set. The others bind only rounds."""
    restart_ms: int = 30_000
    """dfs.client.datanode-restart.timeout: how long writers wait for a DataNode's restart."""
    pending_timeout_ms: int = 300_000
    invalidate_limit: int = 1_000
    report_leases_max: int = 6
    """dfs.namenode.max.full.block.report.leases: 0 for no limit."""
    report_lease_ms: int = 300_000
    committed_allowed: int = 0
    """dfs.namenode.file.close.num-committed-allowed: number of blocks at the end of a file that may
    lack their minimal replicas when it is closed."""
    finds_slow_nodes: bool = False
    """dfs.datanode.peer.stats.enabled."""
    finds_slow_disks: bool = False
    """Whether dfs.datanode.fileio.profiling.sampling.percentage is above 0."""
    outlier_report_ms: int = 1_800_000
    slow_reported_max: int = 5
    """dfs.datanode.max.nodes.to.report: for the beans."""
    safemode_threshold: float = 0.999
    safemode_datanodes_min: int = 0
    safemode_extension_ms: int = 30_000
    safemode_replication_min: int | None = None
    """dfs.namenode.safemode.replication.min: the same as `replication_min` when None."""
    placement: PlacementPolicy = field(default_factory=PlacementPolicy)
    ec_placement: PlacementPolicy = field(
        default_factory=lambda: PlacementPolicy(spreads_racks=True)
    )
    """dfs.block.placement.ec.classname: the placement of the units of block groups."""
    queue_threshold: float | None = None
    """dfs.namenode.replqueue.threshold-pct: with None, the queues fill when safe mode ends."""
    deletion_delay_ms: int = 0
    """dfs.namenode.startup.delay.block.deletion.sec"""
    excess_timeout_ms: int | None = None
    """dfs.namenode.excess.redundancy.timeout-sec, or None if it is not set."""
    excess_checks_max: int | None = None
    """dfs.namenode.excess.redundancy.timeout.check.limit, or None if it is not set."""
    suspect_after_ms: int = 1_500
    """hdfsd.datanode.suspect.timeout: with 0, no DataNode is suspected."""
    suspects_early: bool = True
    """Whether a DataNode may be suspected before it is stale."""
    writers_continue: bool = False
    """Whether the site's Java clients continue when they get no replacement for a DataNode."""
    avoid_suspects_for_read: bool = True
    avoid_suspects_for_write: bool = True

    @property
    def safe_replication(self) -> int:
        if self.safemode_replication_min is None:
            return self.replication_min
        return self.safemode_replication_min

    @property
    def silent_after_ms(self) -> int:
        return self.heartbeats_tolerated * self.heartbeat_interval_ms

    @property
    def recovery_timeout_ms(self) -> int:
        """The time until a block recovery is tried again (BlockManager.getBlockRecoveryTimeout)."""
        return 30 * self.heartbeat_interval_ms

    @property
    def dead_after_ms(self) -> int:
        """The time without a heartbeat after which a node is dead
        (DatanodeManager.heartbeatExpireInterval)."""
        return 2 * self.heartbeat_recheck_ms + 10 * self.heartbeat_interval_ms

"""Data. The settings that the package `blocks` obeys."""

from __future__ import annotations

from dataclasses import dataclass, field, fields

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import default_of, is_set, keyed_values, setting
from hdfsd.base.config.replicas.outliers import OutlierSettings
from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.base.config.second_replica import MIN_REPLICATION_KEY, requires_second_replica
from hdfsd.base.config.silence import SUSPECT_KEY, suspect_after_ms, suspects_early
from hdfsd.base.config.sizes import ORDINARY, Sizes

REPAIR_LIMITS = ("streams_max", "streams_hard_max", "work_multiplier", "decommission_interval_ms")
"""The settings whose defaults do not bind the repairs between two rounds (blocks.pacing)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SafemodeSettings:
    threshold: float = setting("dfs.namenode.safemode.threshold-pct")
    """The share of blocks that need `replication_min` replicas. Above 1, safe mode stays on."""
    datanodes_min: int = setting("dfs.namenode.safemode.min.datanodes")
    extension_ms: int = setting("dfs.namenode.safemode.extension")
    may_end_early: bool = False
    """Whether the extension ends when waiting can gain nothing. It does unless a site sets it."""
    replication_min: int | None = None
    """With None, `BlockSettings.replication_min` applies."""
    recheck_interval_ms: int = setting("dfs.namenode.safemode.recheck.interval")
    queue_threshold: float | None = setting("dfs.namenode.replqueue.threshold-pct", unset=None)
    """With None, the queues of repairs are filled when safe mode ends."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> SafemodeSettings:
        return cls(
            may_end_early=not is_set(conf, "dfs.namenode.safemode.extension"),
            replication_min=conf.get_int(
                "dfs.namenode.safemode.replication.min",
                conf.get_int("dfs.namenode.replication.min"),
            ),
            **keyed_values(cls, conf),
        )


@dataclass(slots=True)
class BlockSettings:
    """The settings of the block manager. All its parts share one instance, so a change applies at
    once."""

    replication_min: int = setting("dfs.namenode.replication.min")
    """The number of finalized replicas that complete a block."""
    maintenance_min: int = setting("dfs.namenode.maintenance.replication.min")
    heartbeat_interval_ms: int = setting("dfs.heartbeat.interval")
    heartbeats_tolerated: int = setting("dfs.namenode.tolerate.heartbeat.multiplier")
    """A DataNode that misses more heartbeats than this is silent, and its surplus replicas are
    deleted first."""
    heartbeat_recheck_ms: int = setting("dfs.namenode.heartbeat.recheck-interval")
    stale_interval_ms: int = setting("dfs.namenode.stale.datanode.interval")
    stale_heartbeats_min: int = setting("dfs.namenode.stale.datanode.minimum.interval")
    avoid_stale_for_read: bool = setting("dfs.namenode.avoid.read.stale.datanode")
    avoid_slow_for_read: bool = setting("dfs.namenode.avoid.read.slow.datanode")
    read_considers_load: bool = setting("dfs.namenode.read.considerLoad")
    read_considers_storage_type: bool = setting("dfs.namenode.read.considerStorageType")
    read_order_is_random: bool = setting("dfs.namenode.random.node.order.enabled")
    avoid_stale_for_write: bool = setting("dfs.namenode.avoid.write.stale.datanode")
    suspect_after_ms: int = default_of(SUSPECT_KEY)
    """The silence after which a DataNode is suspected. With 0, none is."""
    suspects_early: bool = True
    """Whether a DataNode may be suspected before it is stale."""
    writers_continue: bool = setting(
        "dfs.client.block.write.replace-datanode-on-failure.best-effort", optional=True
    )
    """Whether the site's Java clients continue when they get no replacement for a DataNode."""
    sizes: Sizes = field(default=ORDINARY, kw_only=True)
    requires_second_replica: bool | None = field(default=None, kw_only=True)
    avoid_suspects_for_read: bool = setting("dfs.namenode.avoid.read.stale.datanode", unset=True)
    avoid_suspects_for_write: bool = setting("dfs.namenode.avoid.write.stale.datanode", unset=True)
    redundancy_interval_ms: int = setting("dfs.namenode.redundancy.interval.seconds")
    decommission_interval_ms: int = setting("dfs.namenode.decommission.interval")
    default_replication: int = setting("dfs.replication")
    """A block with this many live replicas elsewhere does not delay a decommission, even if its
    file asks for more."""
    streams_max: int = setting("dfs.namenode.replication.max-streams")
    streams_hard_max: int = setting("dfs.namenode.replication.max-streams-hard-limit")
    work_multiplier: int = setting("dfs.namenode.replication.work.multiplier.per.iteration")
    restart_ms: int = setting("dfs.client.datanode-restart.timeout")
    """How long writers wait for a DataNode's restart."""
    pending_timeout_ms: int = setting("dfs.namenode.reconstruction.pending.timeout-sec")
    committed_allowed: int = setting("dfs.namenode.file.close.num-committed-allowed")
    """The number of blocks at the end of a file that may lack their minimum of replicas when it is
    closed."""
    invalidate_limit: int = setting("dfs.block.invalidate.limit")
    consider_load: bool = setting("dfs.namenode.redundancy.considerLoad")
    load_factor: float = setting("dfs.namenode.redundancy.considerLoad.factor")
    """A DataNode with more connections than this many times the average gets no new replicas."""
    report_leases_max: int = setting("dfs.namenode.max.full.block.report.leases")
    report_lease_ms: int = setting("dfs.namenode.full.block.report.lease.length.ms")
    slow_reported_max: int = setting("dfs.datanode.max.nodes.to.report")
    placement: PlacementPolicy = PlacementPolicy()  # noqa: RUF009 (it is frozen)
    ec_placement: PlacementPolicy = PlacementPolicy(spreads_racks=True)  # noqa: RUF009
    safemode: SafemodeSettings = SafemodeSettings()
    outliers: OutlierSettings = OutlierSettings()  # noqa: RUF009
    deletion_delay_ms: int = setting("dfs.namenode.startup.delay.block.deletion.sec", optional=True)
    excess_timeout_ms: int | None = setting(
        "dfs.namenode.excess.redundancy.timeout-sec", unset=None
    )
    excess_checks_max: int | None = setting(
        "dfs.namenode.excess.redundancy.timeout.check.limit", unset=None
    )
    site_limits: frozenset[str] = frozenset()
    """The names of those fields of REPAIR_LIMITS whose keys the site has set."""

    @property
    def safe_replication(self) -> int:
        if self.safemode.replication_min is None:
            return self.replication_min
        return self.safemode.replication_min

    @property
    def silent_after_ms(self) -> int:
        return self.heartbeats_tolerated * self.heartbeat_interval_ms

    @property
    def return_ms(self) -> int:
        """The time for which writers wait for a DataNode that has fallen silent."""
        return 2 * self.restart_ms

    @property
    def recovery_timeout_ms(self) -> int:
        """The time until a block recovery is tried again (BlockManager.getBlockRecoveryTimeout)."""
        return 30 * self.heartbeat_interval_ms

    @property
    def dead_after_ms(self) -> int:
        """The time without a heartbeat after which a node is dead
        (DatanodeManager.heartbeatExpireInterval)."""
        return 2 * self.heartbeat_recheck_ms + 10 * self.heartbeat_interval_ms

    @classmethod
    def from_configuration(cls, conf: Configuration) -> BlockSettings:
        settings = cls(
            **keyed_values(cls, conf),
            safemode=SafemodeSettings.from_configuration(conf),
            outliers=OutlierSettings.from_configuration(conf),
            suspects_early=suspects_early(conf),
            requires_second_replica=requires_second_replica(conf),
            suspect_after_ms=suspect_after_ms(conf),
            placement=PlacementPolicy.from_configuration(conf),
            ec_placement=PlacementPolicy.from_configuration(conf, striped=True),
            site_limits=frozenset(
                item.name
                for item in fields(cls)
                if item.name in REPAIR_LIMITS and is_set(conf, item.metadata["key"])
            ),
        )
        heartbeats_ms = settings.stale_heartbeats_min * settings.heartbeat_interval_ms
        settings.stale_interval_ms = max(settings.stale_interval_ms, heartbeats_ms)
        if settings.requires_second_replica is not False:
            settings.writers_continue |= (conf.get(MIN_REPLICATION_KEY) or "").strip() in ("1", "2")
        return settings

"""Data. The settings of a NameNode in the form that lower packages expect."""

from __future__ import annotations

from hdfsd.blocks.settings import BlockSettings
from hdfsd.config.settings.all import NameNodeSettings
from hdfsd.namespace.state.inode import Limits, Permission
from hdfsd.namespace.state.tree import Namespace
from hdfsd.wire.storage_policies import POLICY_BY_NAME

ROOT_MODE = 0o755


def new_namespace(settings: NameNodeSettings, superuser: str, now_ms: int) -> Namespace:
    """Creates an empty namespace whose root is owned by the superuser as after a format."""
    root = Permission(superuser, settings.supergroup, ROOT_MODE)
    return Namespace(namespace_limits(settings), root, now_ms)


def namespace_limits(settings: NameNodeSettings) -> Limits:
    limits = settings.limits
    return Limits(
        component_length_max=limits.component_length_max,
        directory_items_max=limits.directory_items_max,
        blocks_per_file_max=limits.blocks_per_file_max,
        block_size_min=limits.block_size_min,
        xattrs_per_inode_max=limits.xattrs_per_inode_max,
        xattr_size_max=limits.xattr_size_max,
        replication_min=settings.replication.replication_min,
        committed_allowed=settings.replication.committed_allowed,
        replication_max=settings.replication.replication_max,
        access_time_precision_ms=settings.access_time_precision_ms,
        acls_enabled=settings.acls_enabled,
        xattrs_enabled=settings.xattrs_enabled,
        storage_policies_enabled=settings.policies.enabled,
        default_policy_id=POLICY_BY_NAME[settings.policies.default_policy].policy_id,
        policies_superuser_only=settings.policies.superuser_only,
        type_quotas_enabled=settings.policies.type_quotas_enabled,
        has_satisfier=settings.policies.has_satisfier,
        satisfier_paths_max=settings.policies.satisfier_paths_max,
        list_limit=limits.list_limit,
        batched_paths_max=limits.batched_paths_max,
        summary_step=limits.summary_step,
        deletion_step=limits.deletion_step,
        snapshots_per_directory_max=limits.snapshots_per_directory_max,
        snapshots_max=limits.snapshots_max,
        snapshot_diff_page_max=limits.snapshot_diff_page_max,
        corrupt_files_max=limits.corrupt_files_max,
        supergroup=settings.supergroup,
        protected_directories=limits.protected_directories,
        protected_subdirectories=limits.protected_subdirectories,
        inodes_max=limits.inodes_max,
        open_files_max=limits.open_files_max,
        posix_acl_inheritance=limits.posix_acl_inheritance,
        owners_set_quotas=limits.owners_set_quotas,
        summary_checks_first=limits.summary_checks_first,
        capture_open_files=limits.capture_open_files,
        skip_access_times=limits.skip_access_times,
        replays_like_hadoop=limits.replays_like_hadoop,
        diff_of_descendants=limits.diff_of_descendants,
        default_ec_policy=limits.default_ec_policy,
        ec_cell_bytes_max=limits.ec_cell_bytes_max,
        user_ec_policies_allowed=limits.user_ec_policies_allowed,
        lease_soft_limit_ms=settings.lease.soft_limit_ms,
        lease_hard_limit_ms=settings.lease.hard_limit_ms,
    )


def block_settings(settings: NameNodeSettings) -> BlockSettings:
    replication, safemode = settings.replication, settings.safemode
    return BlockSettings(
        replication_min=replication.replication_min,
        maintenance_min=replication.maintenance_min,
        heartbeat_interval_ms=replication.heartbeat_interval_ms,
        heartbeats_tolerated=replication.heartbeats_tolerated,
        heartbeat_recheck_ms=replication.heartbeat_recheck_ms,
        stale_interval_ms=max(
            replication.stale_interval_ms,
            replication.stale_heartbeats_min * replication.heartbeat_interval_ms,
        ),
        placement=replication.placement,
        ec_placement=replication.ec_placement,
        avoid_stale_for_read=replication.avoid_stale_for_read,
        avoid_slow_for_read=replication.avoid_slow_for_read,
        read_considers_load=replication.read_considers_load,
        read_considers_storage_type=replication.read_considers_storage_type,
        avoid_stale_for_write=replication.avoid_stale_for_write,
        suspects_early=replication.suspects_early,
        writers_continue=replication.writers_continue,
        suspect_after_ms=replication.suspect_after_ms,
        avoid_suspects_for_read=replication.avoid_suspects_for_read,
        avoid_suspects_for_write=replication.avoid_suspects_for_write,
        consider_load=replication.consider_load,
        load_factor=replication.load_factor,
        streams_max=replication.streams_max,
        streams_hard_max=replication.streams_hard_max,
        default_replication=settings.server_defaults.replication,
        decommission_interval_ms=replication.decommission_interval_ms,
        work_multiplier=replication.work_multiplier,
        redundancy_interval_ms=replication.redundancy_interval_ms,
        site_limits=replication.site_limits,
        restart_ms=replication.restart_ms,
        pending_timeout_ms=replication.pending_timeout_ms,
        committed_allowed=replication.committed_allowed,
        invalidate_limit=replication.invalidate_limit,
        report_leases_max=replication.report_leases_max,
        report_lease_ms=replication.report_lease_ms,
        finds_slow_nodes=settings.outliers.finds_slow_nodes,
        finds_slow_disks=settings.outliers.disk_percentage > 0,
        outlier_report_ms=settings.outliers.report_ms,
        slow_reported_max=replication.slow_reported_max,
        safemode_threshold=safemode.threshold,
        safemode_datanodes_min=safemode.datanodes_min,
        safemode_extension_ms=safemode.extension_ms,
        safemode_replication_min=safemode.replication_min,
        queue_threshold=safemode.queue_threshold,
        deletion_delay_ms=replication.deletion_delay_ms,
        excess_timeout_ms=replication.excess_timeout_ms,
        excess_checks_max=replication.excess_checks_max,
    )

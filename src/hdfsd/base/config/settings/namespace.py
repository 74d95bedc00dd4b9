"""Data. The settings that the package `namespace` obeys."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import default_of, keyed_values, protected_directories, setting
from hdfsd.base.config.replicas.storage_policies import PolicySettings
from hdfsd.base.config.sizes import ORDINARY, Sizes

EC_POLICY_KEY = "dfs.namenode.ec.system.default.policy"
PLAIN_RULES_KEY = "hdfsd.namenode.plain-rules"
LEASE_SOFT_LIMIT_MS = 60_000
"""The soft limit of a lease, which is fixed in Hadoop too
(HdfsConstants.LEASE_SOFTLIMIT_PERIOD)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseSettings:
    soft_limit_ms: int = LEASE_SOFT_LIMIT_MS
    hard_limit_ms: int = setting("dfs.namenode.lease-hard-limit-sec")
    recheck_ms: int = setting("dfs.namenode.lease-recheck-interval-ms")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> LeaseSettings:
        return cls(**keyed_values(cls, conf))


@dataclass(frozen=True, slots=True)
class Limits:
    """The limits and switches of the namespace."""

    component_length_max: int = setting("dfs.namenode.fs-limits.max-component-length")
    directory_items_max: int = setting("dfs.namenode.fs-limits.max-directory-items")
    blocks_per_file_max: int = setting("dfs.namenode.fs-limits.max-blocks-per-file")
    block_size_min: int = setting("dfs.namenode.fs-limits.min-block-size")
    xattrs_per_inode_max: int = setting("dfs.namenode.fs-limits.max-xattrs-per-inode")
    xattr_size_max: int = setting("dfs.namenode.fs-limits.max-xattr-size")
    replication_min: int = setting("dfs.namenode.replication.min")
    committed_allowed: int = setting("dfs.namenode.file.close.num-committed-allowed")
    replication_max: int = setting("dfs.replication.max")
    access_time_precision_ms: int = setting("dfs.namenode.accesstime.precision")
    acls_enabled: bool = setting("dfs.namenode.acls.enabled")
    xattrs_enabled: bool = setting("dfs.namenode.xattrs.enabled")
    supergroup: str = setting("dfs.permissions.superusergroup")
    lease: LeaseSettings = LeaseSettings()
    policies: PolicySettings = PolicySettings()  # noqa: RUF009 (it is frozen)
    list_limit: int = setting("dfs.ls.limit")
    batched_paths_max: int = setting("dfs.batched.ls.limit")
    summary_step: int = setting("dfs.content-summary.limit")
    deletion_step: int = setting("dfs.namenode.block.deletion.increment")
    snapshots_per_directory_max: int = setting("dfs.namenode.snapshot.max.limit")
    snapshots_max: int = setting("dfs.namenode.snapshot.filesystem.limit")
    snapshot_diff_page_max: int = setting("dfs.namenode.snapshotdiff.listing.limit")
    corrupt_files_max: int = setting("dfs.namenode.max-corrupt-file-blocks-returned")
    protected_directories: tuple[str, ...] = ()
    protected_subdirectories: bool = setting("dfs.protected.subdirectories.enable")
    inodes_max: int = setting("dfs.namenode.max.objects", optional=True)
    open_files_max: int = setting("dfs.namenode.list.openfiles.num.responses", optional=True)
    posix_acl_inheritance: bool = setting(
        "dfs.namenode.posix.acl.inheritance.enabled", optional=True
    )
    owners_set_quotas: bool = setting("dfs.permissions.allow.owner.set.quota", optional=True)
    summary_checks_first: bool = setting("dfs.permissions.ContentSummary.subAccess", optional=True)
    capture_open_files: bool = setting("dfs.namenode.snapshot.capture.openfiles", optional=True)
    skip_access_times: bool = setting(
        "dfs.namenode.snapshot.skip.capture.accesstime-only-change", optional=True
    )
    replays_like_hadoop: bool = setting("hdfsd.namenode.snapshot.replay-like-hadoop", optional=True)
    diff_of_descendants: bool = setting(
        "dfs.namenode.snapshotdiff.allow.snap-root-descendant", optional=True
    )
    default_ec_policy: str = default_of(EC_POLICY_KEY)
    ec_cell_bytes_max: int = setting("dfs.namenode.ec.policies.max.cellsize", optional=True)
    user_ec_policies_allowed: bool = setting(
        "dfs.namenode.ec.userdefined.policy.allowed", optional=True
    )
    sizes: Sizes = ORDINARY

    @classmethod
    def from_configuration(cls, conf: Configuration) -> Limits:
        return cls(
            lease=LeaseSettings.from_configuration(conf),
            policies=PolicySettings.from_configuration(conf),
            protected_directories=protected_directories(conf),
            default_ec_policy=default_ec_policy(conf),
            **keyed_values(cls, conf),
        )


def sizes_for(*, plain_rules: bool) -> Sizes:
    return ORDINARY.without_batches() if plain_rules else ORDINARY


def default_ec_policy(conf: Configuration) -> str:
    """Reads the name of the default erasure coding policy in any letter case. An unknown name does
    not stop the NameNode; it fails the calls that need the default."""
    name = (conf.get(EC_POLICY_KEY) or "").strip().upper()
    return f"{name[:-1]}k" if name.endswith("K") else name

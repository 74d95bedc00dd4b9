"""Data. Records, kinds and limits of inodes. The columns are in `tree`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, NamedTuple

from hdfsd.base.ids import Block, InodeId
from hdfsd.editlog.ops import AclEntry, XAttr
from hdfsd.namespace.state.retained import DEFAULT_EC_POLICY
from hdfsd.namespace.state.storage_policy import HOT_ID, STORAGE_TYPE_COUNT

ROOT: Final = 0
"""The root's row."""
NO_ROW: Final = -1

FREE: Final = 0
FILE: Final = 1
DIRECTORY: Final = 2
SYMLINK: Final = 3
"""Kinds of rows: INodeSection.INode.Type of the image, and 0 for a free row."""

BATCH_ROWS: Final = 1 << 13
"""The number of rows that numpy handles at once. Larger batches miss the processor's cache and need
new pages."""
COLUMNS_FROM: Final = 10_000
"""The number of inodes from which importing numpy pays off for work on all of them."""

QUOTA_DONT_SET = 2**63 - 1
"""The value that leaves a quota as it is (HdfsConstants.QUOTA_DONT_SET, Long.MAX_VALUE). It is also
the root's name quota."""
QUOTA_RESET = -1
"""The value for no quota (HdfsConstants.QUOTA_RESET)."""


class Permission(NamedTuple):
    """The owner, group and mode of an inode. Permissions are interned, and an inode holds an index.
    `mode` includes the sticky bit 0o1000."""

    user: str
    group: str
    mode: int


class FileLayout(NamedTuple):
    """The replication, block size and policies of a file. Layouts are interned, as most files share
    one. `replication` is 1 for striped files, as in their statuses and edits."""

    replication: int
    block_size: int
    storage_policy_id: int
    """The storage policy, or 0 to inherit it from the nearest directory that has one."""
    ec_policy_id: int
    """The erasure coding policy of a striped file; 0 for a replicated file."""


class Quotas(NamedTuple):
    """The quotas of a directory, where -1 means no quota. `types` is indexed by the edit log's
    StorageType."""

    namespace: int
    space: int
    types: tuple[int, ...]

    @property
    def is_any(self) -> bool:
        return self.namespace >= 0 or self.space >= 0 or self.is_by_type

    @property
    def is_by_type(self) -> bool:
        return max(self.types) >= 0


NO_QUOTAS = Quotas(QUOTA_RESET, QUOTA_RESET, (QUOTA_RESET,) * STORAGE_TYPE_COUNT)


class FileRow(NamedTuple):
    """A file as it is saved to an image and loaded from it. `permission` and `layout` are indexes
    into `Namespace.permissions` and `Namespace.layouts`."""

    inode_id: InodeId
    name: bytes
    permission: int
    layout: int
    mtime_ms: int
    atime_ms: int
    blocks: tuple[Block, ...]
    acl: tuple[AclEntry, ...]
    xattrs: tuple[XAttr, ...]
    writer: tuple[str, str] | None
    """The client's name and machine while the file is open for writing."""


class DirectoryRow(NamedTuple):
    """A directory as in an image, without its children."""

    inode_id: InodeId
    name: bytes
    """The name, which is empty for the root."""
    permission: int
    mtime_ms: int
    acl: tuple[AclEntry, ...]
    xattrs: tuple[XAttr, ...]
    namespace_quota: int
    space_quota: int
    """A quota of -1 means that there is none."""
    type_quotas: tuple[tuple[int, int], ...]
    """Pairs of the edit log's StorageType ordinal and a quota in bytes."""


class SymlinkRow(NamedTuple):
    inode_id: InodeId
    name: bytes
    permission: int
    mtime_ms: int
    atime_ms: int
    target: bytes


@dataclass(frozen=True, slots=True)
class Limits:
    """Limits and switches of the namespace, from hdfs-site.xml (key in the comment)."""

    component_length_max: int = 255  # dfs.namenode.fs-limits.max-component-length, 0 = none
    directory_items_max: int = 1024 * 1024  # dfs.namenode.fs-limits.max-directory-items
    blocks_per_file_max: int = 10_000  # dfs.namenode.fs-limits.max-blocks-per-file
    block_size_min: int = 1024 * 1024  # dfs.namenode.fs-limits.min-block-size
    xattrs_per_inode_max: int = 32  # dfs.namenode.fs-limits.max-xattrs-per-inode
    xattr_size_max: int = 16_384  # dfs.namenode.fs-limits.max-xattr-size
    replication_min: int = 1  # dfs.namenode.replication.min
    committed_allowed: int = 0  # dfs.namenode.file.close.num-committed-allowed
    replication_max: int = 512  # dfs.replication.max
    inodes_max: int = 0  # dfs.namenode.max.objects, 0 = none
    access_time_precision_ms: int = 3_600_000  # dfs.namenode.accesstime.precision
    acls_enabled: bool = True  # dfs.namenode.acls.enabled
    posix_acl_inheritance: bool = True  # dfs.namenode.posix.acl.inheritance.enabled
    xattrs_enabled: bool = True  # dfs.namenode.xattrs.enabled
    storage_policies_enabled: bool = True  # dfs.storage.policy.enabled
    type_quotas_enabled: bool = True  # dfs.quota.by.storage.type.enabled
    list_limit: int = 1000  # dfs.ls.limit
    batched_paths_max: int = 100  # dfs.batched.ls.limit
    summary_step: int = 5000  # dfs.content-summary.limit, 0 = all in one
    deletion_step: int = 1000  # dfs.namenode.block.deletion.increment
    snapshots_per_directory_max: int = 65_536  # dfs.namenode.snapshot.max.limit
    snapshots_max: int = 65_536  # dfs.namenode.snapshot.filesystem.limit
    snapshot_diff_page_max: int = 1000  # dfs.namenode.snapshotdiff.listing.limit
    corrupt_files_max: int = 100  # dfs.namenode.max-corrupt-file-blocks-returned
    supergroup: str = "supergroup"  # dfs.permissions.superusergroup
    protected_directories: tuple[str, ...] = ()  # fs.protected.directories, sorted
    protected_subdirectories: bool = False  # dfs.protected.subdirectories.enable
    lease_soft_limit_ms: int = 60_000  # HdfsConstants.LEASE_SOFTLIMIT_PERIOD
    lease_hard_limit_ms: int = 1_200_000  # dfs.namenode.lease-hard-limit-sec
    open_files_max: int = 1000  # dfs.namenode.list.openfiles.num.responses
    owners_set_quotas: bool = False  # dfs.permissions.allow.owner.set.quota
    summary_checks_first: bool = False  # dfs.permissions.ContentSummary.subAccess
    capture_open_files: bool | None = None
    """dfs.namenode.snapshot.capture.openfiles. With None, an open file keeps its length as with
    True, but is copied only at its next change."""
    skip_access_times: bool = False  # dfs.namenode.snapshot.skip.capture.accesstime-only-change
    replays_like_hadoop: bool = False  # hdfsd.namenode.snapshot.replay-like-hadoop
    diff_of_descendants: bool = True  # dfs.namenode.snapshotdiff.allow.snap-root-descendant
    default_policy_id: int = HOT_ID  # dfs.storage.default.policy
    policies_superuser_only: bool = False  # dfs.storage.policy.permissions.superuser-only
    has_satisfier: bool = False  # dfs.storage.policy.satisfier.mode
    satisfier_paths_max: int = 10_000  # dfs.storage.policy.satisfier.max.outstanding.paths
    default_ec_policy: str = DEFAULT_EC_POLICY  # dfs.namenode.ec.system.default.policy
    ec_cell_bytes_max: int = 4 << 20  # dfs.namenode.ec.policies.max.cellsize
    user_ec_policies_allowed: bool = True  # dfs.namenode.ec.userdefined.policy.allowed

"""Data. Records, kinds and limits of inodes. The columns are in `tree`."""

from __future__ import annotations

from typing import Final, NamedTuple

from hdfsd.base.ids import Block, InodeId
from hdfsd.journal.editlog.ops import XATTR_RAW, AclEntry, XAttr
from hdfsd.namenode.namespace.state.tables.storage_policy import STORAGE_TYPE_COUNT

ROOT: Final = 0
"""The root's row."""
NO_ROW: Final = -1

FREE: Final = 0
FILE: Final = 1
DIRECTORY: Final = 2
SYMLINK: Final = 3
"""Kinds of rows: INodeSection.INode.Type of the image, and 0 for a free row."""

KEY_XATTR: Final = "hdfs.crypto.file.encryption.info"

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


def packed_xattrs(xattrs: tuple[XAttr, ...]) -> tuple[XAttr, ...] | bytes:
    """Returns the form in which a row keeps its xattrs. Every file in an encryption zone has a
    key, so a key without other xattrs is kept as its value alone, in half the memory."""
    if len(xattrs) == 1 and xattrs[0].name == KEY_XATTR and xattrs[0].namespace == XATTR_RAW:
        return xattrs[0].value or xattrs
    return xattrs


def unpacked_xattrs(packed: tuple[XAttr, ...] | bytes) -> tuple[XAttr, ...]:
    return (XAttr(XATTR_RAW, KEY_XATTR, packed),) if isinstance(packed, bytes) else packed

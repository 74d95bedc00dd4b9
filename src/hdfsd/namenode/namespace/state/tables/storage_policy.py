"""Data. The storage types as the edit log and quotas number them, and the xattrs that hold storage
policies. The policies themselves are in wire.storage_policies."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.journal.editlog.ops import XATTR_SYSTEM, XATTR_USER, XAttr
from hdfsd.protocol.wire import storage_policies

RAM_DISK, SSD, DISK, ARCHIVE, PROVIDED, NVDIMM = range(6)
"""Ordinals of Hadoop's StorageType, as in the edit log."""
STORAGE_TYPE_NAMES = ("RAM_DISK", "SSD", "DISK", "ARCHIVE", "PROVIDED", "NVDIMM")
ORDINAL_OF_TYPE = {
    number: STORAGE_TYPE_NAMES.index(name) for number, name in storage_policies.TYPE_NAMES.items()
}
"""The ordinal for each number of StorageTypeProto, which policies and messages use."""
TYPE_OF_ORDINAL = {ordinal: number for number, ordinal in ORDINAL_OF_TYPE.items()}
STORAGE_TYPE_COUNT = len(STORAGE_TYPE_NAMES)
QUOTA_STORAGE_TYPES = (SSD, DISK, ARCHIVE, PROVIDED, NVDIMM)
"""The storage types that can have a quota: all but the transient one
(StorageType.getTypesSupportingQuota)."""

POLICY_XATTR = "hsm.block.storage.policy.id"
"""The name of the one-byte system xattr that holds a directory's policy
(BlockStoragePolicySuite.STORAGE_POLICY_XATTR_NAME)."""
SATISFY_XATTR = storage_policies.SATISFY_XATTR


PROVIDED_ID = 1
HOT_ID = 7
LAZY_PERSIST_ID = 15
UNSPECIFIED_ID = 0
STRIPING_POLICY_IDS = frozenset(
    p.policy_id for p in storage_policies.POLICIES if p.name in ("HOT", "COLD", "ALL_SSD")
)
"""The policies that apply to striped files. For those, any other one counts as unset."""


def policy_of_xattrs(xattrs: Sequence[XAttr]) -> int:
    """Returns the policy id in a directory's xattrs, or 0 if they have none."""
    for attribute in xattrs:
        if attribute.namespace == XATTR_SYSTEM and attribute.name == POLICY_XATTR:
            return attribute.value[0] if attribute.value else UNSPECIFIED_ID
    return UNSPECIFIED_ID


def with_policy(xattrs: Sequence[XAttr], policy_id: int) -> tuple[XAttr, ...]:
    """Returns the xattrs of a directory after its policy was set (0 unsets it)."""
    rest = tuple(a for a in xattrs if not (a.namespace == XATTR_SYSTEM and a.name == POLICY_XATTR))
    if policy_id == UNSPECIFIED_ID:
        return rest
    return (*rest, XAttr(XATTR_SYSTEM, POLICY_XATTR, bytes((policy_id,))))


def asks_satisfier(xattrs: Sequence[XAttr]) -> bool:
    return any(a.name == SATISFY_XATTR and a.namespace == XATTR_USER for a in xattrs)

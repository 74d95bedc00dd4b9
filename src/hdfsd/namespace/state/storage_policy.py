"""Data. The policies of wire.storage_policies with the storage types numbered as in the edit log
and in quotas, and the xattrs that belong to policies."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.editlog.ops import XATTR_SYSTEM, XATTR_USER, XAttr
from hdfsd.wire import storage_policies

RAM_DISK, SSD, DISK, ARCHIVE, PROVIDED, NVDIMM = range(6)
"""Ordinals of Hadoop's StorageType, as in the edit log."""
STORAGE_TYPE_NAMES = ("RAM_DISK", "SSD", "DISK", "ARCHIVE", "PROVIDED", "NVDIMM")
STORAGE_TYPE_COUNT = len(STORAGE_TYPE_NAMES)
QUOTA_STORAGE_TYPES = (SSD, DISK, ARCHIVE, PROVIDED, NVDIMM)
"""The storage types that can have a quota: all but the transient one
(StorageType.getTypesSupportingQuota)."""

POLICY_XATTR = "hsm.block.storage.policy.id"
"""The name of the one-byte system xattr that holds a directory's policy
(BlockStoragePolicySuite.STORAGE_POLICY_XATTR_NAME)."""
SATISFY_XATTR = storage_policies.SATISFY_XATTR


@dataclass(frozen=True, slots=True)
class StoragePolicy:
    """A storage policy. The first replica goes to the first type and so on; the last type takes all
    further replicas."""

    policy_id: int
    name: str
    storage_types: tuple[int, ...]
    creation_fallbacks: tuple[int, ...]
    replication_fallbacks: tuple[int, ...]
    copy_on_create_file: bool = False
    """Whether the policy is written into a file at its creation (LAZY_PERSIST)."""

    def __str__(self) -> str:
        """Formats the policy like BlockStoragePolicy.toString."""

        def names(types: tuple[int, ...]) -> str:
            return ", ".join(STORAGE_TYPE_NAMES[t] for t in types)

        return (
            f"BlockStoragePolicy{{{self.name}:{self.policy_id},"
            f" storageTypes=[{names(self.storage_types)}],"
            f" creationFallbacks=[{names(self.creation_fallbacks)}],"
            f" replicationFallbacks=[{names(self.replication_fallbacks)}]}}"
        )

    def choose_storage_types(self, replication: int) -> tuple[int, ...]:
        """Returns the storage type of each replica (BlockStoragePolicy.chooseStorageTypes)."""
        return _ordinals(storage_policies.POLICY_BY_ID[self.policy_id].wanted_types(replication))


def _ordinals(types: tuple[int, ...]) -> tuple[int, ...]:
    return tuple(STORAGE_TYPE_NAMES.index(storage_policies.TYPE_NAMES[each]) for each in types)


POLICIES = tuple(
    StoragePolicy(
        policy.policy_id,
        policy.name,
        _ordinals(policy.storage_types),
        _ordinals(policy.creation_fallbacks),
        _ordinals(policy.replication_fallbacks),
        policy.copy_on_create_file,
    )
    for policy in storage_policies.POLICIES
)
POLICY_BY_ID = {policy.policy_id: policy for policy in POLICIES}
PROVIDED_ID = 1
HOT_ID = 7
LAZY_PERSIST_ID = 15
UNSPECIFIED_ID = 0
STRIPING_POLICY_IDS = frozenset(
    p.policy_id for p in POLICIES if p.name in ("HOT", "COLD", "ALL_SSD")
)
"""The policies that apply to striped files. For those, any other one counts as unset."""


def policy_by_name(name: str) -> StoragePolicy | None:
    """Returns the policy with this name, ignoring case, or None
    (BlockStoragePolicySuite.getPolicy)."""
    wanted = name.upper()
    return next((policy for policy in POLICIES if policy.name == wanted), None)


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

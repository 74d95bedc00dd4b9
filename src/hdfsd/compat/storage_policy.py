"""Data. The storage policies with the storage types numbered as in the edit log."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.namespace.state.storage_policy import ORDINAL_OF_TYPE
from hdfsd.wire import storage_policies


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
        return str(storage_policies.POLICY_BY_ID[self.policy_id])

    def choose_storage_types(self, replication: int) -> tuple[int, ...]:
        """Returns the storage type of each replica (BlockStoragePolicy.chooseStorageTypes)."""
        return _ordinals(storage_policies.POLICY_BY_ID[self.policy_id].wanted_types(replication))


def _ordinals(types: tuple[int, ...]) -> tuple[int, ...]:
    return tuple(ORDINAL_OF_TYPE[each] for each in types)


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


def policy_by_name(name: str) -> StoragePolicy | None:
    """Returns the policy with this name, ignoring case, or None
    (BlockStoragePolicySuite.getPolicy)."""
    wanted = name.upper()
    return next((policy for policy in POLICIES if policy.name == wanted), None)

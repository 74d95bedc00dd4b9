"""Core. Computes the intricate parts of reads. The extension calls these functions by name."""

from __future__ import annotations

from functools import lru_cache

from hdfsd.namenode.namespace.query import tree_counts
from hdfsd.namenode.namespace.state.attributes import latest_own_policy, latest_policy
from hdfsd.namenode.namespace.state.tables.retained import EcPolicyRecord
from hdfsd.namenode.namespace.state.tables.usage_by_type import charged_types
from hdfsd.namenode.namespace.state.tree import Namespace

__all__ = [
    "charged_types",
    "deleted_totals",
    "ec_policy_id",
    "latest_own_policy",
    "latest_policy",
    "striping",
]

Striping = tuple[bytes, int, int, int]
"""The encoded message, data units, parity units and cell size of an erasure coding policy."""


def ec_policy_id(ns: Namespace, name: str) -> int:
    """Returns the id of a directory's erasure coding policy, or 0 if it means replication."""
    policy = ns.retained.ec_policies.get(name)
    return 0 if policy is None else policy.policy_id


def striping(ns: Namespace, policy_id: int) -> Striping | None:
    """Describes an erasure coding policy, or returns None if no file can have it."""
    for policy in ns.retained.ec_policies.values():
        if policy.policy_id == policy_id:
            return _described(policy)
    return None


@lru_cache(maxsize=256)
def _described(policy: EcPolicyRecord) -> Striping | None:
    if not policy.has_groups:
        return None
    layout, message = policy.layout, policy.message().SerializeToString()
    return message, layout.data_units, layout.parity_units, layout.cell_bytes


def deleted_totals(
    ns: Namespace, top: int, directory_ids: list[int], cost_max: int
) -> tuple[int, list[int], list[int]] | None:
    """Counts the part of a tree that only snapshots contain. Returns the cost, the totals and the
    bytes by storage type, or None if the work needs a pause."""
    counts, spent = tree_counts.Counts(), 0
    for cost in tree_counts.count_deleted(ns, top, directory_ids, counts):
        spent += cost
        if spent >= cost_max:
            return None
    return spent, [counts.length, counts.files, counts.directories, counts.space], counts.types

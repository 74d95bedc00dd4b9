"""Core. Counts blocks by their storage types, and compares those with their storage policies
(StoragePolicySummary)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from hdfsd.namenode.namespace.state.tables.storage_policy import (
    HOT_ID,
    ORDINAL_OF_TYPE,
    STORAGE_TYPE_NAMES,
)
from hdfsd.protocol.wire.storage_policies import POLICIES, POLICY_BY_ID, BlockStoragePolicy

_HEADER = "Storage Policy                  # of blocks       % of blocks\n"
_REFUSED_HEADER = (
    "Storage Policy                  Specified Storage Policy      # of blocks       % of blocks\n"
)


class StorageSummary:
    def __init__(self) -> None:
        self._counts: Counter[tuple[tuple[int, ...], int]] = Counter()
        """The number of blocks by the sorted storage types of their replicas and the wanted
        policy."""

    def add(self, storage_types: Iterable[str], policy_id: int) -> None:
        """Counts a block with replicas on these types of storage. `policy_id` is 0 if no policy is
        set."""
        types = tuple(sorted(map(STORAGE_TYPE_NAMES.index, storage_types)))
        self._counts[types, policy_id or HOT_ID] += 1

    def text(self) -> str:
        total = self._counts.total()
        satisfied, refused = [], []
        for (types, policy_id), count in self._counts.most_common():
            wanted, found = POLICY_BY_ID[policy_id], _policy_of(types)
            name = _allocation(types) + (f"({found.name})" if found is not None else "")
            share = f"{count / total * 100:.4f}%"
            if found is wanted:
                satisfied.append(f"{name:<25} {count:>10}  {share:>20}\n")
            else:
                refused.append(f"{name:<35} {wanted.name:<20} {count:>10}  {share:>20}\n")
        text = f"\nBlocks satisfying the specified storage policy:\n{_HEADER}{''.join(satisfied)}"
        if not refused:
            return f"{text}\nAll blocks satisfy specified storage policy.\n"
        title = "\nBlocks NOT satisfying the specified storage policy:\n"
        return f"{text}{title}{_REFUSED_HEADER}{''.join(refused)}"


def _policy_of(types: tuple[int, ...]) -> BlockStoragePolicy | None:
    """Returns the policy that would choose these storage types."""
    for policy in reversed(POLICIES):
        wanted = tuple(sorted(ORDINAL_OF_TYPE[each] for each in policy.storage_types))
        further = types[len(wanted) :]
        if types[: len(wanted)] == wanted and all(each == wanted[-1] for each in further):
            return policy
    return None


def _allocation(types: tuple[int, ...]) -> str:
    """Formats storage types with their counts, like `SSD:1,DISK:2`."""
    return ",".join(
        f"{STORAGE_TYPE_NAMES[kind]}:{count}" for kind, count in sorted(Counter(types).items())
    )

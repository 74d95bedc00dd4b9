"""Core. The built-in storage policies, and the storage types that they want for a block.

Storage types are the numbers of StorageTypeProto, as in every message and in `blocks`.
Behaviour: Hadoop's BlockStoragePolicy and BlockStoragePolicySuite.
"""

from __future__ import annotations

from collections.abc import Container, Iterable
from dataclasses import dataclass

DISK, SSD, ARCHIVE, RAM_DISK, PROVIDED, NVDIMM = range(1, 7)
TYPE_NAMES = {
    DISK: "DISK",
    SSD: "SSD",
    ARCHIVE: "ARCHIVE",
    RAM_DISK: "RAM_DISK",
    PROVIDED: "PROVIDED",
    NVDIMM: "NVDIMM",
}
MOVABLE_TYPES = (SSD, DISK, ARCHIVE, PROVIDED, NVDIMM)
"""The types between which the balancer and the mover move replicas: all but the transient one
(StorageType.getMovableTypes)."""
SATISFY_XATTR = "hdfs.sps"
"""The name of the user xattr that marks an inode for the satisfier until that is done with it."""


def type_difference(wanted: Iterable[int], existing: Iterable[int]) -> tuple[list[int], list[int]]:
    """Returns the wanted types that no replica has, and the types of the replicas that are not
    wanted. Both lists keep their order and have one entry per replica."""
    missing, unwanted = list(wanted), []
    for storage_type in existing:
        if storage_type in missing:
            missing.remove(storage_type)
        else:
            unwanted.append(storage_type)
    return missing, unwanted


@dataclass(frozen=True, slots=True)
class BlockStoragePolicy:
    """A storage policy. The first replica goes to the first type and so on; the last type takes all
    further replicas."""

    policy_id: int
    name: str
    storage_types: tuple[int, ...]
    creation_fallbacks: tuple[int, ...]
    replication_fallbacks: tuple[int, ...]
    copy_on_create_file: bool = False
    """Whether the policy is written into a file at its creation, and never changes afterwards."""

    def __str__(self) -> str:
        """Formats the policy like BlockStoragePolicy.toString."""

        def names(types: tuple[int, ...]) -> str:
            return ", ".join(TYPE_NAMES[each] for each in types)

        return (
            f"BlockStoragePolicy{{{self.name}:{self.policy_id},"
            f" storageTypes=[{names(self.storage_types)}],"
            f" creationFallbacks=[{names(self.creation_fallbacks)}],"
            f" replicationFallbacks=[{names(self.replication_fallbacks)}]}}"
        )

    def wanted_types(self, replication: int) -> tuple[int, ...]:
        """Returns the storage type of each replica. RAM_DISK is never among them: the NameNode
        chooses a DISK, and a DataNode puts the replica into memory if its writer allows that."""
        types = self.storage_types[1:] if self.storage_types[0] == RAM_DISK else self.storage_types
        first = types[:replication]
        return first + (types[-1],) * (replication - len(first))

    def fallback(self, unavailable: Container[int], *, new_block: bool) -> int | None:
        """Returns the type that replaces an unavailable one, or None if there is none."""
        types = self.creation_fallbacks if new_block else self.replication_fallbacks
        return next((each for each in types if each not in unavailable), None)

    def missing_types(
        self,
        replication: int,
        existing: Iterable[int] = (),
        unavailable: Container[int] = (),
        *,
        new_block: bool = False,
    ) -> list[int]:
        """Returns the types for the replicas that a block lacks, with fallbacks in place of the
        unavailable types. The list is shorter than the lack if a type has no fallback, and longer
        if existing replicas are on unwanted types."""
        missing, unwanted = type_difference(self.wanted_types(replication), existing)
        fallback = self.fallback(unavailable, new_block=new_block)
        replaced = (fallback if each in unavailable else each for each in missing)
        return type_difference((each for each in replaced if each is not None), unwanted)[0]

    def surplus_types(self, replication: int, existing: Iterable[int]) -> list[int]:
        """Returns the types of the replicas that the policy does not want, one entry for each."""
        return type_difference(self.wanted_types(replication), existing)[1]


COLD = BlockStoragePolicy(2, "COLD", (ARCHIVE,), (), ())
WARM = BlockStoragePolicy(5, "WARM", (DISK, ARCHIVE), (DISK, ARCHIVE), (DISK, ARCHIVE))
HOT = BlockStoragePolicy(7, "HOT", (DISK,), (), (ARCHIVE,))
ONE_SSD = BlockStoragePolicy(10, "ONE_SSD", (SSD, DISK), (SSD, DISK), (SSD, DISK))
ALL_SSD = BlockStoragePolicy(12, "ALL_SSD", (SSD,), (DISK,), (DISK,))
ALL_NVDIMM = BlockStoragePolicy(14, "ALL_NVDIMM", (NVDIMM,), (DISK,), (DISK,))
LAZY_PERSIST = BlockStoragePolicy(15, "LAZY_PERSIST", (RAM_DISK, DISK), (DISK,), (DISK,), True)
PROVIDED_POLICY = BlockStoragePolicy(
    1, "PROVIDED", (PROVIDED, DISK), (PROVIDED, DISK), (PROVIDED, DISK)
)
POLICIES = (PROVIDED_POLICY, COLD, WARM, HOT, ONE_SSD, ALL_SSD, ALL_NVDIMM, LAZY_PERSIST)
POLICY_BY_ID = {policy.policy_id: policy for policy in POLICIES}
"""The policies by id. The id 0 means that no policy is set, so that the default policy applies."""
POLICY_BY_NAME = {policy.name: policy for policy in POLICIES}

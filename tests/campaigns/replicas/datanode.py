"""The model of a DataNode's disks. NameNodes are compared with what they hold."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from hdfsd.base.ids import Block, BlockId
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.replica_state import ReplicaState
from simulator.ports.randomness import SimDice
from tests.support.datanodes import registration

if TYPE_CHECKING:
    from tests.campaigns.replicas.link import Link

CAPACITY = 1 << 40


@dataclass(eq=False, slots=True)
class Disk:
    name: str
    kind: hdfs.StorageTypeProto
    free_bytes: int

    def described(self) -> hdfs.DatanodeStorageProto:
        return hdfs.DatanodeStorageProto(storageUuid=self.name, storageType=self.kind)


@dataclass(frozen=True, slots=True)
class Replica:
    block: Block
    disk: Disk
    state: ReplicaState = ReplicaState.FINALIZED
    is_corrupt: bool = False

    def matches(self, block: Block) -> bool:
        """Returns whether a report of this replica looks good. Only readers see its checksums."""
        return self.block == block and self.state is ReplicaState.FINALIZED


@dataclass(eq=False)
class DataNode:
    number: int
    dice: SimDice
    is_hadoop: bool
    """Whether it sends no pulses, asks for no repairs, and lists its failed disks."""
    cache_bytes: int
    disks: list[Disk] = field(default_factory=list)
    failed: dict[Disk, list[Replica]] = field(default_factory=dict)
    replicas: dict[BlockId, Replica] = field(default_factory=dict)
    cached: set[BlockId] = field(default_factory=set)
    once_corrupt: set[BlockId] = field(default_factory=set)
    """Reports say nothing about checksums. A NameNode that has missed the deletion of a corrupt
    replica therefore takes the next one here for corrupt too, and replaces it."""
    recovering: set[BlockId] = field(default_factory=set)
    """The replicas that have joined a block recovery."""
    links: list[Link] = field(default_factory=list)
    is_up: bool = True
    has_lost_disk: bool = False
    has_hidden_replica: bool = False
    """Whether a report had the state RUR, of which a NameNode records nothing."""
    load: int = 0
    slow_peer: str = ""
    """The HTTP address of a DataNode that this one reports as slow."""
    disks_made: int = 0

    def __post_init__(self) -> None:
        self.name, self.ip = f"dn{self.number}", f"10.0.0.{self.number + 1}"
        self.registration = registration(self.name, self.number + 1)

    @property
    def uuid(self) -> str:
        return self.registration.datanodeID.datanodeUuid

    def has_good(self, block: Block) -> bool:
        replica = self.replicas.get(block.block_id)
        return replica is not None and replica.matches(block) and not replica.is_corrupt

    def disk_of(self, kind: int) -> Disk:
        return self.dice.pick([disk for disk in self.disks if disk.kind == kind] or self.disks)

    def add_disk(self, kind: hdfs.StorageTypeProto) -> None:
        self.disks_made += 1
        free_bytes = CAPACITY // (1 + self.dice.below(8))
        self.disks.append(Disk(f"{self.name}-s{self.disks_made}", kind, free_bytes))
        self.report_all()

    def report_all(self) -> None:
        for link in self.links:
            link.wants_report = True

    # --- changes that are reported at once ---

    def store(self, replica: Replica, *, delete_hint: str = "") -> None:
        """Adds a replica or changes it. If it was on another disk, that is a move."""
        before = self.replicas.get(replica.block.block_id)
        self.replicas[replica.block.block_id] = replica
        self.recovering.discard(replica.block.block_id)
        is_final = replica.state is ReplicaState.FINALIZED
        status = BlockStatus.RECEIVED if is_final else BlockStatus.RECEIVING
        origin = before.disk.name if before and before.disk is not replica.disk else ""
        change = BlockChange(replica.disk.name, status, replica.block, delete_hint)
        self._notify(replace(change, moved_from=origin))

    def delete(self, block_id: BlockId) -> None:
        replica = self.replicas.pop(block_id)
        self.cached.discard(block_id)
        self._notify(BlockChange(replica.disk.name, BlockStatus.DELETED, replica.block))

    def _notify(self, change: BlockChange) -> None:
        for link in self.links:
            link.changes.add(change)

    def find_corrupt(self, block_id: BlockId) -> None:
        for link in self.links:
            link.corrupt.add(block_id)

    # --- changes that NameNodes learn later ---

    def fail_disk(self, disk: Disk) -> list[BlockId]:
        """Returns the blocks that have lost a replica."""
        self.disks.remove(disk)
        self.has_lost_disk = True
        self.failed[disk] = [one for one in self.replicas.values() if one.disk is disk]
        lost = [one.block.block_id for one in self.failed[disk]]
        for block_id in lost:
            del self.replicas[block_id]
            self.cached.discard(block_id)
        for link in self.links:
            # If a move to the disk is unreported, the NameNode expects the replica on another one.
            is_informed = not (link.is_calling or link.changes.changes)
            (link.lost_until_heartbeat if is_informed else link.lost_until_report).update(lost)
        self.report_all()
        return lost

    def return_disk(self, disk: Disk) -> None:
        """A replica stays on its new disk if the DataNode has got it again meanwhile."""
        self.disks.append(disk)
        for replica in self.failed.pop(disk):
            self.replicas.setdefault(replica.block.block_id, _after_restart(replica))
            for link in self.links:
                link.known_corrupt.discard(replica.block.block_id)
        self.report_all()

    def lose_silently(self, block_id: BlockId) -> None:
        del self.replicas[block_id]
        for link in self.links:
            link.lost_until_report.add(block_id)

    def stop(self) -> None:
        self.is_up = False
        self.recovering.clear()
        self.cached.clear()
        self.replicas = {key: _after_restart(one) for key, one in self.replicas.items()}
        for link in self.links:
            link.forget()


def _after_restart(replica: Replica) -> Replica:
    is_written = replica.state is ReplicaState.RBW
    return replace(replica, state=ReplicaState.RWR) if is_written else replica

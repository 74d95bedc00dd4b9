"""Core. The DataNodes, storage groups and blocks of a cluster, as a tool that moves them sees them.

A storage group is all storage of one type on one DataNode. Sources: Hadoop's Dispatcher and
StripedBlockUtil.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from hdfsd.wire.integers import int64
from hdfsd.wire.messages import client_namenode, hdfs, hdfs_server

GroupId = tuple[str, int]
"""The uuid of a DataNode and a storage type."""


@dataclass(eq=False, slots=True)
class Group:
    node: hdfs.DatanodeInfoProto
    storage_type: int
    capacity: int = 0
    used: int = 0
    remaining: int = 0

    @property
    def uuid(self) -> str:
        return self.node.id.datanodeUuid

    @property
    def id(self) -> GroupId:
        return self.uuid, self.storage_type

    @property
    def rack(self) -> str:
        return self.node.location

    @property
    def percent(self) -> float:
        return 100 * self.used / self.capacity if self.capacity else 100.0

    def add(self, size_bytes: int) -> None:
        """Counts bytes that arrive or, if negative, leave."""
        self.used += size_bytes
        self.remaining -= size_bytes

    def __str__(self) -> str:
        kind = hdfs.StorageTypeProto.Name(self.storage_type)
        return f"{self.node.id.ipAddr}:{self.node.id.xferPort}:{kind}"


@dataclass(frozen=True, slots=True)
class Replica:
    """A replica of a block, or one unit of a striped block, which has its own id and size."""

    group: Group
    block_id: int
    size_bytes: int


@dataclass(frozen=True, slots=True)
class LocatedBlock:
    block_id: int
    gen_stamp: int
    replicas: tuple[Replica, ...]
    """The replicas on live DataNodes that are in service."""
    is_striped: bool = False

    def replica_in(self, group: Group) -> Replica | None:
        return next((replica for replica in self.replicas if replica.group is group), None)


@dataclass(frozen=True, slots=True)
class Move:
    block: LocatedBlock
    replica: Replica
    target: Group

    @property
    def source(self) -> Group:
        return self.replica.group

    @property
    def is_local(self) -> bool:
        """Returns whether the replica stays on its DataNode."""
        return self.source.uuid == self.target.uuid

    def block_afterwards(self) -> LocatedBlock:
        others = (one for one in self.block.replicas if one is not self.replica)
        return replace(self.block, replicas=(*others, replace(self.replica, group=self.target)))

    def __str__(self) -> str:
        return (
            f"blk_{self.replica.block_id}_{self.block.gen_stamp} with"
            f" size={self.replica.size_bytes} from {self.source} to {self.target}"
        )


@dataclass(frozen=True, slots=True)
class Striping:
    """The layout of a block with erasure coding, and the number of the unit at each location."""

    indices: bytes
    data_units: int
    cell_bytes: int

    def unit_bytes(self, block_bytes: int, index: int) -> int:
        """Returns the size of a unit. A parity unit is as long as the first data unit."""
        stripes, rest = divmod(block_bytes, self.cell_bytes * self.data_units)
        before = index * self.cell_bytes if index < self.data_units else 0
        return stripes * self.cell_bytes + min(max(0, rest - before), self.cell_bytes)


class ClusterView:
    """The storage groups of the live DataNodes that are in service."""

    def __init__(
        self,
        reports: Iterable[client_namenode.DatanodeStorageReportProto],
        *,
        by_pool: bool = False,
    ) -> None:
        """Builds the view. With `by_pool`, usage and capacity count only this block pool and the
        free space. Otherwise all space that is not free counts as used (BalancingPolicy)."""
        self.groups: dict[GroupId, Group] = {}
        for report in reports:
            node = report.datanodeInfo
            if node.adminState != hdfs.DatanodeInfoProto.NORMAL:
                continue
            for storage in report.storageReports:
                if storage.failed:
                    continue
                new = Group(node, storage.storage.storageType)
                group = self.groups.setdefault(new.id, new)
                used = storage.blockPoolUsed if by_pool else storage.capacity - storage.remaining
                group.capacity += used + storage.remaining
                group.used += used
                group.remaining += storage.remaining

    def listed_block(self, listed: hdfs_server.BlockWithLocationsProto) -> LocatedBlock:
        """Converts an entry of the reply to getBlocks."""
        striping = None
        if listed.indices:
            striping = Striping(listed.indices, listed.dataBlockNum, listed.cellSize)
        places = list(zip(listed.datanodeUuids, listed.storageTypes))
        block = listed.block
        return self._block(block.blockId, block.genStamp, block.numBytes, places, striping)

    def file_block(
        self, located: hdfs.LocatedBlockProto, coding: hdfs.ErasureCodingPolicyProto | None
    ) -> LocatedBlock:
        """Converts a block of a file, whose erasure coding is `coding`."""
        striping = None
        if coding is not None:
            units, cell_bytes = _layout_of(coding)
            striping = Striping(located.blockIndices, units, cell_bytes)
        uuids = (node.id.datanodeUuid for node in located.locs)
        places = list(zip(uuids, located.storageTypes))
        block = located.b
        return self._block(block.blockId, block.generationStamp, block.numBytes, places, striping)

    def _block(
        self,
        unsigned_id: int,
        gen_stamp: int,
        size_bytes: int,
        places: Sequence[GroupId],
        striping: Striping | None,
    ) -> LocatedBlock:
        block_id, replicas = int64(unsigned_id), []
        for position, place in enumerate(places):
            if (group := self.groups.get(place)) is None:
                continue
            if striping is None:
                replicas.append(Replica(group, block_id, size_bytes))
            else:
                index = striping.indices[position]
                unit_bytes = striping.unit_bytes(size_bytes, index)
                replicas.append(Replica(group, block_id + index, unit_bytes))
        return LocatedBlock(block_id, gen_stamp, tuple(replicas), striping is not None)


_BUILT_IN_DATA_UNITS = {1: 6, 2: 3, 3: 6, 4: 2, 5: 10}
"""The number of data units of each built-in coding, by its id (SystemErasureCodingPolicies)."""
_BUILT_IN_CELL_BYTES = 1 << 20


def _layout_of(coding: hdfs.ErasureCodingPolicyProto) -> tuple[int, int]:
    """Returns the number of data units and the size of a cell. Hadoop sends only the id of a
    built-in coding."""
    if coding.HasField("schema"):
        return coding.schema.dataUnits, coding.cellSize
    return _BUILT_IN_DATA_UNITS[coding.id], _BUILT_IN_CELL_BYTES

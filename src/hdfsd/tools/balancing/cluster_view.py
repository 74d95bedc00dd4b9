"""Core. The DataNodes, storage groups and blocks of a cluster, as a tool that moves them sees them.

A storage group is all storage of one type on one DataNode. Source: Hadoop's Dispatcher.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from hdfsd.base.errors import PeerError
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.protocol.erasure.layout import Layout, layout_of
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import client_namenode, hdfs, hdfs_server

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
        block, layout = listed.block, None
        if listed.indices:
            # The entry names neither the codec nor the parity, on which no length depends.
            layout = Layout("", listed.dataBlockNum, 0, listed.cellSize)
        whole = Block(BlockId(int64(block.blockId)), block.numBytes, GenStamp(block.genStamp))
        places = list(zip(listed.datanodeUuids, listed.storageTypes))
        return self._block(whole, places, layout, listed.indices)

    def file_block(
        self, located: hdfs.LocatedBlockProto, coding: hdfs.ErasureCodingPolicyProto | None
    ) -> LocatedBlock:
        """Converts a block of a file, whose erasure coding is `coding`."""
        block, layout = located.b, None if coding is None else layout_of(coding)
        stamp = GenStamp(block.generationStamp)
        whole = Block(BlockId(int64(block.blockId)), block.numBytes, stamp)
        places = list(zip((node.id.datanodeUuid for node in located.locs), located.storageTypes))
        return self._block(whole, places, layout, located.blockIndices)

    def _block(
        self, whole: Block, places: Sequence[GroupId], layout: Layout | None, indices: bytes
    ) -> LocatedBlock:
        """Pairs each place with its unit before places are left out, so that no index shifts to
        another DataNode (HDFS-16333)."""
        parts = [whole] * len(places)
        if layout is not None:
            if len(indices) != len(places):
                raise PeerError(f"{whole} has {len(places)} locations, but {len(indices)} indices")
            parts = [layout.unit(whole, index) for index in indices]
        replicas = tuple(
            Replica(self.groups[place], part.block_id, part.num_bytes)
            for place, part in zip(places, parts, strict=True)
            if place in self.groups
        )
        return LocatedBlock(whole.block_id, whole.gen_stamp, replicas, layout is not None)

"""Core. The units of a located block group, each in the form of an ordinary located block.

Source: Hadoop's StripedBlockUtil.parseStripedBlockGroup.
"""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.errors import PeerError
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import hdfs, security


@dataclass(frozen=True, slots=True)
class Unit:
    """One copy of a unit."""

    index: int
    block: hdfs.LocatedBlockProto
    """The unit's own id, length and token, and its one DataNode."""

    @property
    def node(self) -> hdfs.DatanodeInfoProto:
        return self.block.locs[0]

    @property
    def key(self) -> tuple[int, str]:
        """The identity of this copy, which stays the same when the group is located again."""
        return self.index, self.node.id.datanodeUuid


def units_of(layout: Layout, group: hdfs.LocatedBlockProto) -> list[Unit]:
    """Returns every copy in the NameNode's order. Raises PeerError for invalid indices."""
    indices = list(group.blockIndices)
    if len(indices) != len(group.locs) or any(index >= layout.units for index in indices):
        raise PeerError(
            f"blk_{int64(group.b.blockId)} has {len(group.locs)} locations with the indices"
            f" {indices}, which does not fit {layout.name}"
        )
    units = []
    for at, index in enumerate(indices):
        block = hdfs.LocatedBlockProto(
            b=group.b,
            offset=group.offset,
            corrupt=False,
            locs=[group.locs[at]],
            storageIDs=group.storageIDs[at : at + 1],
            storageTypes=group.storageTypes[at : at + 1],
            blockToken=_token_at(group, at),
        )
        block.b.blockId += index
        block.b.numBytes = layout.unit_bytes(group.b.numBytes, index)
        units.append(Unit(index, block))
    return units


def renewed_token(group: hdfs.LocatedBlockProto, unit: Unit) -> security.TokenProto:
    """Returns a unit's token from a newer reply of the NameNode, or else its old one. After a
    failover, the NameNode names only the units that their DataNodes have reported to it."""
    position = group.blockIndices.find(unit.index)
    return unit.block.blockToken if position < 0 else _token_at(group, position)


def _token_at(group: hdfs.LocatedBlockProto, position: int) -> security.TokenProto:
    """Returns the token at a position of `blockIndices`. A cluster without block tokens may send
    only the group's empty one."""
    tokens = group.blockTokens
    return tokens[position] if position < len(tokens) else group.blockToken

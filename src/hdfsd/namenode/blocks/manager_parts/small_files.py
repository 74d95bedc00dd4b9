"""Core. Locates the files of a listing that have one sound block, several times as fast as
`BlockLocations.located_block` would.

Protobuf appends the repeated fields of messages that are joined. Each storage is therefore ranked
and encoded once for the listing, and a block's locations are parsed from these pieces.
"""

from __future__ import annotations

from collections.abc import Callable

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.base.ports.randomness import Dice
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap
from hdfsd.namenode.blocks.located import located_block
from hdfsd.protocol.wire.messages import hdfs

Prepare = Callable[[int], tuple[int, bytes, int, str] | None]
"""`BlockLocations.prepared_location` for one reader."""


class SmallFiles:
    def __init__(self, blocks: BlockMap, pool: str, dice: Dice, prepare: Prepare) -> None:
        self._blocks = blocks
        self._dice = dice
        self._prepare = prepare
        nowhere = located_block(Block(BlockId(0), 0, GenStamp(0)), pool, 0, [])
        self._common = nowhere.SerializeToString()
        self._storages: dict[int, tuple[int, bytes]] = {}
        """The rank and the encoded fields of each storage, by its index."""

    def locate(self, status: hdfs.HdfsFileStatusProto, block_id: BlockId) -> bool:
        """Adds the locations to the status of a closed file with this one block. Returns False, and
        adds nothing, if the block or one of its storages is unusual."""
        blocks = self._blocks
        row = blocks.row(block_id)
        if row == NO_ROW or row in blocks.open or row in blocks.corrupt:
            return False
        if not (locations := self._nearest_first(row)):
            return False
        file = status.locations
        file.fileLength = status.length
        file.underConstruction, file.isLastBlockComplete = False, True
        if status.HasField("fileEncryptionInfo"):
            file.fileEncryptionInfo.CopyFrom(status.fileEncryptionInfo)
        last = file.lastBlock
        last.MergeFromString(self._common + locations)
        block = last.b
        block.blockId = block_id
        block.generationStamp, block.numBytes = blocks.gen_stamp(row), blocks.length(row)
        file.blocks.add().CopyFrom(last)
        return True

    def _nearest_first(self, row: int) -> bytes:
        """Encodes the locations of a block, with equally near ones in random order."""
        ranked = []
        for storage in self._blocks.holders(row):
            known = self._storages.get(storage.index) or self._encode(storage.index)
            if known is None:
                return b""
            rank, fields = known
            ranked.append((rank + self._dice.fraction(), fields))
        ranked.sort()
        return b"".join([fields for _, fields in ranked])

    def _encode(self, index: int) -> tuple[int, bytes] | None:
        if (prepared := self._prepare(index)) is None:
            return None
        rank, node, kind, storage_id = prepared
        piece = hdfs.LocatedBlockProto(
            isCached=[False],
            storageTypes=[kind],  # type: ignore[list-item]
            storageIDs=[storage_id],
        )
        piece.locs.add().MergeFromString(node)
        known = self._storages[index] = rank, piece.SerializePartialToString()
        return known

"""Core. Encodes the command that tells a DataNode to delete replicas, for all of them at once."""

from __future__ import annotations

import numpy as np

from hdfsd.namenode.blocks.queues.packed_deletions import Records
from hdfsd.protocol.wire.messages import datanode, hdfs

_WIDEST = (1 << 64) - 1
_ENTRY = datanode.BlockCommandProto(
    blocks=[hdfs.BlockProto(blockId=_WIDEST, genStamp=_WIDEST, numBytes=_WIDEST)]
).SerializePartialToString()
"""The encoding of one block. Each number is padded to ten bytes, so that all
entries have one size. Protobuf removes the padding when it serializes the command."""
_STARTS = 3, 14, 25
"""The offsets of the id, the generation stamp and the length in an entry."""
_SHIFTS = np.arange(0, 64, 7, dtype=np.uint64)
_CONTINUES = np.array([0x80] * 9 + [0], np.uint8)


def deletion_command(records: Records, pool: str) -> datanode.DatanodeCommandProto:
    ids, stamps, lengths = records["id"].view(np.uint64), records["stamp"], records["length"]
    entries = np.tile(np.frombuffer(_ENTRY, np.uint8), (len(ids), 1))
    for start, column in zip(_STARTS, (ids, stamps, lengths)):
        digits = (column[:, None] >> _SHIFTS).astype(np.uint8)
        entries[:, start : start + len(_SHIFTS)] = digits | _CONTINUES
    command = datanode.DatanodeCommandProto(cmdType=datanode.DatanodeCommandProto.BlockCommand)
    command.blkCmd.action, command.blkCmd.blockPoolId = datanode.BlockCommandProto.INVALIDATE, pool
    command.blkCmd.MergeFromString(entries.tobytes())
    return command

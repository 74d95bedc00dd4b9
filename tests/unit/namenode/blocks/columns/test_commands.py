from __future__ import annotations

from hdfsd.namenode.blocks.columns.commands import deletion_command
from hdfsd.namenode.blocks.queues.packed_deletions import pack
from hdfsd.protocol.wire.messages import datanode


def test_numbers_of_all_widths_are_encoded_as_protobuf_does():
    numbers = [(1 << bits) - less for bits in range(63) for less in (0, 1)]
    deletions = [(one, (n, 2**64 - 1 - n, 0)) for n in numbers for one in (n, n - 2**63)]
    expected = datanode.BlockCommandProto(action="INVALIDATE", blockPoolId="pool")
    for block_id, (length, stamp, _) in deletions:
        expected.blocks.add(blockId=block_id % 2**64, genStamp=stamp, numBytes=length)
    assert (
        deletion_command(pack(deletions), "pool").blkCmd.SerializeToString()
        == expected.SerializeToString()
    )

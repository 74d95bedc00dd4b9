from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.columns.changes import change_columns
from hdfsd.protocol.wire.messages import datanode


@pytest.mark.parametrize("count", [0, 1, 64])
@pytest.mark.parametrize("ignored", [b"", b"\x18\x09", b"\x1a\x01\x03", b"\x1a\x01\x80"])
def test_the_columns_have_the_values_of_the_messages(count, ignored):
    entry = datanode.StorageReceivedDeletedBlocksProto(storageUuid="s")
    values = [[2**64 - 2**n, 2**n - 1, 1 + n % 3] for n in range(count)]
    for block_id, stamp, status in values:
        block = {"blockId": block_id, "genStamp": stamp}
        entry.blocks.add(block=block, status=status, deleteHint="a").MergeFromString(ignored)
    assert change_columns(entry).T.tolist() == values
    assert change_columns(entry, entry).T.tolist() == 2 * values

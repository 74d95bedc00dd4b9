"""Core. Reads the changes of an incremental report as columns."""

from __future__ import annotations

from functools import cache
from typing import Any

import numpy as np
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.message import DecodeError
from google.protobuf.message_factory import GetMessageClass
from numpy.typing import NDArray

from hdfsd.protocol.wire.messages import datanode


def change_columns(*entries: datanode.StorageReceivedDeletedBlocksProto) -> NDArray[np.uint64]:
    """Returns a matrix whose three lines are the block ids, generation stamps and statuses."""
    count = sum(len(entry.blocks) for entry in entries)
    try:
        data = b"".join([entry.SerializeToString() for entry in entries])
        merged = _merging_type().FromString(data).changes
        lines = merged.block.ids, merged.block.stamps, merged.statuses
        if all(len(line) == count for line in lines):
            return np.array([np.asarray(line, np.uint64) for line in lines])
    except DecodeError:
        pass
    # The merging type has read malformed fields that the real type ignores.
    changes = [change for entry in entries for change in entry.blocks]
    values = [(one.block.blockId, one.block.genStamp, one.status) for one in changes]
    return np.array(values, np.uint64).reshape(-1, 3).T


@cache
def _merging_type() -> Any:
    """Builds a type in which the numbers are repeated instead of the changes. Protobuf merges all
    occurrences of a single message, and so collects each number in one list."""
    file = FileDescriptorProto(name="changes")
    entry, change, block = (file.message_type.add(name=n) for n in ("Entry", "Change", "Block"))
    single = {"label": "LABEL_OPTIONAL", "type": "TYPE_MESSAGE"}
    numbers = {"label": "LABEL_REPEATED", "type": "TYPE_UINT64"}
    entry.field.add(name="changes", number=2, type_name=".Change", **single)
    change.field.add(name="block", number=1, type_name=".Block", **single)
    change.field.add(name="statuses", number=3, **numbers)
    block.field.add(name="ids", number=1, **numbers)
    block.field.add(name="stamps", number=2, **numbers)
    pool = DescriptorPool()
    pool.Add(file)
    return GetMessageClass(pool.FindMessageTypeByName("Entry"))

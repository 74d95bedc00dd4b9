"""Adapter. Functions with which earlier releases measured files."""

from __future__ import annotations

from hdfsd.image.columns.inode_batches import InodeBatches
from hdfsd.wire.messages import fsimage as pb


def counted_lengths(batches: InodeBatches, file: pb.INodeSection.INodeFile) -> list[int]:
    """Returns the lengths of a file's blocks. A block that is being written counts as full."""
    (lengths, open_bytes), policy = batches.counted_blocks(file), file.erasureCodingPolicyID
    if len(lengths) < len(file.blocks):
        lengths.append(open_bytes * (batches.layouts[policy].data_units if policy else 1))
    return lengths

"""Core. Finds the units of a group that readers, balancers and bad-block reports refer to."""

from __future__ import annotations

from hdfsd.namenode.blocks.blockmap import BlockMap, CorruptReason
from hdfsd.namenode.blocks.striped.messages import Placed
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import hdfs


def expected_units(blocks: BlockMap, row: int) -> list[Placed]:
    """Returns where the units of an incomplete group are being written, or the holders of those of
    a complete one."""
    return [
        (index, storage)
        for index, unit in enumerate(blocks.unit_rows(row))
        for storage in blocks.expected(unit)
    ]


def readable_units(blocks: BlockMap, row: int) -> tuple[list[Placed], list[Placed]]:
    """Returns the good copies of a group's units. If these are too few, it also returns the copies
    with damaged checksums, whose other bytes may still be right."""
    if not blocks.is_complete(row):
        return expected_units(blocks, row), []
    good, damaged = [], []
    for index, unit in enumerate(blocks.unit_rows(row)):
        for storage in blocks.holders(unit) if blocks.length(unit) else ():
            mark = blocks.corrupt_mark(unit, storage)
            if mark is None:
                good.append((index, storage))
            elif mark.reason is CorruptReason.REPORTED:
                damaged.append((index, storage))
    return good, [] if blocks.has_minimum(row, 1) else damaged


def reported_unit(blocks: BlockMap, row: int, bad: hdfs.LocatedBlockProto, position: int) -> int:
    """Returns the row of the unit that a bad-block report means at one of its locations. `row` is
    the unit with the report's id, which is also the first one if the report names the group."""
    group, uuid = blocks.owner(row), bad.locs[position].id.datanodeUuid
    if int64(bad.b.blockId) != blocks.block_id(group):
        return row
    units = blocks.unit_rows(group)
    if position < len(bad.blockIndices) and bad.blockIndices[position] < len(units):
        return units[bad.blockIndices[position]]
    # In a group of one cell, the first unit has the id and the length of the group.
    if bad.b.numBytes != blocks.length(group) or bad.b.numBytes == blocks.length(row):
        return row
    held = [unit for unit in units if any(s.node.uuid == uuid for s in blocks.holders(unit))]
    return held[0] if len(held) == 1 else row

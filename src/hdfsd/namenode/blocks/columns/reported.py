"""Core. Decodes a full report into columns, and compares those with the block map."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

import numpy as np
from numpy.typing import NDArray

from hdfsd.base import native
from hdfsd.namenode.blocks.blockmap import NO_ROW
from hdfsd.namenode.blocks.columns.table import BlockTable, Mask, Numbers, among
from hdfsd.namenode.blocks.datanodes import Storage
from hdfsd.namenode.blocks.reports import LENGTH_MASK, STATE_MASK, Reported, replicas_of
from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.replica_state import ReplicaState

_KNOWN, _NEW = 1, 2
"""The verdicts of the extension (native/src/namenode/reports.rs)."""
VARINT_BYTES_MAX = 10
REPLICA_BYTES = 20
"""The usual length of an encoded unit. Other replicas are shorter."""


class Replicas:
    def __init__(self, fields: NDArray[np.uint64]) -> None:
        """Takes the four fields of `Reported` for one replica after the other."""
        self.fields = fields
        self.ids = fields[::4].view(np.int64)
        self.lengths, self.stamps, self.states = fields[1::4], fields[2::4], fields[3::4]

    def chosen(self, mask: Mask) -> Iterator[Reported]:
        columns = self.ids, self.lengths, self.stamps, self.states
        return zip(*(column[mask].tolist() for column in columns))


def batches_of(report: datanode.StorageBlockReportProto, size: int) -> Iterator[Replicas]:
    """Works like `replicas_of`, but yields up to `size` replicas at once."""
    data = b"".join(report.blocksBuffers) if report.HasField("numberOfBlocks") else b""
    start = seen = 0
    while start < len(data):
        found = _decode(data[start : start + size * REPLICA_BYTES], size)
        if found is None:
            break
        yield found[0]
        start, seen = start + found[1], seen + len(found[0].ids)
    # The decoder of single replicas reads the old encoding, and describes all errors.
    rest = replicas_of(report, start=start, seen=seen)
    while batch := list(islice(rest, size)):
        yield Replicas(np.array([field % 2**64 for one in batch for field in one], np.uint64))


def _decode(encoded: bytes, size: int) -> tuple[Replicas, int] | None:
    """Returns the first replicas and their end, or None if there is none or one may be invalid."""
    if native.AVAILABLE:
        fields, end = native.extension.decode_replicas(encoded, size)
        return (Replicas(np.frombuffer(fields, np.uint64)), end) if end else None
    data = np.frombuffer(encoded, np.uint8)
    lasts = (data < 0x80).nonzero()[0]
    lasts = lasts[: 4 * min(size, len(lasts) // 4)]
    if not len(lasts):
        return None
    starts = np.append(0, lasts[:-1] + 1)
    sizes, end = lasts + 1 - starts, int(lasts[-1]) + 1
    if sizes.max() > VARINT_BYTES_MAX or (data[lasts[sizes == VARINT_BYTES_MAX]] > 1).any():
        return None
    shifts = np.arange(0, 7 * end, 7) - (7 * starts).repeat(sizes)
    # A difference of running sums is right even if the sums overflow.
    values = ((data[:end] & 0x7F) << shifts.view(np.uint64)).cumsum()[lasts]
    values[1:] -= values[:-1].copy()
    values[::4] = (values[::4] >> 1) ^ -(values[::4] & 1)
    values[1::4] &= LENGTH_MASK
    values[3::4] &= STATE_MASK
    is_valid = int(values[3::4].max()) <= ReplicaState.TEMPORARY
    return (Replicas(values.view(np.uint64)), end) if is_valid else None


def compare(table: BlockTable, storage: Storage, replicas: Replicas) -> tuple[Numbers, Mask, Mask]:
    """Returns the rows, which replicas the map has already, and which are new to their DataNode.
    Both kinds are finalized, occur once, and equal a complete block without corrupt replicas."""
    columns = table.columns
    if native.AVAILABLE and not columns.random_ids:
        parts = table.blocks.tables(), table.node_of_slot()
        fields = replicas.fields.tobytes()
        found, marks = native.extension.compare_replicas(fields, storage.index + 1, *parts)
        verdicts = np.frombuffer(marks, np.uint8)
        return np.frombuffer(found, np.int64), verdicts == _KNOWN, verdicts == _NEW
    rows = table.replica_rows(replicas.ids)
    matches = (rows != NO_ROW) & (replicas.states == int(ReplicaState.FINALIZED))
    is_known, is_new = np.zeros((2, len(rows)), np.bool_)
    if not len(at := matches.nonzero()[0]):
        return rows, is_known, is_new
    some, ordered = rows[at], np.sort(rows)
    holders = table.holders(some)
    matches = table.are_complete(some) & ~table.are_unclear(some, holders)
    matches &= table.stamps(some) == replicas.stamps[at]
    matches &= table.lengths(some) == replicas.lengths[at]
    matches &= ~among(some, set(ordered[1:][ordered[1:] == ordered[:-1]].tolist()))
    slot = np.array(storage.index + 1)
    is_known[at] = matches & (holders == slot).any(0)
    is_new[at] = matches & (table.node_numbers(holders) != table.node_numbers(slot)).all(0)
    return rows, is_known, is_new

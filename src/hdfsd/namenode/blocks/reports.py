"""Core. Decodes block reports: both encodings of the replicas of one storage.

Source: Hadoop's BlockListAsLongs (blocksBuffers, and the old form in longs).

A full report needs a lease that a heartbeat has asked for. It consists of varints if the NameNode's
`capabilities` have bit 0, and otherwise of longs.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from hdfsd.base.errors import IOFault
from hdfsd.base.twins import restated_in
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.replica_state import ReplicaState

LENGTH_MASK = (1 << 48) - 1
STATE_MASK = 0xF
VARINT_BITS_MAX = 64

Reported = tuple[int, int, int, int]
"""A replica's block id, length in bytes, generation stamp and ReplicaState."""


def replicas_of(
    report: datanode.StorageBlockReportProto, *, start: int = 0, seen: int = 0
) -> Iterator[Reported]:
    """Yields the replicas of a storage as they are decoded, except the `seen` ones before the
    offset `start`. Raises IOFault, with the storage and the position, for an invalid report."""
    where = f"block report of storage {report.storage.storageUuid}"
    if report.HasField("numberOfBlocks"):
        data = b"".join(report.blocksBuffers)
        return decode_buffers(data, report.numberOfBlocks, where, start=start, seen=seen)
    return decode_longs(report.blocks, where)


@restated_in("namenode.blocks.columns.reported._decode", "reports::first_replica")
def decode_buffers(
    data: bytes, count: int, where: str, *, start: int = 0, seen: int = 0
) -> Iterator[Reported]:
    """Decodes four varints per replica: zigzag id, length, stamp, state. A buffer may end anywhere,
    so `data` is all of them joined."""
    position, end = start, len(data)
    fields = [0, 0, 0, 0]
    while position < end:
        start = position
        for field in range(4):
            value = shift = 0
            while True:
                if position == end or shift >= VARINT_BITS_MAX:
                    raise _broken(where, f"offset {start}", "ends within a replica or varint")
                byte = data[position]
                position += 1
                value |= (byte & 0x7F) << shift
                if byte < 0x80:
                    break
                shift += 7
            fields[field] = value
        zigzag, length, stamp, state = fields
        state &= STATE_MASK
        if state > ReplicaState.TEMPORARY or max(zigzag, stamp) >> VARINT_BITS_MAX:
            raise _broken(where, f"offset {start}", f"state {state}, stamp {stamp}")
        seen += 1
        yield (zigzag >> 1) ^ -(zigzag & 1), length & LENGTH_MASK, stamp, state
    if seen != count:
        raise _broken(where, f"offset {end}", f"{seen} replicas where {count} were announced")


def decode_longs(longs: Sequence[int], where: str) -> Iterator[Reported]:
    """Decodes the form that DataNodes before 2.7 send, in which signed values are sent as unsigned
    64 bits."""
    if not longs:
        return
    if len(longs) < 2:
        raise _broken(where, "long 0", "no counts")
    finalized, others = longs[0], longs[1]
    expected = 2 + 3 * finalized + 3 + 4 * others
    if expected != len(longs):
        raise _broken(where, "long 0", f"{len(longs)} longs where {expected} were announced")
    separator = 2 + 3 * finalized
    for at in range(2, separator, 3):
        block_id, length, stamp = longs[at : at + 3]
        yield int64(block_id), length, stamp, ReplicaState.FINALIZED
    if any(int64(value) != -1 for value in longs[separator : separator + 3]):
        raise _broken(where, f"long {separator}", "no separator after the finalized replicas")
    for at in range(separator + 3, expected, 4):
        block_id, length, stamp, state = longs[at : at + 4]
        if state > ReplicaState.TEMPORARY:
            raise _broken(where, f"long {at + 3}", f"state {state}")
        yield int64(block_id), length, stamp, state


def _broken(where: str, place: str, cause: str) -> IOFault:
    return IOFault(f"{where}, {place}: {cause}")

"""Core. The list of finalized replicas that a volume keeps from a clean stop to the next start.

The list is only a cache, so a list in any other format is ignored.

The file consists of i64 numbers in the machine's byte order: the version (1), the time in ms, and
the count and the keys (`id & 0x1F1F00`) of the directories that must be read. Each other directory
follows with a count, ids, lengths and stamps. The last number is a CRC-32 of the storage id, the
inode number and ctime of `finalized`, and all earlier bytes.
"""

from __future__ import annotations

import struct
import zlib
from array import array
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field

from hdfsd.base.ids import BlockId
from hdfsd.datanode.replicas.columns import ReplicaColumns, ReplicaListing, fits_columns
from hdfsd.datanode.replicas.layout import directory_key
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.protocol.wire.replica_state import ReplicaState

_VERSION = 1
_HEADER = struct.Struct("=3q")
_NUMBER = struct.Struct("=q")


@dataclass(frozen=True, slots=True)
class SavedList:
    columns: dict[int, ReplicaColumns]
    """The replicas by `directory_key`."""
    doubtful: set[int]
    """The keys of the other directories with replicas, which a start must read from the disk."""
    saved_ms: int = field(default=0, compare=False)
    """The time at which a decoded list was saved."""

    @classmethod
    def of(cls, listing: ReplicaListing, unsettled: Iterable[BlockId]) -> SavedList:
        """Keeps the directories that have only good replicas, and no `unsettled` block."""
        columns, doubts = dict(listing.columns), list(unsettled)
        loose: defaultdict[int, list[Replica]] = defaultdict(list)
        for replica in listing.objects:
            if fits_columns(replica):
                loose[directory_key(replica.block_id)].append(replica)
            elif replica.base_state is ReplicaState.FINALIZED:
                doubts.append(replica.block_id)
        for key, replicas in loose.items():
            replicas = sorted((*replicas, *columns.get(key, ())), key=lambda one: one.block_id)
            columns[key] = ReplicaColumns.of(replicas[0].storage_id, replicas)
        return cls(columns, set()).doubting(doubts)

    def doubting(self, block_ids: Iterable[BlockId]) -> SavedList:
        """Returns a list without these blocks' directories, which a start must read instead."""
        keys = self.doubtful.union(map(directory_key, block_ids))
        return SavedList({k: one for k, one in self.columns.items() if one and k not in keys}, keys)

    def encode(self, place: bytes, wall_ms: int) -> bytes:
        """Returns the file's content, which is valid only with the same `place`."""
        numbers = array("q", [_VERSION, wall_ms, len(self.doubtful), *sorted(self.doubtful)])
        for one in self.columns.values():
            numbers += array("q", [len(one)]) + one.ids + one.lengths + one.stamps
        body = numbers.tobytes()
        return body + _seal(body, place)

    @classmethod
    def decode(cls, data: bytes, place: bytes, storage_id: str, times_ms: range) -> SavedList:
        """Raises ValueError with the reason if the list must not be used. It must have been saved
        at one of `times_ms`."""
        body = data[: -_NUMBER.size]
        if len(body) < _HEADER.size or data[len(body) :] != _seal(body, place):
            raise ValueError("it is damaged, or the volume has changed")
        version, saved_ms, at = _HEADER.unpack_from(body)
        if version != _VERSION:
            raise ValueError(f"it has the unknown version {version}")
        if saved_ms not in times_ms:
            raise ValueError("it has expired (dfs.datanode.replica.cache.expiry.time)")
        numbers = array("q", body[_HEADER.size :])
        found = cls({}, set(numbers[:at]), saved_ms)
        while at < len(numbers):
            count = numbers[at]
            starts = range(at + 1, at + 1 + 3 * count, count)
            columns = ReplicaColumns(storage_id, *(numbers[one : one + count] for one in starts))
            found.columns[columns.key], at = columns, starts.stop
        return found


def _seal(body: bytes, place: bytes) -> bytes:
    return _NUMBER.pack(zlib.crc32(body, zlib.crc32(place)))

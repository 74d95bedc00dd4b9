"""Core. Good finalized replicas in columns, where each takes 24 bytes."""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import chain, compress, repeat
from typing import cast

from hdfsd.base.ids import BlockId, GenStamp
from hdfsd.datanode.replicas.layout import directory_key
from hdfsd.datanode.replicas.replica import NO_RECOVERY, Replica
from hdfsd.protocol.wire.replica_state import ReplicaState

Entry = tuple[BlockId, int, GenStamp, ReplicaState]
"""The id, length, generation stamp and state of a replica, as a full block report has them."""
_INT64 = range(-(1 << 63), 1 << 63)


def fits_columns(replica: Replica) -> bool:
    """Returns whether columns can hold all that is known of a replica."""
    return (
        replica.state is ReplicaState.FINALIZED
        and replica.acked == replica.on_disk
        and (replica.corrupt, replica.recovery_id, replica.original) == ("", NO_RECOVERY, None)
        and replica.block_id in _INT64
        and replica.gen_stamp in _INT64
    )


@dataclass(frozen=True, slots=True)
class ReplicaColumns:
    """Replicas of one directory, sorted by id. A change makes a copy, so snapshots can share the
    columns. A volume has 1,024 directories, which keeps the copies short."""

    storage_id: str
    ids: array[int]
    lengths: array[int]
    stamps: array[int]

    @classmethod
    def of(cls, storage_id: str, replicas: list[Replica]) -> ReplicaColumns:
        """Packs sorted replicas that belong in one directory and pass `fits_columns`."""
        return cls(
            storage_id,
            array("q", [replica.block_id for replica in replicas]),
            array("q", [replica.on_disk for replica in replicas]),
            array("q", [replica.gen_stamp for replica in replicas]),
        )

    @property
    def key(self) -> int:
        """The `directory_key` of the replicas, of which there must be at least one."""
        return directory_key(self.ids[0])

    def __len__(self) -> int:
        return len(self.ids)

    def __iter__(self) -> Iterator[Replica]:
        return map(self.replica, range(len(self)))

    def entries(self) -> Iterator[Entry]:
        rows = zip(self.ids, self.lengths, self.stamps, repeat(ReplicaState.FINALIZED))
        return cast("Iterator[Entry]", rows)

    def get(self, block_id: BlockId) -> Replica | None:
        row = bisect_left(self.ids, block_id)
        return self.replica(row) if row < len(self.ids) and self.ids[row] == block_id else None

    def adding(self, replica: Replica) -> ReplicaColumns:
        """Returns a copy with the replica of a further block."""
        row, new = bisect_left(self.ids, replica.block_id), self._copy()
        new.ids.insert(row, replica.block_id)
        new.lengths.insert(row, replica.on_disk)
        new.stamps.insert(row, replica.gen_stamp)
        return new

    def without(self, block_id: BlockId) -> ReplicaColumns:
        """Returns a copy without a replica that these columns have."""
        row, new = bisect_left(self.ids, block_id), self._copy()
        del new.ids[row], new.lengths[row], new.stamps[row]
        return new

    def _copy(self) -> ReplicaColumns:
        return ReplicaColumns(self.storage_id, self.ids[:], self.lengths[:], self.stamps[:])

    def replica(self, row: int) -> Replica:
        block_id, stamp = BlockId(self.ids[row]), GenStamp(self.stamps[row])
        length = self.lengths[row]
        return Replica(block_id, stamp, ReplicaState.FINALIZED, length, length, self.storage_id)


@dataclass(slots=True)
class ReplicaListing:
    """The replicas of one volume at one moment."""

    objects: list[Replica] = field(default_factory=list)
    """The replicas that are not in `columns`, among them all corrupt and unfinished ones."""
    columns: dict[int, ReplicaColumns] = field(default_factory=dict)
    """The other replicas, by `directory_key`."""

    @classmethod
    def of(cls, replicas: Iterable[Replica]) -> ReplicaListing:
        """Returns `replicas` itself if it is a listing, and a new listing otherwise."""
        return replicas if isinstance(replicas, ReplicaListing) else cls(list(replicas))

    def __len__(self) -> int:
        return len(self.objects) + sum(map(len, self.columns.values()))

    def __iter__(self) -> Iterator[Replica]:
        return chain(*self.columns.values(), self.objects)

    def append(self, replica: Replica) -> None:
        self.objects.append(replica)

    def entries(self) -> Iterator[Entry]:
        """Returns the entries for a full block report, without making an object of each replica."""
        others = ((r.block_id, r.on_disk, r.gen_stamp, r.base_state) for r in self.objects)
        return chain(*(columns.entries() for columns in self.columns.values()), others)

    def pieces(self, size: int) -> Iterator[ReplicaListing]:
        """Divides the listing into at least one piece. Each has about `size` replicas."""
        piece, count = ReplicaListing(), 0
        for key, columns in self.columns.items():
            piece.columns[key] = columns
            if (count := count + len(columns)) >= size:
                yield piece
                piece, count = ReplicaListing(), 0
        piece.objects = self.objects[:size]
        yield piece
        for start in range(size, len(self.objects), size):
            yield ReplicaListing(self.objects[start : start + size])

    def without(self, block_ids: frozenset[BlockId]) -> ReplicaListing:
        """Returns a listing without the replicas of these blocks."""
        if not block_ids:
            return self
        rest = ReplicaListing([one for one in self.objects if one.block_id not in block_ids])
        for key, old in self.columns.items():
            if block_ids.isdisjoint(old.ids):
                rest.columns[key] = old
            elif any(stays := [block_id not in block_ids for block_id in old.ids]):
                kept = (compress(column, stays) for column in (old.ids, old.lengths, old.stamps))
                rest.columns[key] = ReplicaColumns(old.storage_id, *(array("q", k) for k in kept))
        return rest

    def select(self, block_ids: set[BlockId]) -> list[Replica]:
        """Returns the listed replicas of these blocks."""
        found = [replica for replica in self.objects if replica.block_id in block_ids]
        for block_id in sorted(block_ids):
            columns = self.columns.get(directory_key(block_id))
            if columns and (replica := columns.get(block_id)):
                found.append(replica)
        return found

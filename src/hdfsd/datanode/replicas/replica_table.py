"""Core. The replicas of a block pool by id, most of them in columns."""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from typing import cast
from weakref import WeakValueDictionary

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.ids import BlockId
from hdfsd.datanode.replicas.columns import ReplicaColumns, ReplicaListing, fits_columns
from hdfsd.datanode.replicas.layout import directory_key
from hdfsd.datanode.replicas.replica import Replica


class ReplicaTable:
    """A map from block ids to replicas.

    `get` returns the same object until the replica is replaced, even by an equal one. Callers rely
    on that to notice a replica that was deleted and copied back while they read its files.
    """

    def __init__(self, sizes: Sizes = ORDINARY) -> None:
        self._sizes = sizes
        self._objects: dict[BlockId, Replica] = {}
        self._columns: defaultdict[int, dict[str, ReplicaColumns]] = defaultdict(dict)
        """The other replicas, by `directory_key` and storage id."""
        self._in_use: WeakValueDictionary[BlockId, Replica] = WeakValueDictionary()
        """The objects that callers still hold for replicas in columns."""

    def __len__(self) -> int:
        packed = (columns for shares in self._columns.values() for columns in shares.values())
        return len(self._objects) + sum(map(len, packed))

    def get(self, block_id: BlockId) -> Replica | None:
        if replica := self._objects.get(block_id) or self._in_use.get(block_id):
            return replica
        for columns in self._columns.get(directory_key(block_id), {}).values():
            row = bisect_left(ids := columns.ids, block_id)
            if row < len(ids) and ids[row] == block_id:  # A call for each volume would cost more.
                replica = self._in_use[block_id] = columns.replica(row)
                return replica
        return None

    def put(self, replica: Replica) -> None:
        """Adds a replica or replaces the one of the same block."""
        block_id, storage_id = replica.block_id, replica.storage_id
        if block_id not in self._objects:
            self.discard(block_id)
        self._objects[block_id] = replica
        if len(self._objects) > self._sizes.replica_objects and fits_columns(replica):
            shares = self._columns[directory_key(block_id)]
            columns = shares.get(storage_id) or ReplicaColumns.of(storage_id, [])
            shares[storage_id] = columns.adding(replica)
            self._in_use[block_id] = self._objects.pop(block_id)

    def swap(self, old: Replica, new: Replica) -> bool:
        """Replaces a replica if the table has this very object, and returns whether it did."""
        if is_known := self._objects.get(old.block_id) is old:
            self._objects[old.block_id] = new
        return is_known

    def adopt(self, columns: ReplicaColumns) -> bool:
        """Adds the replicas of a directory at once. Returns False, and changes nothing, if the
        directory or one of its blocks is known, or if there is room for them as objects."""
        shares, ids = self._columns[columns.key], set(columns.ids)
        if (
            len(self._objects) + len(columns) <= self._sizes.replica_objects
            or columns.storage_id in shares
            or not self._objects.keys().isdisjoint(cast("set[BlockId]", ids))
            or not all(ids.isdisjoint(other.ids) for other in shares.values())
        ):
            return False
        shares[columns.storage_id] = columns
        return True

    def discard(self, block_id: BlockId) -> None:
        if self._objects.pop(block_id, None) is None and (replica := self.get(block_id)):
            shares = self._columns[directory_key(block_id)]
            shares[replica.storage_id] = shares[replica.storage_id].without(block_id)
            del self._in_use[block_id]

    def remove_storage(self, storage_id: str) -> ReplicaListing:
        """Removes and returns the replicas of a volume."""
        removed = self.listing(storage_id)
        for replica in removed.objects:
            del self._objects[replica.block_id]
        for key in removed.columns:
            del self._columns[key][storage_id]
        for replica in list(self._in_use.values()):
            if replica.storage_id == storage_id:
                del self._in_use[replica.block_id]
        return removed

    def listing(self, storage_id: str) -> ReplicaListing:
        """Returns one entry of `listings`, without visiting the columns of the other volumes."""
        directories = sorted(self._columns.items())
        return ReplicaListing(
            [replica for replica in self._objects.values() if replica.storage_id == storage_id],
            {key: shares[storage_id] for key, shares in directories if storage_id in shares},
        )

    def listings(self) -> defaultdict[str, ReplicaListing]:
        """Returns a snapshot of all replicas by storage id. It copies no columns."""
        found: defaultdict[str, ReplicaListing] = defaultdict(ReplicaListing)
        for replica in self._objects.values():
            found[replica.storage_id].append(replica)
        for key, shares in sorted(self._columns.items()):
            for storage_id, columns in shares.items():
                found[storage_id].columns[key] = columns
        return found

"""Core. The surplus replicas that were chosen for deletion and are not reported as deleted yet
(Hadoop's ExcessRedundancyMap). blocks.repair.removals chooses them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Sized

from hdfsd.base.containers.paged_dict import PagedDict
from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.datanodes import Storage


class ExcessReplicas:
    def __init__(self) -> None:
        self.by_block: PagedDict[tuple[int, ...]] = PagedDict()
        """The indexes of the storages with a surplus replica. Only this class changes them."""
        self._by_storage: defaultdict[int, set[BlockId]] = defaultdict(set)
        self.count = 0
        self.on_added: Callable[[tuple[int, BlockId, Storage]], None] | None = None
        """A function that gets the time, the block and the storage of each new surplus replica."""

    def storages(self, block_id: BlockId) -> Collection[int]:
        """Returns the indexes of the storages whose replica of this block is surplus."""
        return self.by_block.get(block_id) or ()

    def blocks_on(self, storage: Storage) -> list[BlockId]:
        """Returns the blocks whose replica on this storage is surplus."""
        return list(self._by_storage.get(storage.index, ()))

    def add(self, block_id: BlockId, storage: Storage, now_ms: int) -> None:
        self.by_block[block_id] = (*self.by_block.get(block_id, ()), storage.index)
        self._by_storage[storage.index].add(block_id)
        self.count += 1
        if self.on_added is not None:
            self.on_added((now_ms, block_id, storage))

    def discard(self, block_id: BlockId, storage: Storage) -> None:
        indexes = self.by_block.get(block_id)
        if indexes is not None and storage.index in indexes:
            self._unlist(block_id, storage.index)
            self.count -= 1
            if len(indexes) == 1:
                del self.by_block[block_id]
            else:
                self.by_block[block_id] = tuple(one for one in indexes if one != storage.index)

    def moved(self, block_id: BlockId, before: Storage, after: Storage) -> None:
        """Call this when a replica has moved between two volumes of one DataNode."""
        indexes = self.by_block.get(block_id)
        if indexes is not None and before.index in indexes:
            self.by_block[block_id] = tuple(set(indexes) - {before.index} | {after.index})
            self._unlist(block_id, before.index)
            self._by_storage[after.index].add(block_id)

    def forget(self, block_id: BlockId) -> None:
        if indexes := self.by_block.get(block_id):
            self.count -= len(indexes)
            for index in indexes:
                self._unlist(block_id, index)
            del self.by_block[block_id]

    def _unlist(self, block_id: BlockId, index: int) -> None:
        self._by_storage[index].remove(block_id)
        if not self._by_storage[index]:
            del self._by_storage[index]

    def clear(self) -> list[Sized]:
        """Forgets all replicas, and returns the tables for the caller to free."""
        tables: list[Sized] = [self.by_block.detach(), *self._by_storage.values()]
        self._by_storage.clear()
        self.count = 0
        return tables

"""Core. Which blocks DataNodes keep locked in memory, and which ones they are asked to.

A scan of the cache directives (namenode.state.cache_scan) computes how many cached replicas each
block should have. `assign` chooses the DataNodes, `commands` returns their work, and their cache
reports list what they have cached. Behaviour: Hadoop's CacheReplicationMonitor, CachedBlock and
DatanodeManager.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from hdfsd.base.ids import BlockId
from hdfsd.base.ports.randomness import Dice
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry
from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import datanode, hdfs


@dataclass(slots=True)
class _Work:
    """Blocks that a DataNode has to cache or to release, with their lengths."""

    blocks: dict[BlockId, int] = field(default_factory=dict)
    total_bytes: int = 0

    def add(self, block_id: BlockId, length: int) -> None:
        self.blocks[block_id] = length
        self.total_bytes += length

    def discard(self, block_id: BlockId) -> None:
        self.total_bytes -= self.blocks.pop(block_id, 0)


@dataclass(slots=True)
class _NodeCache:
    cached: set[BlockId] = field(default_factory=set)
    to_cache: _Work = field(default_factory=_Work)
    to_uncache: _Work = field(default_factory=_Work)
    asked_ms: int | None = None
    """The time at which the DataNode last got its commands; None if work has been assigned since
    then."""


@dataclass(slots=True)
class _CachedBlock:
    """The DataNodes of a block, in the order in which they were added."""

    cached: dict[DataNode, None] = field(default_factory=dict)
    to_cache: dict[DataNode, None] = field(default_factory=dict)
    to_uncache: dict[DataNode, None] = field(default_factory=dict)

    @property
    def is_idle(self) -> bool:
        return not (self.cached or self.to_cache or self.to_uncache)


class CachedBlocks:
    def __init__(self, blocks: BlockMap, datanodes: DataNodeRegistry, dice: Dice) -> None:
        self._map = blocks
        self._datanodes = datanodes
        self._dice = dice
        self._blocks: dict[BlockId, _CachedBlock] = {}
        self._nodes: dict[DataNode, _NodeCache] = {}
        self._rounds = 0
        """A counter that each call of `assign` or `drop_work` increments. A running `assign` stops
        if the counter has changed during one of its pauses, because its plan is outdated then."""

    def __len__(self) -> int:
        """Returns the number of blocks that are cached or shall be."""
        return len(self._blocks)

    # --- what is cached ---

    def report(self, node: DataNode, block_ids: Iterable[BlockId]) -> None:
        """Processes a cache report, which names all blocks that the DataNode has cached."""
        own, reported = self._node(node), set(block_ids)
        for block_id in own.cached - reported:
            self._blocks[block_id].cached.pop(node, None)
            self._cancel(block_id, node, caching=False)
            self._drop_idle(block_id)
        for block_id in reported - own.cached:
            self._block(block_id).cached[node] = None
        own.cached = reported
        for block_id in reported.intersection(own.to_cache.blocks):
            self._cancel(block_id, node, caching=True)

    def holders(self, block_id: BlockId) -> Sequence[DataNode]:
        """Returns the DataNodes that have the block cached."""
        block = self._blocks.get(block_id)
        return list(block.cached) if block is not None else ()

    def mark(self, located: hdfs.LocatedBlockProto, block_id: BlockId) -> None:
        """Marks the locations at which the block is cached."""
        block = self._blocks.get(block_id)
        if block is None or not block.cached:
            return
        uuids = {node.uuid for node in block.cached}
        for index, location in enumerate(located.locs):
            located.isCached[index] = location.id.datanodeUuid in uuids

    # --- what should be cached ---

    def assign(self, wanted: Mapping[BlockId, int]) -> Generator[None]:
        """Chooses DataNodes so that each block gets its number of cached replicas, and others are
        released. `wanted` must not change meanwhile. A newer call ends an older one."""
        self._rounds += 1
        this_round = self._rounds
        for node in [n for n in self._nodes if not (n.alive and n.cache_capacity)]:
            self._forget(node)  # A DataNode that restarted without a cache sends no reports.
        for node in list(self._nodes):
            self._drop_what_does_not_fit(node)
        for number, block_id in enumerate([*wanted, *(self._blocks.keys() - wanted.keys())], 1):
            self._assign(block_id, wanted.get(block_id, 0))
            if number % self._map.sizes.cached_blocks_step == 0:
                yield
                if self._rounds != this_round:
                    return
        for own in self._nodes.values():
            own.asked_ms = None

    def drop_work(self) -> None:
        """Drops the work of all DataNodes, because another NameNode decides now."""
        self._rounds += 1
        for node, own in self._nodes.items():
            for block_id in [*own.to_cache.blocks, *own.to_uncache.blocks]:
                self._cancel(block_id, node, caching=True)
                self._cancel(block_id, node, caching=False)
                self._drop_idle(block_id)

    def commands(
        self, node: DataNode, pool_id: str, now_ms: int, retry_ms: int
    ) -> list[datanode.DatanodeCommandProto]:
        """Returns the cache commands for a DataNode. They are repeated after `retry_ms` until its
        reports show that the work is done."""
        own = self._nodes.get(node)
        if own is None or (own.asked_ms is not None and now_ms - own.asked_ms < retry_ms):
            return []
        actions = datanode.BlockIdCommandProto
        found = [
            _command(action, pool_id, work.blocks)
            for action, work in ((actions.CACHE, own.to_cache), (actions.UNCACHE, own.to_uncache))
            if work.blocks
        ]
        if found:
            own.asked_ms = now_ms
        return found

    def _assign(self, block_id: BlockId, replication: int) -> None:
        block = self._block(block_id)
        row = self._map.row(block_id)
        # A DataNode releases a block by itself when it is written again or deleted, but its last
        # report may still name it.
        needed = replication if row != NO_ROW and self._map.is_complete(row) else 0
        for node in list(block.to_cache):
            if len(block.cached) >= needed or all(
                storage.node is not node for storage in self._map.good_holders(row)
            ):
                self._cancel(block_id, node, caching=True)
        kept = len(block.cached) - len(block.to_uncache)
        for node in list(block.to_uncache)[: max(0, needed - kept)]:
            self._cancel(block_id, node, caching=False)
        surplus = len(block.cached) - len(block.to_uncache) - needed
        missing = needed - len(block.cached) - len(block.to_cache)
        if surplus > 0:
            self._release(block_id, block, surplus)
        elif missing > 0:
            self._cache(row, block, missing)
        self._drop_idle(block_id)

    def _release(self, block_id: BlockId, block: _CachedBlock, count: int) -> None:
        possible = [node for node in block.cached if node not in block.to_uncache]
        self._dice.shuffle(possible)
        row = self._map.row(block_id)
        length = self._map.length(row) if row != NO_ROW else 0
        for node in possible[:count]:
            block.to_uncache[node] = None
            self._node(node).to_uncache.add(block_id, length)

    def _cache(self, row: int, block: _CachedBlock, count: int) -> None:
        block_id, length = self._map.block_id(row), self._map.length(row)
        possible = [
            storage.node
            for storage in self._map.holders(row)
            if storage.node.alive
            and storage.node.in_service
            and not self._map.is_corrupt(row, storage)
            and storage.node not in block.cached
            and storage.node not in block.to_cache
            and self._free_bytes(storage.node) >= max(1, length)
        ]
        for _ in range(min(count, len(possible))):
            node = self._choose(possible)
            possible.remove(node)
            block.to_cache[node] = None
            self._node(node).to_cache.add(block_id, length)

    def _choose(self, nodes: Sequence[DataNode]) -> DataNode:
        """Chooses a DataNode, if possible one that is not stale. Nodes with a larger share of free
        cache are chosen more often."""
        now_ms = self._datanodes.now_ms
        fresh = [node for node in nodes if not self._datanodes.is_stale(node, now_ms)] or nodes
        shares = [max(1e-6, _unused_bytes(node) / (node.cache_capacity or 1)) for node in fresh]
        at = self._dice.fraction() * sum(shares)
        for node, share in zip(fresh, shares, strict=True):
            at -= share
            if at < 0:
                return node
        return fresh[-1]

    def _free_bytes(self, node: DataNode) -> int:
        """Returns the cache space that will be free when the DataNode has done its work."""
        own = self._node(node)
        return _unused_bytes(node) - own.to_cache.total_bytes + own.to_uncache.total_bytes

    def _drop_what_does_not_fit(self, node: DataNode) -> None:
        """Cancels the caching of blocks that do not fit. The DataNode would refuse them, and
        another DataNode may have room."""
        free = _unused_bytes(node)
        for block_id, length in list(self._node(node).to_cache.blocks.items()):
            if length > free:
                self._cancel(block_id, node, caching=True)
                self._drop_idle(block_id)
            else:
                free -= length

    # --- records ---

    def _node(self, node: DataNode) -> _NodeCache:
        return self._nodes.setdefault(node, _NodeCache())

    def _block(self, block_id: BlockId) -> _CachedBlock:
        return self._blocks.setdefault(block_id, _CachedBlock())

    def _cancel(self, block_id: BlockId, node: DataNode, *, caching: bool) -> None:
        block, own = self._blocks[block_id], self._nodes[node]
        (block.to_cache if caching else block.to_uncache).pop(node, None)
        (own.to_cache if caching else own.to_uncache).discard(block_id)

    def _drop_idle(self, block_id: BlockId) -> None:
        if self._blocks[block_id].is_idle:
            del self._blocks[block_id]

    def _forget(self, node: DataNode) -> None:
        own = self._nodes.pop(node)
        for block_id in {*own.cached, *own.to_cache.blocks, *own.to_uncache.blocks}:
            block = self._blocks[block_id]
            for nodes in (block.cached, block.to_cache, block.to_uncache):
                nodes.pop(node, None)
            self._drop_idle(block_id)


def _unused_bytes(node: DataNode) -> int:
    return node.cache_capacity - node.cache_used


def _command(
    action: datanode.BlockIdCommandProto.Action, pool_id: str, block_ids: Iterable[BlockId]
) -> datanode.DatanodeCommandProto:
    return datanode.DatanodeCommandProto(
        cmdType=datanode.DatanodeCommandProto.BlockIdCommand,
        blkIdCmd=datanode.BlockIdCommandProto(
            action=action, blockPoolId=pool_id, blockIds=[uint64(each) for each in block_ids]
        ),
    )

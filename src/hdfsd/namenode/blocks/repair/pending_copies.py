"""Core. The replicas that DataNodes are about to report: copies that the NameNode has ordered, and
replicas from a client's pipeline (Hadoop's PendingReconstructionBlocks)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence, Sized
from functools import cache
from typing import NamedTuple

from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.datanodes import DataNode, Storage, release_space
from hdfsd.namenode.blocks.pacing.grants import RepairGrants


class _Awaited(NamedTuple):
    targets: list[Storage]
    since_ms: int
    written: bool = False
    """Whether the replicas were written in the client's pipeline; only their reports are
    missing."""
    source: DataNode | None = None
    """The DataNode that makes the copies ordered last."""
    is_paced: bool = False
    """Whether the copies use up the capacity of their targets (blocks.pacing.grants)."""


class PendingCopies:
    def __init__(self, grants: RepairGrants) -> None:
        self._grants = grants
        self._pending: dict[BlockId, _Awaited] = {}
        self._by_node: defaultdict[DataNode, set[BlockId]] = defaultdict(set)
        """The blocks of which each DataNode is the source or a target."""
        self.delay_ms: Callable[[DataNode | None, int], int] = lambda *_: 0
        """The function that tells how long this NameNode has kept a node waiting since a time."""
        self.arrived_count = 0
        """The number of blocks so far whose ordered copies have all arrived."""
        self.timed_out_count = 0
        """The number of blocks so far whose ordered copies did not arrive in time."""

    @property
    def block_ids(self) -> Collection[BlockId]:
        """The blocks with awaited replicas. The collection follows later changes."""
        return self._pending

    @property
    def count(self) -> int:
        return len(self._pending)

    @property
    def has_orders(self) -> bool:
        """Whether copies that this NameNode has ordered are still on their way."""
        return any(not pending.written for pending in self._pending.values())

    def count_of(self, node: DataNode) -> int:
        """Counts the blocks that the node is sending or receiving."""
        return len(self._by_node.get(node, ()))

    def awaited(self, block_id: BlockId) -> Sequence[Storage]:
        """Returns the storages that are about to report a replica of this block."""
        pending = self._pending.get(block_id)
        return pending.targets if pending else ()

    def unreported(self, block_id: BlockId) -> list[Storage]:
        """Returns the storages that finalized a replica in the writer's pipeline but did not report
        it yet."""
        pending = self._pending.get(block_id)
        return list(pending.targets) if pending is not None and pending.written else []

    def on_the_way(self) -> list[tuple[BlockId, int, int]]:
        """Returns each block that is being copied, with the start time and the number of copies."""
        found = self._pending.items()
        return [(block_id, one.since_ms, len(one.targets)) for block_id, one in found]

    def expect_written(self, block_id: BlockId, targets: list[Storage], now_ms: int) -> None:
        """Records that a client has written the block to `targets`, which will report it."""
        self._set(block_id, _Awaited(targets, now_ms, written=True))

    def expect_copies(
        self, block_id: BlockId, source: DataNode, targets: list[Storage], now_ms: int
    ) -> None:
        """Records that copies to `targets` were ordered. They replace earlier targets."""
        is_paced = self._grants.offers_room(source)
        self._set(block_id, _Awaited(targets, now_ms, False, source, is_paced))

    def received(self, block_id: BlockId, storage: Storage) -> None:
        """Call this when a replica has arrived, which is no longer pending then."""
        pending = self._pending.get(block_id)
        if pending is None:
            return
        left = [t for t in pending.targets if t.node is not storage.node]
        self.arrived_count += not (left or pending.written)
        self._set(block_id, _Awaited(left, *pending[1:]) if left else None)

    def forget(self, block_id: BlockId) -> None:
        if block_id in self._pending:
            self._cancel(block_id)

    def cancel_from(self, block_id: BlockId, source: DataNode) -> None:
        """Stops waiting for the block's copies if `source` was to send them."""
        pending = self._pending.get(block_id)
        if pending is not None and pending.source is source:
            self._cancel(block_id)

    def cancel_node(self, node: DataNode, *, written: bool) -> Iterator[BlockId]:
        """Stops waiting for the copies from and to the node, and yields each affected block. With
        `written`, this includes the replicas from clients' pipelines."""
        for block_id in sorted(self._by_node.get(node, ())):
            pending = self._pending[block_id]
            if pending.written and not written:
                continue
            lost = pending.source is node
            kept = [t for t in pending.targets if t.node is not node and not lost]
            self._cancel(block_id, kept)
            yield block_id

    def expire(self, limit_ms: int, among: Iterable[BlockId] | None = None) -> Iterator[BlockId]:
        """Stops waiting for the blocks that have been pending since `limit_ms`, and yields each.
        The time in which this NameNode has kept their DataNodes waiting does not count."""
        delay_ms = cache(self.delay_ms)
        for block_id in list(self._pending) if among is None else among:
            pending = self._pending.get(block_id)
            if pending is None or pending.since_ms > limit_ms:
                continue
            targets, since_ms, _, source, _ = pending
            late_ms = limit_ms - since_ms
            if delay_ms(source, since_ms) > late_ms or any(
                delay_ms(one.node, since_ms) > late_ms for one in targets
            ):
                continue
            self._cancel(block_id)
            self.timed_out_count += 1
            yield block_id

    def clear(self) -> list[Sized]:
        """Stops waiting for all replicas, and returns the tables for the caller to free."""
        tables: list[Sized] = [list(self._pending.values()), *self._by_node.values()]
        self._pending.clear()
        self._by_node.clear()
        self._grants.incoming.clear()
        return tables

    def _cancel(self, block_id: BlockId, kept: Sequence[Storage] = ()) -> None:
        """Stops waiting for all targets but `kept`, and frees the space reserved for the copies."""
        pending = self._pending[block_id]
        if not pending.written:
            release_space(target for target in pending.targets if target not in kept)
        self._set(block_id, pending._replace(targets=list(kept)) if kept else None)

    def _set(self, block_id: BlockId, pending: _Awaited | None) -> None:
        """Replaces the awaited replicas of a block."""
        if (before := self._pending.get(block_id)) is not None:
            self._count(block_id, before, -1)
        if pending is not None and pending.targets:
            self._pending[block_id] = pending
            self._count(block_id, pending, 1)
        else:
            self._pending.pop(block_id, None)

    def _count(self, block_id: BlockId, pending: _Awaited, change: int) -> None:
        """Adds the block to the records of its DataNodes, or removes it if `change` is -1."""
        record = set.add if change > 0 else set.discard
        if pending.source is not None:
            record(self._by_node[pending.source], block_id)
        for target in pending.targets:
            record(self._by_node[target.node], block_id)
            if pending.is_paced:
                self._grants.incoming[target.node] += change

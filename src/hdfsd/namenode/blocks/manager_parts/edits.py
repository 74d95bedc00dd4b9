"""Core. Applies the effects of the namespace's edits to the block map, in transaction order."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.ids import FIRST_BLOCK_ID, Block, BlockId, GenStamp, InodeId, is_legacy
from hdfsd.base.twins import restated_in
from hdfsd.namenode.blocks.blockmap import (
    NO_ROW,
    SEQUENTIAL_END,
    BlockMap,
    BlockState,
    UnderConstruction,
    WrittenReplica,
)
from hdfsd.namenode.blocks.columns.table import Numbers, among
from hdfsd.namenode.blocks.datanodes import Storage, release_space
from hdfsd.namenode.blocks.manager_parts.lifecycle import BlockLifecycle
from hdfsd.namenode.blocks.manager_parts.writes import BlockWrites
from hdfsd.namenode.blocks.reconcile import Reconciler
from hdfsd.namenode.blocks.repair.redundancy import Redundancy
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.replica_state import ReplicaState


class BlockRules(NamedTuple):
    """The rules that say which blocks can be added and completed in bulk, with the same result as
    one by one."""

    first_id: int
    end_id: int
    reported_early: Collection[BlockId]
    """The blocks that are excluded, because their queued messages have to be processed after each
    edit."""
    last_group_id: int = 0


class BlockEdits:
    """The changes of blocks that the edit log records; a standby makes the same ones."""

    def __init__(
        self,
        *,
        blocks: BlockMap,
        redundancy: Redundancy,
        reconciler: Reconciler,
        lifecycle: BlockLifecycle,
        writes: BlockWrites,
        column_rows_min: int = ORDINARY.block_columns_from,
    ) -> None:
        self._column_rows_min = column_rows_min
        self._blocks = blocks
        self._redundancy = redundancy
        self._reconciler = reconciler
        self._lifecycle = lifecycle
        self._writes = writes
        self._copies: dict[BlockId, UnderConstruction] = {}
        """The blocks that truncations are making, by the block that each is copied from."""
        self.unowned = array("q")
        """The ids of complete blocks that no file has, and that wait for `remove_unowned`."""
        self.on_unowned: Callable[[], None] = lambda: None
        """This function is called when an edit has left blocks in `unowned`."""

    @restated_in("namenode.blocks.block_columns.add", "namenode.blocks.block_columns.add_groups")
    def add_block(
        self,
        inode_id: InodeId,
        block: Block,
        replication: int,
        under_construction: bool,
        targets: Sequence[Storage] = (),
        *,
        layout: Layout | None = None,
    ) -> None:
        """Adds a block of a file, or with `layout` a block group. It is complete at once unless it
        is under construction."""
        state = BlockState.UNDER_CONSTRUCTION if under_construction else BlockState.COMPLETE
        if layout is None:
            self._blocks.add(inode_id, block, replication, state)
        else:
            self._blocks.add_group(inode_id, block, layout, state)
            self._reconciler.group_id_seen = max(self._reconciler.group_id_seen, block.block_id)
        self.note_block(block)
        if targets:
            self._writes.set_expected(block.block_id, targets)
        self._reconciler.replay(block.block_id)

    def rules(self) -> BlockRules:
        reconciler = self._reconciler
        # Where old blocks have random ids, even an id above all others may be taken.
        end_id = 0 if reconciler.legacy_limit else SEQUENTIAL_END
        first_id = max(FIRST_BLOCK_ID, reconciler.block_id_seen + 1)
        reported = reconciler.queued_messages.block_ids
        return BlockRules(first_id, end_id, reported, reconciler.group_id_seen)

    def add_complete_blocks(self, ids: bytes, stamps: bytes, *others: bytes) -> None:
        """Adds blocks that follow the `rules`, given as the columns of `BlockMap.add_complete`."""
        if ids:
            self._blocks.add_complete(ids, stamps, *others)
            last_id, stamp = array("q", ids)[-1], max(array("q", stamps))
            self.note_block(Block(BlockId(last_id), 0, GenStamp(stamp)))

    def note_block(self, block: Block) -> None:
        """Records that the namespace has this block. Blocks with a newer id or generation stamp are
        from the future."""
        self.update_gen_stamp(block.gen_stamp)
        reconciler = self._reconciler
        if block.block_id > reconciler.block_id_seen:
            if not is_legacy(block, reconciler.legacy_limit):
                reconciler.block_id_seen = block.block_id

    def add_copy(
        self,
        inode_id: InodeId,
        block: Block,
        replication: int,
        source: BlockId,
        *,
        keeps_source: bool = True,
    ) -> None:
        """Adds a block that recovery will create on the nodes of `source`. Without `keeps_source`,
        the source is removed when the new block is completed or removed."""
        holders = self._blocks.good_holders(self._blocks.require_row(source))
        self.add_block(inode_id, block, replication, True, holders)
        construction = self._blocks.open[self._blocks.require_row(block.block_id)]
        construction.truncate_to = block.num_bytes
        self._set_source(construction, source, keeps_source=keeps_source)

    def resume_truncation(self, block_id: BlockId, length: int, source: Block | None) -> None:
        """Call this for an unfinished truncation in an image, after all of its blocks are added."""
        row = self._blocks.require_row(block_id)
        construction = self._blocks.open[row]
        construction.truncate_to = length
        if source is not None:
            in_snapshot = self._blocks.row(source.block_id) != NO_ROW
            if not in_snapshot:
                self.add_block(
                    self._blocks.inode_id(row), source, self._blocks.replication(row), False
                )
            self._set_source(construction, source.block_id, keeps_source=in_snapshot)

    def _set_source(self, copy: UnderConstruction, source: BlockId, *, keeps_source: bool) -> None:
        copy.copy_of, copy.keeps_source = source, keeps_source
        self._copies[source] = copy

    def update_block(self, inode_id: InodeId, old: Block, new: Block, complete: bool) -> None:
        """Sets a new length or generation stamp. With `complete`, an active NameNode commits the
        block and completes it when there are enough replicas; a standby completes it in any
        case."""
        row = self._blocks.require_row(new.block_id)
        self._blocks.set_inode(row, inode_id)
        self._set_block(row, new)
        self.update_gen_stamp(new.gen_stamp)
        construction = self._blocks.open.get(row)
        if complete and construction is not None:
            if self._lifecycle.active:
                self._writes.commit(row)
            elif row in self._blocks.layouts:
                self._reconciler.commit(row)
                self._reconciler.complete(row)
            else:
                self._reconciler.commit(row)
                self._reconciler.note_abandoned(row)
                self._reconciler.set_complete(row)
            self.drop_source(construction)
        self._reconciler.replay(new.block_id)

    def give_up(self, block_id: BlockId) -> None:
        """Completes a block that nobody will finish, whatever replicas it has."""
        row = self._blocks.require_row(block_id)
        construction = self._blocks.open.get(row)
        if construction is not None:
            self._reconciler.commit(row)
            self._reconciler.complete(row)
            self.drop_source(construction)
            self._redundancy.evaluate(row)

    def drop_source(self, construction: UnderConstruction) -> None:
        """Call this when recovery no longer needs the block that a truncation copies."""
        source, construction.copy_of = construction.copy_of, None
        if source is not None:
            del self._copies[source]
            if not construction.keeps_source:
                self.remove_blocks([source])

    def reopen_block(
        self,
        block_id: BlockId,
        targets: Sequence[Storage] | None = None,
        *,
        truncate_to: int | None = None,
    ) -> None:
        """Puts a complete block under construction again (append, truncate), expected at `targets`
        or where its replicas are. These include replicas that the pipeline has written but that are
        not reported yet: otherwise a client that appends right after closing would be given an
        additional node that already has a replica and refuses another one."""
        row = self._blocks.require_row(block_id)
        holders = [*self._blocks.good_holders(row), *self._redundancy.pending.unreported(block_id)]
        self._redundancy.forget(block_id)
        for storage in holders:
            storage.node.invalidate.discard(block_id)
        self._blocks.set_state(row, BlockState.UNDER_CONSTRUCTION)
        self._blocks.open[row].truncate_to = truncate_to
        self._writes.set_expected(block_id, holders if targets is None else targets)

    def remove_blocks(self, block_ids: Sequence[BlockId]) -> None:
        """Removes blocks that no file has. An active NameNode orders the deletion of their
        replicas. Complete blocks that exceed one step wait in `unowned` (P7)."""
        kept = len(self.unowned)
        self.disown(block_ids)
        self.remove_unowned(kept)
        if self.unowned:
            self.on_unowned()

    def disown(self, block_ids: Sequence[BlockId]) -> None:
        """Works like `remove_blocks`, but leaves all complete blocks to `remove_unowned`."""
        blocks = self._blocks
        for block_id in block_ids:
            if block_id in self._copies:
                # The last snapshot of the block is deleted, but a truncation still has to copy it.
                self._copies[block_id].keeps_source = False
            elif blocks.open and (construction := blocks.open.get(blocks.row(block_id))):
                release_space(self._writes.reserved(block_id))
                self._remove(blocks.row(block_id))
                self.drop_source(construction)
            else:
                self.unowned.append(block_id)

    def remove_unowned(self, kept: int = 0) -> None:
        """Removes as many of the waiting blocks as one step allows, except the first `kept`."""
        step = self._blocks.sizes.removed_blocks_step
        ids = self.unowned[max(kept, len(self.unowned) - step) :]
        if len(ids) < self._column_rows_min:
            single = list(map(self._blocks.require_row, ids))
            del self.unowned[len(self.unowned) - len(ids) :]
        else:
            rows = self._last_step(np.asarray(ids))
            del self.unowned[-len(rows) :]
            single = self._remove_together(rows)
        for row in single:
            self._remove(row)

    def _last_step(self, ids: Numbers) -> Numbers:
        """Returns the rows of as many of the last blocks as one step can remove."""
        table = self._redundancy.table
        rows = table.replica_rows(ids)
        rows[rows == NO_ROW] = list(map(self._blocks.require_row, ids[rows == NO_ROW].tolist()))
        rows, costs = table.owners(rows), np.ones(len(rows), np.int64)
        for layout, at in table.by_layout(rows):
            costs[at] = layout.units if layout else 1
        return rows[
            -1 - costs[::-1].cumsum().searchsorted(self._blocks.sizes.removed_blocks_step) :
        ]

    def _remove_together(self, rows: Numbers) -> list[int]:
        """Removes complete blocks and groups. Returns those with corrupt or very many replicas,
        which it leaves alone."""
        redundancy, table, others = self._redundancy, self._redundancy.table, []
        reported = self._reconciler.queued_messages.block_ids, self._reconciler.grown.block_ids
        for layout, at in table.by_layout(rows):
            owners = rows[at]
            parts = owners[None, :] if layout is None else table.units(owners, layout)
            is_odd = table.are_unclear(parts.ravel(), table.holders(parts.ravel()))
            is_odd = np.logical_or.reduce(is_odd.reshape(parts.shape))
            others += owners[is_odd].tolist()
            parts = parts[:, ~is_odd].T.ravel()
            if len(parts):
                redundancy.removals.delete_all(parts, table.holders(parts))
                ids = table.ids(parts)
                for block_id in ids[redundancy.have_work(parts) | among(ids, *reported)].tolist():
                    self._forget(block_id)
                table.remove(owners[~is_odd], parts)
        return others

    def _remove(self, row: int) -> None:
        for part in self._blocks.parts(row):
            self._delete_replicas(part)
        self._blocks.remove(row)

    @restated_in("namenode.blocks.manager_parts.edits.BlockEdits._remove_together")
    def _delete_replicas(self, row: int) -> None:
        """Orders the deletion of all known replicas of a block, also unfinished and outdated ones
        (P22). A queue keeps only the last generation stamp for each block, so the most recent
        information about a replica is used last."""
        block, removals = self._blocks.block(row), self._redundancy.removals
        holders = self._blocks.holders(row)
        if (construction := self._blocks.open.get(row)) is not None:
            unfinished = [*construction.outdated, *construction.replicas]
            if self._blocks.open[self._blocks.owner(row)].recovery_id is not None:
                # A recovery that falls back on outdated replicas only guesses their stamps.
                unfinished.sort(key=lambda replica: replica.reported)
            for written in unfinished:
                removals.delete_unfinished(written.storage, written.block(block.block_id))
                if written.gen_stamp > block.gen_stamp:
                    # An append has changed the finalized replica.
                    holders = [one for one in holders if one.node is not written.storage.node]
        for storage in holders:
            mark = self._blocks.corrupt_mark(row, storage)
            replica = block if mark is None else replace(block, gen_stamp=GenStamp(mark.gen_stamp))
            removals.delete(storage, replica)
        self._forget(block.block_id)

    def _forget(self, block_id: BlockId) -> None:
        """Drops the orders and the waiting reports of a block or unit that is being removed."""
        removals, queued = self._redundancy.removals, self._reconciler.queued_messages
        if self._reconciler.grown.count:
            for message in self._reconciler.grown.take(block_id):
                removals.delete(message.storage, message.block)
        self._redundancy.forget(block_id)
        for message in queued.take(block_id) if queued.count else ():
            if message.state is None:
                message.storage.deleted_replicas.discard(block_id)
            elif self._reconciler.standby:
                removals.delete(message.storage, message.block)

    def set_replication(self, block_ids: Sequence[BlockId], replication: int) -> None:
        """Sets the replication of the blocks, and of the old block of an unfinished
        copy-on-truncate. Callers pass that old block only while a snapshot holds it (S5)."""
        for block_id in block_ids:
            row = self._blocks.require_row(block_id)
            is_lowered = replication < self._blocks.replication(row)
            self._blocks.set_replication(row, replication)
            self._redundancy.evaluate_soon(row, is_lowered=is_lowered)
            construction = self._blocks.open.get(row)
            if construction is not None and construction.copy_of is not None:
                self.set_replication([construction.copy_of], replication)

    def move_blocks(
        self, inode_id: InodeId, block_ids: Sequence[BlockId], replication: int
    ) -> None:
        """Moves blocks to another file (concat), and gives them that file's replication."""
        for block_id in block_ids:
            self._blocks.set_inode(self._blocks.require_row(block_id), inode_id)
        self.set_replication(block_ids, replication)

    def set_legacy_limit(self, gen_stamp: GenStamp) -> None:
        """Call this before the blocks of an image are added: blocks with older generation stamps
        have random ids."""
        self._reconciler.legacy_limit = gen_stamp

    def update_gen_stamp(self, gen_stamp: GenStamp) -> None:
        """Updates the namespace's generation stamp. A standby queues reports of newer replicas."""
        if gen_stamp > self._reconciler.gen_stamp_seen:
            self._reconciler.gen_stamp_seen = gen_stamp

    def _set_block(self, row: int, block: Block) -> None:
        """Sets length and generation stamp. After a new stamp, only replicas that are known to be
        finalized with it still count (BlockManager.removeStaleReplicas)."""
        before = self._blocks.gen_stamp(row)
        self._blocks.set_block(row, block)
        if before != block.gen_stamp:
            for part in self._blocks.parts(row):
                self._drop_outdated(part, before, block.gen_stamp)

    def _drop_outdated(self, row: int, before: GenStamp, gen_stamp: GenStamp) -> None:
        construction = self._blocks.open.get(row)
        written = construction.replicas if construction is not None else []
        current = {
            r.storage.index
            for r in written
            if r.gen_stamp == gen_stamp and r.state == ReplicaState.FINALIZED
        }
        for storage in self._blocks.holders(row):
            if storage.index not in current:
                if all(replica.storage.node is not storage.node for replica in written):
                    # No pipeline has this replica, so nothing else records that it is outdated.
                    mark = self._blocks.corrupt_mark(row, storage)
                    stamp = before if mark is None else mark.gen_stamp
                    if stamp < gen_stamp:
                        written.append(WrittenReplica(storage, stamp, reported=True))
                self._reconciler.remove_replica(row, storage)
        if construction is not None:
            construction.drop_outdated(gen_stamp)

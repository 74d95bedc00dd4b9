"""Core. Records where a block is being written, and commits it when its writer has finished."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.errors import IOFault
from hdfsd.base.ids import Block, BlockId
from hdfsd.namenode.blocks.blockmap import BEING_WRITTEN, BlockMap, BlockState, WrittenReplica
from hdfsd.namenode.blocks.datanodes import DataNodeRegistry, Storage, release_space, reserve_space
from hdfsd.namenode.blocks.decommission import Decommission
from hdfsd.namenode.blocks.reconcile import Reconciler
from hdfsd.namenode.blocks.repair.redundancy import Redundancy


class BlockWrites:
    """The changes of a block between its allocation and its completion."""

    def __init__(
        self,
        *,
        settings: BlockSettings,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        redundancy: Redundancy,
        reconciler: Reconciler,
        decommission: Decommission,
    ) -> None:
        self._settings = settings
        self._blocks = blocks
        self._datanodes = datanodes
        self._redundancy = redundancy
        self._reconciler = reconciler
        self._decommission = decommission

    def set_expected(self, block_id: BlockId, targets: Sequence[Storage | None]) -> None:
        """Sets the storages on which a block is being written (addBlock, updatePipeline). A
        DataNode chooses the volume itself, so a replica that it has reported stays where it is.
        The targets of a group are in the order of its units, with None for a unit without one."""
        row = self._blocks.require_row(block_id)
        if row in self._blocks.layouts:
            for index, unit in enumerate(self._blocks.unit_rows(row)):
                self._expect(unit, list(filter(None, targets[index : index + 1])))
        else:
            self._expect(row, list(filter(None, targets)))

    def set_pipeline(
        self, block_id: BlockId, node_uuids: Sequence[str], storage_ids: Sequence[str]
    ) -> None:
        """Works like `set_expected` with the ids that a client has sent, and reserves space."""
        self.set_expected(block_id, self._datanodes.select_with_gaps(node_uuids, storage_ids))
        reserve_space(self.reserved(block_id))

    @contextmanager
    def replacing_pipeline(
        self, block_id: BlockId, node_uuids: Sequence[str], storage_ids: Sequence[str]
    ) -> Iterator[None]:
        """Moves a block's reserved space to a new pipeline, unless the enclosed edit raises. The
        old reservations are looked up first, because the edit's new stamp outdates the replicas."""
        old_pipeline = self.reserved(block_id)
        yield
        release_space(old_pipeline)
        self.set_pipeline(block_id, node_uuids, storage_ids)

    def reserved(self, block_id: BlockId) -> list[Storage]:
        """Returns the storages of an open block's pipeline that have not finalized it. Space for
        the block is reserved on these."""
        blocks = self._blocks
        return [
            storage
            for part in blocks.parts(blocks.require_row(block_id))
            for storage in blocks.expected(part)
            if not blocks.holds(part, storage)
        ]

    def _expect(self, row: int, targets: Sequence[Storage]) -> None:
        construction, stamp = self._blocks.open[row], self._blocks.gen_stamp(row)
        reported = {
            r.storage.node: r for r in construction.replicas if r.reported and r.gen_stamp == stamp
        }
        construction.replicas = [
            reported.get(node)
            or WrittenReplica(storage, stamp, reported=self._blocks.holds(row, storage))
            for node, storage in {storage.node: storage for storage in targets}.items()
        ]
        self._decommission.pipeline_changed(targets)

    def commit_block(self, block: Block) -> bool:
        """Commits a block with the length that the client reports as final, and completes it when
        there are enough replicas. Returns True if this changed its state. Raises IOFault for a
        block under recovery, another generation stamp or a length below the known one
        (BlockManager.commitOrCompleteLastBlock). The namespace still has to log the block."""
        row = self._blocks.require_row(block.block_id)
        if self._blocks.state(row) == BlockState.UNDER_RECOVERY:
            raise IOFault(f"Commit or complete block {block}, whereas it is under recovery.")
        if self._blocks.state(row) not in BEING_WRITTEN:
            return False
        stored = self._blocks.block(row)
        if stored.gen_stamp != block.gen_stamp:
            raise IOFault(
                f"Commit block with mismatching GS. NN has {stored}, client submits {block}"
            )
        if block.num_bytes < stored.num_bytes:
            raise IOFault(
                f"Commit block {block} with {block.num_bytes} bytes, of which "
                f"{stored.num_bytes} are known already"
            )
        self._blocks.set_block(row, block)
        self.commit(row)
        return True

    def commit(self, row: int) -> None:
        blocks = self._blocks
        for part in blocks.parts(row):
            blocks.open[part].drop_outdated(blocks.gen_stamp(part))
        if blocks.state(row) != BlockState.COMMITTED:
            self._reconciler.commit(row)
            if row in blocks.layouts:
                self._commit_units(row)
            else:
                self._redundancy.expect(row, blocks.expected(row), self._datanodes.now_ms)
        if blocks.has_minimum(row, self._settings.replication_min):
            self._reconciler.complete(row)
            self._redundancy.evaluate(row)

    def _commit_units(self, row: int) -> None:
        """Awaits the units of a group, except the empty ones. These will never arrive, so they give
        their reserved space back."""
        for unit in self._blocks.unit_rows(row):
            if self._blocks.length(unit):
                self._redundancy.expect(unit, self._blocks.expected(unit), self._datanodes.now_ms)
            elif not self._blocks.holders(unit):
                release_space(self._blocks.expected(unit))

"""Core. Starts, reassigns and finishes block recoveries, by the rules of blocks.recovery."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.namenode.blocks import located
from hdfsd.namenode.blocks.blockmap import BEING_WRITTEN, BlockMap, BlockState, WrittenReplica
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.namenode.blocks.decommission import Decommission
from hdfsd.namenode.blocks.events import RECOVERY_STARTED, RECOVERY_WAITS
from hdfsd.namenode.blocks.manager_parts.edits import BlockEdits
from hdfsd.namenode.blocks.manager_parts.writes import BlockWrites
from hdfsd.namenode.blocks.reconcile import Reconciler
from hdfsd.namenode.blocks.recovery import assign_recovery, participants, recoverable, source_row
from hdfsd.namenode.blocks.striped.recovery import group_recovery


class BlockRecoveries:
    """The block recoveries of an active NameNode."""

    def __init__(
        self,
        *,
        settings: BlockSettings,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        reconciler: Reconciler,
        decommission: Decommission,
        writes: BlockWrites,
        edits: BlockEdits,
    ) -> None:
        self._settings = settings
        self._blocks = blocks
        self._datanodes = datanodes
        self._reconciler = reconciler
        self._decommission = decommission
        self._writes = writes
        self._edits = edits

    def start_recovery(
        self,
        block_id: BlockId,
        recovery_id: GenStamp,
        now_ms: int,
        *,
        new_length: int | None = None,
    ) -> bool:
        """Sets UNDER_RECOVERY and the new generation stamp; a primary DataNode gets the command
        with its next heartbeat. `new_length` is the length to cut the block to (truncate). None
        keeps an earlier length, so that lease recovery also finishes an abandoned truncation.
        Returns False when there is no live replica, and so no DataNode to send the command to.
        Raises KeyError for a block that is complete or missing."""
        self._datanodes.now_ms = now_ms
        row = self._blocks.require_row(block_id)
        construction = self._blocks.open.get(row)
        if construction is None:
            raise KeyError(block_id)
        for part in self._blocks.parts(row):
            known = {storage.node for storage in self._blocks.expected(part)}
            self._blocks.open[part].replicas += [
                WrittenReplica(storage, self._blocks.gen_stamp(row))
                for storage in recoverable(self._blocks, part)
                if storage.node not in known
            ]
        self._blocks.set_state(row, BlockState.UNDER_RECOVERY)
        construction.recovery_id = recovery_id
        if new_length is not None:
            construction.truncate_to = new_length
        return self._assign(row, now_ms + self._settings.recovery_timeout_ms)

    def _assign(self, row: int, until_ms: int) -> bool:
        construction, block_id = self._blocks.open[row], self._blocks.block_id(row)
        units = [self._blocks.open[unit] for unit in self._blocks.unit_rows(row)]
        is_assigned = assign_recovery(construction, block_id, until_ms, units)
        primary = construction.attempt and construction.attempt.primary
        self._datanodes.events.add(
            RECOVERY_STARTED if is_assigned else RECOVERY_WAITS,
            *(construction.recovery_id, block_id, primary),
            inode_id=self._blocks.inode_id(row),
        )
        return is_assigned

    def reassign_recoveries(self, now_ms: int) -> None:
        """Chooses another primary DataNode for recoveries whose command still waits for a silent
        node. Hadoop waits for the time-out, and then for another request for the recovery."""
        until_ms = now_ms + self._settings.recovery_timeout_ms
        for node in self._datanodes.nodes():
            if node.recoveries and (node.suspect or self._datanodes.is_silent(node)):
                waiting, node.recoveries = node.recoveries, {}
                for block_id in waiting:
                    row = self._blocks.row(block_id)
                    construction = self._blocks.open.get(row)
                    if construction is not None and construction.recovery_id is not None:
                        self._assign(row, until_ms)

    def take_recoveries(self, node: DataNode) -> list[located.BlockRecovery]:
        taken = []
        for block_id in node.recoveries:
            row = self._blocks.row(block_id)
            construction = self._blocks.open.get(row)
            if construction is None and block_id in self._reconciler.grown.block_ids:
                taken += self._reconciler.grown.commands(node, self._blocks.block(row))
            if construction is None or construction.recovery_id is None:
                continue
            if row in self._blocks.layouts:
                task = group_recovery(self._blocks, row, construction.recovery_id, self._datanodes)
                if task is not None:
                    taken.append(task)
                continue
            # A DataNode whose volume has failed finds no replica, and would have the block deleted
            # although DataNodes that have not reported yet may have it (P11).
            for known in construction.replicas, construction.outdated:
                known[:] = [replica for replica in known if not replica.storage.failed]
            members = participants(construction.replicas, self._datanodes, self._datanodes.now_ms)
            if not members:
                construction.attempt = None
                continue
            taken.append(
                located.BlockRecovery(
                    self._blocks.block(source_row(self._blocks, row)),
                    construction.recovery_id,
                    [replica.storage for replica in members],
                    construction.truncate_to,
                    block_id,
                )
            )
        node.recoveries.clear()
        return taken

    def finish_recovery(self, block: Block, targets: Sequence[Storage | None]) -> None:
        """Call this after the edit of a recovered block is applied; the replicas at `targets` now
        match `block`. They are finalized if the file was closed, otherwise writing continues there
        (FSNamesystem.commitBlockSynchronization). The targets of a group are in the order of its
        units, with None for a unit that was not recovered."""
        row = self._blocks.require_row(block.block_id)
        if self._blocks.state(row) in BEING_WRITTEN:
            self._blocks.set_state(row, BlockState.UNDER_CONSTRUCTION)
            self._blocks.open[row].recovery_id = self._blocks.open[row].attempt = None
            self._blocks.open[row].truncate_to = None
            self._edits.drop_source(self._blocks.open[row])
            self._writes.set_expected(block.block_id, targets)
            return
        if row in self._blocks.layouts:
            for unit, target in zip(self._blocks.unit_rows(row), targets):
                self._store(unit, [target] if target else [])
        else:
            self._store(row, list(filter(None, targets)))

    def _store(self, row: int, targets: Sequence[Storage]) -> None:
        # Since the primary has updated a replica, it may have moved to another volume or been lost.
        reported = {storage.node: storage for storage in self._blocks.good_holders(row)}
        for storage in (reported.get(target.node, target) for target in targets):
            if not storage.is_lost:
                self._reconciler.store(row, storage)
        self._decommission.pipeline_changed(targets)

"""Core. Answers questions about the state of single blocks, without changing anything."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.second_replica import pipeline_min
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap, BlockState
from hdfsd.namenode.blocks.datanodes import DataNodeRegistry, Storage
from hdfsd.namenode.blocks.manager_parts.lifecycle import BlockLifecycle
from hdfsd.namenode.blocks.recovery import recoverable
from hdfsd.namenode.blocks.repair.redundancy import Redundancy
from hdfsd.namenode.blocks.striped.recovery import has_enough_units, has_no_stripe
from hdfsd.protocol.wire.replica_state import ReplicaState


class BlockStatus:
    """The facts about blocks on which the namespace and the client handlers base decisions."""

    def __init__(
        self,
        *,
        settings: BlockSettings,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        redundancy: Redundancy,
        lifecycle: BlockLifecycle,
    ) -> None:
        self._settings = settings
        self._blocks = blocks
        self._datanodes = datanodes
        self._redundancy = redundancy
        self._lifecycle = lifecycle

    def state(self, block_id: BlockId) -> BlockState:
        """Returns the state of a block. Raises KeyError if the block is not in the map."""
        return self._blocks.state(self._blocks.require_row(block_id))

    def inode_of(self, block_id: BlockId) -> InodeId | None:
        """Returns the file of a block, or None if there is no such block."""
        row = self._blocks.row(block_id)
        return None if row == NO_ROW else self._blocks.inode_id(row)

    def stored(self, block_id: BlockId) -> Block | None:
        """Returns the block as stored in the block map, or None if there is no such block."""
        row = self._blocks.row(block_id)
        return None if row == NO_ROW else self._blocks.block(row)

    def expected(self, block_id: BlockId) -> list[Storage]:
        """Returns the storages on which an incomplete block is being written, or the holders of a
        complete one."""
        row = self._blocks.require_row(block_id)
        return [one for part in self._blocks.parts(row) for one in self._blocks.expected(part)]

    def location_count(self, block_id: BlockId) -> int:
        """Counts the expected locations of a block under construction."""
        return len(self.expected(block_id))

    def is_complete(self, block_id: BlockId) -> bool:
        """Returns whether a block is complete. A committed block is not, until its minimal replicas
        are reported."""
        return self._blocks.is_complete(self._blocks.require_row(block_id))

    def is_committed(self, block_id: BlockId) -> bool:
        return self.state(block_id) == BlockState.COMMITTED

    def is_under_recovery(self, block_id: BlockId) -> bool:
        return self.state(block_id) == BlockState.UNDER_RECOVERY

    def truncating_to(self, block_id: BlockId) -> int | None:
        """Returns the length to which recovery cuts the block, whether or not this NameNode has
        already started the recovery; None when no truncation is in progress."""
        construction = self._blocks.open.get(self._blocks.require_row(block_id))
        return None if construction is None else construction.truncate_to

    def is_truncate_copy(self, source: BlockId, of: BlockId) -> bool:
        """Returns whether a block is being made from another one (copy on truncate)."""
        construction = self._blocks.open.get(self._blocks.row(of))
        return construction is not None and construction.copy_of == source

    def recovery_id(self, block_id: BlockId) -> GenStamp | None:
        """Returns the generation stamp of the running recovery, or None if no recovery is
        running."""
        construction = self._blocks.open.get(self._blocks.require_row(block_id))
        return construction.recovery_id if construction is not None else None

    def has_minimum_replicas(self, block_id: BlockId) -> bool:
        """Returns whether a block has enough finalized replicas to be complete."""
        row = self._blocks.require_row(block_id)
        return self._blocks.has_minimum(row, self._settings.replication_min)

    def is_sufficiently_replicated(self, block_id: BlockId) -> bool:
        """Returns whether there are the minimal replicas, or one on every live node when there are
        fewer nodes. One replica is always needed: otherwise an append has no node to write to
        (Hadoop allows that while no node is live)."""
        row = self._blocks.require_row(block_id)
        if row in self._blocks.layouts:
            return not self._redundancy.census(row).is_lost
        live = self._redundancy.counts(row).live
        return live > 0 and (
            live >= self._settings.replication_min or live >= self._datanodes.live_count()
        )

    def is_unwritten(self, block_id: BlockId) -> bool:
        """Returns whether no DataNode has a replica of a block under construction. Edits do not
        name the DataNodes, so this is certain only when each of them has reported or counts as
        dead. Reports from before a failover prove nothing, because a DataNode reports a new replica
        with a delay (P11). A group is unwritten if it has no whole stripe; its writer was promised
        nothing, so this waits only for the time in which DataNodes register, and not
        for reports."""
        now_ms, row = self._datanodes.now_ms, self._blocks.require_row(block_id)
        if row in self._blocks.layouts:
            is_due = now_ms >= self._lifecycle.datanodes_until_ms and row in self._blocks.open
            return is_due and has_no_stripe(self._blocks, row, self._datanodes)
        if (
            self.location_count(block_id)
            or now_ms - self._lifecycle.loaded_ms <= self._settings.dead_after_ms
        ):
            return False
        return all(
            not self._datanodes.is_silent(node) and node.has_reported_since_failover
            for node in self._datanodes.live()
        )

    def awaits_recovery(self, block_id: int) -> bool:
        """Returns whether a block is under construction, and every DataNode that has it has
        restarted."""
        construction = self._blocks.open.get(self._blocks.row(block_id))
        replicas = construction.replicas if construction is not None else []
        return {replica.state for replica in replicas} == {ReplicaState.RWR}

    def reported_stamp(self, block_id: BlockId) -> int:
        """Returns the highest generation stamp among the replicas of an unfinished block, or 0."""
        row = self._blocks.row(block_id)
        parts = self._blocks.parts(row) if row in self._blocks.open else ()
        records = filter(None, map(self._blocks.open.get, parts))
        return max((one.gen_stamp for record in records for one in record.replicas), default=0)

    def can_recover(self, block_id: BlockId) -> bool:
        """Returns whether to start a recovery now: a DataNode can lead it, and no attempt is
        running with a primary that still sends heartbeats."""
        row = self._blocks.require_row(block_id)
        construction = self._blocks.open.get(row)
        if construction is None:
            return False
        if row in self._blocks.layouts and not has_enough_units(self._blocks, row):
            return False
        if self.awaits_recovery(block_id) and self._awaits_second_datanode(row):
            return False
        attempt = construction.attempt
        nodes = [
            storage.node
            for part in self._blocks.parts(row)
            for storage in recoverable(self._blocks, part)
            if storage.node.registered
        ]
        if attempt is None or not attempt.is_running(self._datanodes.now_ms):
            return bool(nodes)
        is_silent = self._datanodes.is_silent
        return is_silent(attempt.primary) and not all(map(is_silent, nodes))

    def _awaits_second_datanode(self, row: int) -> bool:
        """Returns whether only one DataNode has returned since this NameNode's start, although the
        block was written to two. Its replica may have lost a sector, and must not decide alone
        while the others are still booting (R2)."""
        settings, replication = self._settings, self._blocks.replication(row)
        if self._datanodes.now_ms - self._lifecycle.loaded_ms > settings.dead_after_ms:
            return False
        written_to = self._datanodes.pipeline_min(replication)
        if self._datanodes.now_ms < self._lifecycle.datanodes_until_ms:  # Others may register yet.
            written_to = pipeline_min(replication, is_required=settings.requires_second_replica)
        reported = sum(node.has_reported_since_failover for node in self._datanodes.live())
        return max(1, reported, len(self._blocks.open[row].replicas)) < written_to

    def check_complete(self, block_ids: Sequence[BlockId]) -> BlockId | None:
        """Returns the first block that keeps a file with these blocks from being closed."""
        strict = len(block_ids) - self._settings.committed_allowed
        for index, block_id in enumerate(block_ids):
            if not self.is_complete(block_id) and (index < strict or not self._may_wait(block_id)):
                return block_id
        return None

    def _may_wait(self, block_id: BlockId) -> bool:
        """Returns whether a block may get its minimal replicas later
        (INodeFile.checkBlockComplete). A group may not."""
        if self._blocks.row(block_id) in self._blocks.layouts:
            return False
        enough = self.location_count(block_id) > self._settings.replication_min
        return self.is_committed(block_id) and enough

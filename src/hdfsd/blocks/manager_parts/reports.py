"""Core. Passes full, incremental and bad-block reports on to blocks.reconcile."""

from __future__ import annotations

from collections.abc import Generator, Iterator, Sequence
from itertools import compress, islice

import numpy as np

from hdfsd.base.errors import InvalidReportLease, IOFault, UnregisteredNode
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.blocks import located
from hdfsd.blocks.blockmap import NO_ROW, BlockMap, CorruptReason
from hdfsd.blocks.columns.table import Numbers, among
from hdfsd.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.blocks.leases import ReportLeases
from hdfsd.blocks.manager_parts.lifecycle import BlockLifecycle
from hdfsd.blocks.reconcile import STEP_REPLICAS, Reconciler
from hdfsd.blocks.repair.redundancy import Redundancy
from hdfsd.blocks.striped.locating import reported_unit
from hdfsd.wire.integers import int64
from hdfsd.wire.messages import datanode, hdfs
from hdfsd.wire.replica_state import ReplicaState

_RECEIVED = datanode.ReceivedDeletedBlockInfoProto.RECEIVED
_RECEIVING = datanode.ReceivedDeletedBlockInfoProto.RECEIVING
_DELETED = datanode.ReceivedDeletedBlockInfoProto.DELETED
Changes = datanode.BlockReceivedAndDeletedRequestProto
_Change = tuple[Storage, datanode.ReceivedDeletedBlockInfoProto]

STEP_CHANGES = 250
"""The number of changes that one step processes singly. Each takes up to about 0.1 ms."""
STEP_DELETIONS = 2_000
"""The number of deletions that one step processes together."""


class ReplicaReports:
    """The handler of the messages in which DataNodes and clients report replicas."""

    def __init__(
        self,
        *,
        pool: str,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        redundancy: Redundancy,
        reconciler: Reconciler,
        leases: ReportLeases,
        lifecycle: BlockLifecycle,
        column_rows_min: int = STEP_CHANGES,
    ) -> None:
        self._column_rows_min = column_rows_min
        self._pool = pool
        self._blocks = blocks
        self._datanodes = datanodes
        self._redundancy = redundancy
        self._reconciler = reconciler
        self._leases = leases
        self._lifecycle = lifecycle

    def process_report(
        self, request: datanode.BlockReportRequestProto, now_ms: int, wall_ms: int
    ) -> Generator[None, None, datanode.DatanodeCommandProto | None]:
        """Processes a full report, and yields after about every thousand blocks. Returns the
        command for the reply, if any.

        Raises UnregisteredNode if the DataNode belongs to another namespace or registers again
        meanwhile, InvalidReportLease for a wrong lease, and IOFault for an invalid report.
        """
        node = self._datanodes.find_registered(request.registration)
        if node is None:
            return located.register_command()
        context = request.context
        if not self._leases.valid(node.uuid, context.leaseId, now_ms):
            raise InvalidReportLease(
                f"Block report 0x{context.id & (1 << 64) - 1:x} was rejected"
                f" as lease 0x{context.leaseId:x} is invalid"
            )
        registration, unpaused = node.registrations, 0
        for report in request.reports:
            if unpaused >= STEP_REPLICAS:
                yield
                unpaused = 0
                if node.registrations != registration or not node.registered:
                    raise UnregisteredNode(f"{node} has registered again or died during its report")
            unpaused += report.numberOfBlocks or len(report.blocks)
            storage = self._datanodes.storage(node, report.storage)
            if not storage.failed:
                yield from self._reconciler.full_report(storage, report)
        node.last_report_ms, node.last_report_wall_ms = now_ms, wall_ms
        node.info = None
        if context.curRpc >= context.totalRpcs - 1:
            self._leases.release(node.uuid)
            node.dropped_deletions = False
        yield from self._redundancy.evaluate_reported()
        self._lifecycle.check_safe_mode(max(now_ms, self._datanodes.now_ms))
        if self._lifecycle.active and not any(s.contents_stale for s in node.storages.values()):
            node.report_wanted = False
            return located.finalize_command(self._pool)
        return None

    def received_and_deleted(self, request: Changes, now_ms: int) -> None:
        """Works like `process_changes` without pauses."""
        for _ in self.process_changes(request, now_ms):
            pass

    def process_changes(self, request: Changes, now_ms: int) -> Generator[None, None, None]:
        """Processes an incremental report, and yields if it is long (P7).

        Raises IOFault for a node that is not registered. It does so too if the node registers or
        begins another report meanwhile, because the rest could undo newer changes. The DataNode
        then calls again.
        """
        self._datanodes.verify(request.registration)
        node = self._datanodes.find(request.registration)
        if node is None:
            raise IOFault("Got incremental block report from unregistered or dead node")
        began = node.registrations, node.reports_begun
        changes, cost = self._changes_of(node, request), 0
        while batch := list(islice(changes, STEP_DELETIONS)):
            for work in self._process_batch(batch):
                if (cost := cost + work) >= STEP_CHANGES:
                    cost = 0
                    yield
                    now_ms = max(now_ms, self._datanodes.now_ms)
                    if not node.registered or began != (node.registrations, node.reports_begun):
                        raise IOFault(
                            f"A newer message of {node} has overtaken its incremental report"
                        )
        self._lifecycle.check_safe_mode(now_ms)

    def _changes_of(self, node: DataNode, request: Changes) -> Iterator[_Change]:
        for entry in request.blocks:
            proto = (
                entry.storage
                if entry.HasField("storage")
                else hdfs.DatanodeStorageProto(storageUuid=entry.storageUuid)
            )
            storage = self._datanodes.storage(node, proto)
            for change in entry.blocks:
                yield storage, change

    def _process_batch(self, batch: list[_Change]) -> Iterator[int]:
        """Processes changes, and yields the cost of each part of the work."""
        if (count := len(batch)) >= self._column_rows_min:
            rows, batch = self._remove_deleted(batch)
            for _ in self._redundancy.evaluate_all(rows):
                yield STEP_CHANGES
            yield (count - len(batch)) * STEP_CHANGES // STEP_DELETIONS
        for storage, change in batch:
            if not storage.failed:
                self._process_change(storage, change)
            yield 1

    def _remove_deleted(self, batch: list[_Change]) -> tuple[Numbers, list[_Change]]:
        """Processes the deletions that do not depend on other changes. Returns the rows that have
        lost a replica, and the remaining changes."""
        reconciler = self._reconciler
        slots = np.array(
            [s.index + 1 if c.status == _DELETED and not s.failed else 0 for s, c in batch]
        )
        if not slots.any():
            return slots[:0], batch
        ids = np.array([change.block.blockId for _, change in batch], np.uint64).view(np.int64)
        order = ids.argsort()  # Neighbouring ids share the processor's cache.
        ordered = ids[order]
        is_left = (slots == 0) | among(ids, set(ordered[1:][ordered[1:] == ordered[:-1]].tolist()))
        if reconciler.standby:
            is_left |= [change.block.genStamp >= reconciler.gen_stamp_seen for _, change in batch]
        at, storages = order[~is_left[order]], list(batch[0][0].node.storages.values())
        rows, is_left[at] = reconciler.remove_deleted(storages, slots[at], ids[at])
        return rows, list(compress(batch, is_left.tolist()))

    def _process_change(
        self, storage: Storage, change: datanode.ReceivedDeletedBlockInfoProto
    ) -> None:
        proto, status = change.block, change.status
        block_id, length, stamp = BlockId(int64(proto.blockId)), proto.numBytes, proto.genStamp
        if status == _RECEIVED and not change.deleteHint:
            if self._reconciler.store_ordinary(storage, block_id, length, stamp):
                storage.node.block_arrived(storage.storage_type)
                return
        block = Block(block_id, length, GenStamp(stamp))
        if status == _RECEIVED:
            self._reconciler.replica_received(
                storage, block, self._datanodes.get(change.deleteHint)
            )
        elif status == _RECEIVING:
            self._reconciler.process_replica(storage, block, ReplicaState.RBW)
        else:
            self._reconciler.replica_deleted(storage, block)

    def report_bad_blocks(self, blocks: Sequence[hdfs.LocatedBlockProto]) -> bool:
        """Marks replicas that a client or DataNode found corrupt, and returns whether all of them
        are in the map (BlockManager.findAndMarkBlockAsCorrupt). A report with another generation
        stamp is ignored: its reader may have seen the replica while it was changed."""
        all_known = True
        for bad in blocks:
            row = named = self._blocks.replica_row(int64(bad.b.blockId))
            if row == NO_ROW or self._blocks.gen_stamp(row) != bad.b.generationStamp:
                all_known = False
                continue
            for position, info in enumerate(bad.locs):
                if self._blocks.is_unit(named):
                    row = reported_unit(self._blocks, named, bad, position)
                reported = Block(
                    self._blocks.block_id(row), bad.b.numBytes, GenStamp(bad.b.generationStamp)
                )
                holders = {storage.node.uuid: storage for storage in self._blocks.holders(row)}
                storage = holders.get(info.id.datanodeUuid)
                if storage is None:
                    all_known = False
                elif not self._blocks.is_outdated(row, storage):
                    self._redundancy.mark_corrupt(row, storage, reported, CorruptReason.REPORTED)
        return all_known
